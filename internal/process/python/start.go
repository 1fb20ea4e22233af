package python

import (
	"context"
	"errors"

	"github.com/raygo/raygo/internal/process/launch"
)

// Start starts a worker of the job. spec.Program is the bundle. It waits while packages are
// installed.
func (j *Job) Start(ctx context.Context, l *launch.Launcher, spec launch.Spec) (*launch.Process, error) {
	var err error
	if spec.Show, err = j.Needs(); err != nil {
		return nil, err
	}
	handle, err := l.OpenSandbox(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer handle.Leave()
	box := launchSandbox{handle, l, spec}
	c, err := j.Worker(ctx, box, spec.Program, spec.Dir, spec.Env)
	if err != nil {
		return nil, err
	}
	return box.start(ctx, c)
}

// launchSandbox is the Sandbox that a launcher gives a job.
type launchSandbox struct {
	*launch.SandboxHandle
	l    *launch.Launcher
	spec launch.Spec
}

func (box launchSandbox) start(ctx context.Context, c *Command) (*launch.Process, error) {
	env, err := launch.OpenFile(launch.EnvProgram)
	if err != nil {
		return nil, err
	}
	defer env.Close()
	s := box.spec
	s.Program, s.Name, s.Args, s.Adjust = env, "env", c.Args, c.Adjust
	s.Dir, s.Moved, s.Forks = c.Dir, c.Moved, c.Forks
	s.Changed, s.ByEnv = c.Changed, true
	return box.l.Start(ctx, s)
}

// Run implements Sandbox.
func (box launchSandbox) Run(ctx context.Context, c *Command) error {
	box.spec.Memory, box.spec.Output, box.spec.OutputPart = 0, func(bool, []byte) {}, nil // these are meant for tasks
	box.spec.BeforeOutput = nil
	box.spec.Auxiliary = true
	if box.spec.Own {
		c = withPeersSettings(*c)
	}
	p, err := box.start(ctx, c)
	if err != nil {
		return err
	}
	defer p.Conn().Close()
	defer context.AfterFunc(ctx, p.Kill)()
	if exit := p.Exit(); exit.Code != 0 {
		return errors.New(exit.Report())
	}
	return nil
}

// Say implements Sandbox.
func (box launchSandbox) Say(text string) { box.spec.Output(true, []byte(text)) }
