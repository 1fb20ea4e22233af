package provider

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
)

// Commands is the Provider that runs the user's own shell commands. Each gets the machine's name in
// $RAYGO_MACHINE. AddCommand gets the machine's script on stdin, and also as the file
// $RAYGO_SCRIPT, which stays until the machine is removed.
type Commands struct {
	AddCommand, RemoveCommand string
	// StateCommand prints the machine's State. If it is empty, all machines are Unknown.
	StateCommand string
	// Dir is the working directory of the commands.
	Dir string
	// Logs is the folder that has each machine's script, and the output of its commands.
	Logs string
}

func (c *Commands) file(m Machine, suffix string) string { return filepath.Join(c.Logs, m.Name+suffix) }

// Add writes the script to a file, and runs AddCommand.
func (c *Commands) Add(ctx context.Context, m Machine, script string) error {
	path := c.file(m, ".sh")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		return err
	}
	return c.run(ctx, m, "the command of --add", c.AddCommand, path)
}

// Look runs StateCommand for each machine. A machine for which it fails is Unknown, and it is an
// error if that is so for all of them.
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

// Remove runs RemoveCommand and deletes the script. It returns the end of what the machine's
// earlier commands have printed.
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
