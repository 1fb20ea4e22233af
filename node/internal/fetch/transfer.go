package fetch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/swarm"
)

// smallObject is the size up to which an object costs less than a record in the DHT, and is soon sent.
const smallObject = 100 << 10

// manyHolders is the number of holders from which a named object counts as popular. Its readers then
// share the load among those, at the price of checking it.
const manyHolders = 5

// makerPatience is how long a silent maker is waited for, if other peers have the object too.
const makerPatience = 600 * time.Millisecond

type taskKey struct{}

// forTask marks the transfers under a context as those of a task's arguments, for the peer's history.
func forTask(ctx context.Context, task model.TaskID) context.Context {
	return context.WithValue(ctx, taskKey{}, task)
}

// transfer fetches an object from other peers: directly if it can, and otherwise from any holder.
func (f *Fetcher) transfer(ctx context.Context, src *msg.Source, p swarm.Priority) error {
	want := f.want(src, p)
	leave, err := f.queues.enter(ctx, &want)
	if err != nil {
		return err
	}
	defer leave()
	var received uint64
	task, _ := ctx.Value(taskKey{}).(model.TaskID)
	end := f.Bringing(src.Object, want.Maker, task, p != swarm.ForCopy)
	defer func() { end(received) }()
	if f.mayBelieve(src, want.Maker) {
		want.Direct = true
		want.Find = nil
		if slices.ContainsFunc(src.Holders[1:], f.Mesh.IsLinked) {
			want.Patience = makerPatience
		}
		want.Holders = func() []string {
			return slices.DeleteFunc(slices.Clone(src.Holders), func(p string) bool { return !f.Mesh.IsLinked(p) })
		}
	}
	got, err := f.Mesh.Swarm.Fetch(ctx, want)
	if _, gone := errors.AsType[*swarm.GoneError](err); gone && want.Direct {
		again := *src
		if want.Patience > 0 && errors.Is(err, swarm.ErrUnreachable) { // The oldest copy takes the maker's place.
			again.Holders = slices.Concat(src.Holders[1:], src.Holders[:1])
		}
		got, err = f.Mesh.Swarm.Fetch(ctx, f.want(&again, p))
	}
	if err != nil || got.Present {
		return f.explain(err, src)
	}
	received = src.Size
	if !got.CID.Defined() {
		got.CID = want.CID
	}
	if src.Size > smallObject && got.CID.Defined() && f.Mesh.AnnouncesCopy() {
		f.Mesh.Provide(src.Object, got.CID)
	}
	return nil
}

// errNoPath says that this peer has no link to any holder of an object.
var errNoPath = errors.New("there is no network path")

// explain returns errNoPath in the place of a failed fetch's error, if that is its cause.
func (f *Fetcher) explain(err error, src *msg.Source) error {
	gone, ok := errors.AsType[*swarm.GoneError](err)
	other := slices.IndexFunc(src.Holders, func(p string) bool { return p != f.Self })
	if !ok || len(gone.Denied) > 0 || other < 0 || slices.ContainsFunc(src.Holders, f.Mesh.IsLinked) {
		return err
	}
	return fmt.Errorf("%w between %s, which needs it, and %s, which has it; open the port of either, or let a peer "+
		"that both can reach relay", errNoPath, f.Mesh.NameOf(f.Self), f.Mesh.NameOf(src.Holders[other]))
}

// mayBelieve reports whether to take an object from a holder without a check, which only its maker is spared.
//
// Any other holder has to hash an object without a CID, and tells the job's owner that name before it serves a byte.
// So as long as an object has no CID, all its copies have come from its maker, or were checked against the maker's
// digests. Only such a copy can take the place of a maker that is lost, and later ones are checked against it.
func (f *Fetcher) mayBelieve(src *msg.Source, holder string) bool {
	switch {
	case !f.Mesh.IsLinked(holder) || holder != src.Holders[0]:
		return false
	case src.CID == "":
		return !src.Orphaned
	}
	return src.Made && len(src.Holders) < manyHolders
}

// want describes a fetch from any holder, with a check of every block.
func (f *Fetcher) want(src *msg.Source, p swarm.Priority) swarm.Want {
	name := nameIn(src)
	want := swarm.Want{
		Object: src.Object, CID: name, Size: src.Size, Priority: p, Pin: true,
		Holders: func() []string { return f.Mesh.Alive(src.Holders) },
	}
	if i := slices.IndexFunc(src.Holders, f.Mesh.IsLinked); i >= 0 { // a disk stays a holder while its peer is away
		want.Maker = src.Holders[i]
	} else if len(src.Holders) > 0 {
		f.Mesh.Want(src.Holders)
		want.Maker = src.Holders[0]
	}
	if name.Defined() && src.Size > smallObject {
		want.Find = func(ctx context.Context) []string { return f.Mesh.Providers(ctx, name) }
	}
	return want
}
