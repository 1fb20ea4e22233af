package provider

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
)

// Commands runs the user's own shell commands. All get the machine's name in $RAYGO_MACHINE. The one
// that adds gets the script on stdin, and as the file $RAYGO_SCRIPT until the machine is removed.
type Commands struct {
	AddCommand, RemoveCommand string
	StateCommand              string // prints the machine's State; it may be empty
	Dir                       string // the commands' working directory
	Logs                      string // the folder for scripts and output
}

func (c *Commands) file(m Machine, suffix string) string { return filepath.Join(c.Logs, m.Name+suffix) }

// Add runs the command that adds.
func (c *Commands) Add(ctx context.Context, m Machine, script string) error {
	path := c.file(m, ".sh")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		return err
	}
	return c.run(ctx, m, "the command of --add", c.AddCommand, path)
}

// Look runs the command that prints a state, if there is one. A machine for which it fails is Unknown.
func (c *Commands) Look(ctx context.Context, machines []Machine) (map[string]State, error) {
	if c.StateCommand == "" {
		return map[string]State{}, nil
	}
	var failure error
	var first sync.Once
	states := lookAtEach(machines, func(m Machine) string {
		cmd := command(ctx, "sh", "-c", c.StateCommand)
		cmd.Dir, cmd.Env = c.Dir, append(os.Environ(), "RAYGO_MACHINE="+m.Name)
		output, err := outputOf(cmd, nil)
		if err != nil {
			first.Do(func() { failure = err })
		}
		return output
	})
	if len(states) == 0 && len(machines) > 0 {
		return nil, errors.Join(errors.New("the command of --state printed none of queued, running and ended"), failure)
	}
	return states, nil
}

// Remove runs the command that removes.
func (c *Commands) Remove(ctx context.Context, m Machine) (string, error) {
	output := Tail(c.file(m, ".log"))
	err := c.run(ctx, m, "the command of --remove", c.RemoveCommand, os.DevNull)
	_ = os.Remove(c.file(m, ".sh"))
	return output, err
}

// run runs the shell command text with the file script as its stdin. what names it in errors. The command gets files
// and no pipes, so that it may leave processes in the background.
func (c *Commands) run(ctx context.Context, m Machine, what, text, script string) error {
	in, err := os.Open(script)
	if err != nil {
		return err
	}
	defer in.Close()
	log, err := os.OpenFile(c.file(m, ".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := command(ctx, "sh", "-c", text)
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = c.Dir, in, log, log
	cmd.Env = append(os.Environ(), "RAYGO_MACHINE="+m.Name, "RAYGO_SCRIPT="+script)
	if err := cmd.Run(); err != nil {
		return failed(what, errors.Join(err, ctx.Err()), Tail(log.Name()))
	}
	return nil
}
