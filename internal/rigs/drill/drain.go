package drill

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// exitTime is the last part of a drain, in which the peer may already be exiting. A driver there is judged until then.
const exitTime = 10 * time.Second

// drain has the victims leave. If nothing else has happened to the cluster, the drain must hand everything over,
// and must fail no task that ends within its timeout.
func (r *run) drain() {
	r.stop(func(name string) {
		began := time.Now()
		defer func() { r.endDriverAt(name, began.Add(max(0, time.Since(began)-exitTime))) }()
		if len(r.blows) > 0 || r.kinds[name] != Server {
			r.logf("%s has drained: %v", name, r.Drain(name))
			return
		}
		r.must("drain "+name, r.visit(r.Address(without(r.servers, r.down)[0]), func(ctx context.Context) error {
			return r.drainBesideTask(ctx, name)
		}))
	})
	if staying := without(r.servers, r.down); len(staying) > 0 && len(r.blows) == 0 {
		r.fetchFiles(staying[0])
	}
}

// drainBesideTask drains a peer under a task that cannot end without that peer's help.
func (r *run) drainBesideTask(ctx context.Context, name string) error {
	ref := lastTask.Options(pinnedTo(r.ID(name))...).Remote(ctx, r.program, name)
	defer runtime.KeepAlive(ref)
	r.await(1, func() bool { return r.noted(noteLastTask + name) })
	err := r.Drain(name)
	if notes := r.program.Journal.read(noteLastTask + name); len(notes) != 2 || notes[1].Err != "" {
		r.t.Errorf("the drain of %s has not let a short task end: %+v", name, notes)
	}
	// The program's script, streams and busy actors outlast any timeout. Each further error has a line of its own.
	if err != nil && strings.HasPrefix(err.Error(), "drain: tasks still run") && !strings.Contains(err.Error(), "\n") {
		r.logf("%v", err)
		return nil
	}
	return err
}

// onlyDrained reports whether the run's one fault is the drain of one peer, which hands its votes over.
func (r *run) onlyDrained() bool {
	return r.drill.Fault == "drain" && r.drill.Then == "" && len(r.losses()) == 1 && !r.lostAll()
}

// noteLastTask, with a machine's name, marks the beginning and the end of lastTask there.
const noteLastTask = "last task at "

var lastTask = raygo.Func2(lastTaskFn, raygo.MaxRetries(0))

func pinnedTo(peer string) []raygo.Option {
	return []raygo.Option{raygo.NumCPUs(0), raygo.Strategy(raygo.NodeAffinity(peer, false))}
}

// lastTaskFn needs an actor with checkpoints and a child at its own peer, before and after the cordon.
func lastTaskFn(ctx context.Context, p Program, machine string) (n int, err error) {
	here := pinnedTo(raygo.Info(ctx).Peer)
	actor := newTally.Options(here...).Remote(ctx)
	for _, pause := range []time.Duration{0, 2 * time.Second} {
		time.Sleep(pause)
		_, actorErr := countOf(ctx, tallyUp.Remote(ctx, actor, Program{}, 0))
		n, err = raygo.Get(ctx, square.Options(here...).Remote(ctx, Program{}, 2))
		p.Journal.write(ctx, note{About: noteLastTask + machine}, errors.Join(actorErr, err))
	}
	return n, err
}
