package drill

import (
	"bytes"
	"context"
	"fmt"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// mediumSize is the size in bytes of a value that fits a frame, and goes from peer to peer as an object.
const mediumSize = 48 << 10

var scatter = raygo.Func1(scatterFn, light)

// scatterFn leaves medium values behind that no task could make again: a put, and the argument of a call.
func scatterFn(ctx context.Context, with byte) ([]raygo.Ref[[]byte], error) {
	b := bytes.Repeat([]byte{with}, mediumSize)
	put, err := raygo.Put(ctx, b)
	return []raygo.Ref[[]byte]{put, extend.Remote(ctx, b)}, err
}

// useMediumValues reads values a round after the host has made them, so that a fault finds some unread. It has the job
// keep the puts, and a program that starts again first reads those of which it has heard.
func useMediumValues(ctx context.Context, p Program) (call, error) {
	atHost := scatter.Options(p.atHost())
	latest := atHost.Remote(ctx, 0)
	return func(round int) answer {
		earlier := latest
		latest = atHost.Remote(ctx, byte(round+1))
		fresh := latest
		return func() (any, error) {
			if err := p.keepPut(ctx, fresh, round+1); err != nil {
				return nil, err
			}
			refs, err := raygo.Get(ctx, earlier)
			sums := make([]any, len(refs))
			for i := 0; i < len(refs) && err == nil; i++ {
				sums[i], err = checksum(ctx, refs[i])
			}
			return sums, err
		}
	}, p.readKept(ctx)
}

var fillMedium = raygo.Method1((*counter).fillMedium)

func (*counter) fillMedium(_ context.Context, with byte) ([]byte, error) {
	return bytes.Repeat([]byte{with}, mediumSize), nil
}

// useMediumResults passes an actor's results on to tasks, and reads them itself a round later. A task that gets such a
// result waits for its copy.
func useMediumResults(ctx context.Context, p Program) (call, error) {
	a, fill := p.counter(ctx), fillMedium.Options(raygo.MaxRetries(p.Retries))
	latest := fill.Remote(ctx, a, 0)
	return func(round int) answer {
		earlier := latest
		latest = fill.Remote(ctx, a, byte(round+1))
		extended := extend.RemoteArgs(ctx, latest)
		return func() (any, error) {
			if _, err := raygo.Get(ctx, extended); err != nil {
				return nil, err
			}
			return checksum(ctx, earlier)
		}
	}, nil
}

// keepPut has the job keep what a call of scatter has put, and notes its ID once a later call has been answered.
func (p Program) keepPut(ctx context.Context, scattered raygo.Ref[[]raygo.Ref[[]byte]], with int) error {
	refs, err := raygo.Get(ctx, scattered)
	if err != nil {
		return err
	}
	id := refs[0].ID()
	if _, err := raygo.Get(ctx, extend.Remote(ctx, nil)); err != nil {
		return err
	}
	p.Journal.write(ctx, note{About: noteKept, Round: with, Value: id}, nil)
	return nil
}

// readKept reads all the values that keepPut has noted.
func (p Program) readKept(ctx context.Context) error {
	for _, n := range p.Journal.read(noteKept) {
		b, err := raygo.Get(ctx, raygo.RefOf[[]byte](ctx, n.Value))
		if err != nil {
			return fmt.Errorf("%s: read the value of round %d: %w", invariantKept, n.Round, err)
		}
		if !bytes.Equal(b, bytes.Repeat([]byte{byte(n.Round)}, mediumSize)) {
			return fmt.Errorf("%s: the value of round %d has changed", invariantKept, n.Round)
		}
	}
	return nil
}

// checkKept attaches to a detached job, and reads what its program has kept. No fault excuses a loss.
func (r *run) checkKept() {
	if !r.start.detached || !r.noted(noteKept) {
		return
	}
	r.Meet()
	r.await(3, func() bool {
		row, err := r.jobRow()
		return err == nil && row.State != ipc.JobUnknown
	})
	if err := r.visit(r.Address(r.servers[0]), r.program.readKept, raygo.Attach(r.job)); err != nil {
		r.t.Errorf("after the faults: %v", err)
	}
}
