package up

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/internal/network/member"
)

// Run starts the cluster, or takes over one that Resumable returns, and scales it. When ctx ends, it ends
// the cluster, unless c.Background is set.
func Run(ctx context.Context, d Dir, c *Config, notes io.Writer) error {
	s, err := d.Resumable(c)
	if err != nil {
		return err
	}
	if s != nil && d.Scaling(s) {
		if err := stopProcess(s.PID, backgroundArg); err != nil {
			return fmt.Errorf("stop the autoscaler: %w", err)
		}
	}
	if s != nil {
		if err := s.stopCleaner(d); err != nil {
			return fmt.Errorf("stop the cleaner: %w", err)
		}
	}
	lock, err := d.lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	var l *loop
	s, err = d.Load() // it may have changed before the lock was taken
	switch {
	case errors.Is(err, fs.ErrNotExist):
		l, err = begin(ctx, d, c, notes)
	case err == nil:
		l, err = resume(ctx, d, s, c, notes)
	}
	if err != nil {
		return err
	}
	l.PID, l.Since = os.Getpid(), time.Now()
	err = errors.Join(l.run(ctx), d.save(l.State))
	l.local.release()
	if c.Background {
		l.note("the autoscaler ends")
		return err
	}
	l.note("ending the cluster")
	return errors.Join(err, l.end(context.WithoutCancel(ctx), d, notes))
}

// Resumable returns the cluster that c asks for if that is up without an autoscaler, or has SSH hosts and an autoscaler
// in the background. It returns nil if no cluster is up. Any other cluster is an error.
func (d Dir) Resumable(c *Config) (*State, error) {
	s, err := d.Load()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	case d.Scaling(s) && (!s.bothUseSSH(c) || !runs(s.PID, backgroundArg)):
		return nil, errors.New("this machine has started a cluster already: " +
			"'raygo up' shows it, and 'raygo down' ends it")
	}
	return s, s.askedFor(c)
}

// bothUseSSH reports whether both the cluster and c have SSH hosts.
func (s *State) bothUseSSH(c *Config) bool { return len(s.Config.Hosts) > 0 && len(c.Hosts) > 0 }

// askedFor returns an error unless c has the source of machines, the limits and the peers' settings
// with which this cluster was started. These cannot change when it is resumed, because its machines
// already run with them. Only SSH hosts and their number can.
func (s *State) askedFor(c *Config) error {
	was := &s.Config
	sameSize := s.bothUseSSH(c) || slices.Equal(was.Hosts, c.Hosts) && s.Min == c.Min && s.Max == c.Max
	if sameSize && was.Slurm == c.Slurm && slices.Equal(was.SbatchArgs, c.SbatchArgs) &&
		was.Add == c.Add && was.Remove == c.Remove && slices.Equal(was.PeerFlags, c.PeerFlags) && s.Grace == c.Grace &&
		was.Listen == c.Listen && was.LocalCPUs == c.LocalCPUs && s.Idle == c.Idle {
		return nil
	}
	if s.bothUseSSH(c) {
		return fmt.Errorf("this machine has started a cluster already, with other flags: change only the hosts, or "+
			"end it with 'raygo down'; it was started by: %s", was.Command)
	}
	return fmt.Errorf("this machine has started a cluster already, with other flags, and its autoscaler has ended: "+
		"'raygo down' ends the cluster, and this resumes it: %s", was.Command)
}

// begin makes a new cluster, with the peer of this machine.
func begin(ctx context.Context, d Dir, c *Config, notes io.Writer) (_ *loop, err error) {
	l := newLoop(d, &State{
		Version: stateVersion, Config: *c,
		Cluster: autoscaler.Cluster{Min: c.Min, Max: c.Max, Idle: c.Idle, Grace: c.Grace, Pools: c.pools()},
	}, notes)
	if err := socketIsFree(ctx); err != nil {
		return nil, err
	}
	if slurm, ok := l.from.(*provider.Slurm); ok {
		if err := slurm.Check(ctx); err != nil {
			return nil, err
		}
	}
	old, _ := os.ReadDir(d.Logs()) // there may be none
	for _, e := range old {
		if path := filepath.Join(d.Logs(), e.Name()); path != d.Log() {
			_ = os.Remove(path)
		}
	}
	if err := errors.Join(d.clear(), os.MkdirAll(d.Logs(), 0o700)); err != nil {
		return nil, err
	}
	if l.key, err = member.NewAuthority(); err != nil {
		return nil, err
	}
	if err := l.key.Save(d.path(keyName)); err != nil {
		return nil, err
	}
	if err := l.startPeer(); err != nil {
		return nil, errors.Join(err, d.clear())
	}
	return l, nil
}

// resume goes on with a cluster. It takes the peer of this machine over if that still runs.
func resume(ctx context.Context, d Dir, s *State, c *Config, notes io.Writer) (_ *loop, err error) {
	if err := s.askedFor(c); err != nil {
		return nil, err
	}
	if s.bothUseSSH(c) {
		if err := s.takeHosts(d, c); err != nil {
			return nil, err
		}
	}
	was := s.Config
	s.Config = *c
	s.Config.WorkDir = was.WorkDir // the user's commands may name files in it
	s.Config.SlurmClusters = cmp.Or(was.SlurmClusters, c.SlurmClusters)
	l := newLoop(d, s, notes)
	if l.key, err = member.LoadAuthority(d.path(keyName)); err != nil {
		return nil, fmt.Errorf("resume the cluster: %w; 'raygo down' ends it", err)
	}
	l.note("resuming the cluster")
	l.local = adoptLocalPeer(ctx, d, s)
	if l.local != nil {
		return l, nil
	}
	if err = socketIsFree(ctx); err == nil {
		err = l.startPeer()
	}
	if err != nil {
		return nil, fmt.Errorf("%w; no machine is removed until this command succeeds, or 'raygo down'", err)
	}
	return l, nil
}

// socketIsFree returns an error if a peer answers at the default socket.
func socketIsFree(ctx context.Context) error {
	c, err := ask.Dial(ctx, ask.Local)
	if err != nil {
		return nil
	}
	_ = c.Close()
	return fmt.Errorf("a peer runs at %s, which the cluster's local peer needs as its socket: stop it first", c.Socket)
}

// startPeer starts the peer of this machine. After a crash it has the same ID, and finds the others again.
func (l *loop) startPeer() error {
	p, err := startLocalPeer(l.dir, &l.Config)
	if err != nil {
		return err
	}
	l.local = p
	l.Peer, l.PeerPID, l.PeerSocket, l.PeerAddrs = p.ID, p.pid, p.Socket, p.Addrs
	return nil
}
