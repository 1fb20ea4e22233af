package raygo

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"unsafe"

	words "github.com/raygo/raygo"
)

// ErrGroupRemoved means that a placement group was removed, or is of another job.
var ErrGroupRemoved = errors.New("placement group removed")

// GroupStrategy says how the bundles of a placement group are laid out over peers.
type GroupStrategy uint8

// The strategies. The first two are wishes, the strict ones are kept or the group waits.
const (
	GroupPack         = GroupStrategy(words.GroupPack)         // on as few peers as there is room for
	GroupSpread       = GroupStrategy(words.GroupSpread)       // on as many as there is room for
	GroupStrictPack   = GroupStrategy(words.GroupStrictPack)   // all on one peer
	GroupStrictSpread = GroupStrategy(words.GroupStrictSpread) // each on a peer of its own
)

// Bundle is resources that are reserved on one peer, by name: "CPU", "GPU", "memory" in bytes, or a custom one.
type Bundle map[string]float64

// Group is a placement group: bundles that are reserved all together or not at all. It lasts until Remove or
// the end of its job. It can be an argument or a result of a task.
type Group struct{ id words.TaskID }

// Reserve asks for a placement group, and does not wait for its bundles: see [Group.Ready].
func Reserve(ctx context.Context, s GroupStrategy, bundles ...Bundle) (*Group, error) {
	if s > GroupStrictSpread {
		return nil, fmt.Errorf("reserve: %d is no GroupStrategy", s)
	}
	if len(bundles) == 0 || len(bundles) > words.MaxBundles {
		return nil, fmt.Errorf("reserve: %d bundles: want 1 to %d", len(bundles), words.MaxBundles)
	}
	options := &words.GroupOptions{Strategy: words.GroupStrategy(s), Bundles: make([]words.Bundle, len(bundles))}
	for i, b := range bundles {
		if err := b.convert(&options.Bundles[i]); err != nil {
			return nil, fmt.Errorf("reserve: bundle %d: %w", i, err)
		}
	}
	id, err := askAboutGroup(ctx, &words.Request{Op: words.OpCreateGroup, Group: options}, nil)
	if err != nil {
		if !id.IsZero() { // it may have been made all the same, and nobody has a handle
			go func() { _ = (&Group{id}).Remove(context.WithoutCancel(ctx)) }()
		}
		return nil, fmt.Errorf("reserve: %w", err)
	}
	return &Group{id}, nil
}

func (b Bundle) convert(to *words.Bundle) error {
	to.Custom = map[string]words.Quantity{}
	for _, name := range slices.Sorted(maps.Keys(b)) {
		q, err := words.QuantityOf(b[name])
		switch {
		case name == words.Memory && b[name] >= 0 && b[name] <= float64(words.MaxQuantity):
			to.Memory = int64(b[name])
		case err != nil:
			return fmt.Errorf("%s: %w", name, err)
		case name == words.CPU:
			to.CPU = q
		case name == words.GPU:
			to.GPU = q
		default:
			to.Custom[name] = q
		}
	}
	if !to.InRange() {
		return fmt.Errorf("%v: want some of at least one resource, at most %d custom ones, and whole GPUs above 1",
			b, words.MaxCustom)
	}
	return nil
}

// askAboutGroup makes a request and waits for its answer. It returns the ID of the request.
func askAboutGroup(ctx context.Context, r *words.Request, argument []byte) (words.TaskID, error) {
	co := request("raygo.Group", r)
	co.f.params = []*codec{codecOf[[]byte]()}
	c := co.call(ctx)
	c.value(unsafe.Pointer(&argument))
	id := c.task
	answer := Ref[[]byte]{h: c.submit()}
	defer Release(answer)
	_, err := Get(ctx, answer)
	return id, err
}

// ID returns the group's ID in hexadecimal.
func (g *Group) ID() string { return g.id.String() }

// Ready waits until all bundles are reserved. If the group is removed, the error is ErrGroupRemoved.
func (g *Group) Ready(ctx context.Context) error {
	if _, err := askAboutGroup(ctx, &words.Request{Op: words.OpAwaitGroup}, g.id[:]); err != nil {
		return fmt.Errorf("wait for placement group %s: %w", g.id, err)
	}
	return nil
}

// Remove gives the bundles back and kills what runs in them. Its unfinished and later tasks fail with
// ErrGroupRemoved. It is no error to remove a group again.
func (g *Group) Remove(ctx context.Context) error {
	if _, err := askAboutGroup(ctx, &words.Request{Op: words.OpRemoveGroup}, g.id[:]); err != nil {
		return fmt.Errorf("remove placement group %s: %w", g.id, err)
	}
	return nil
}

// MarshalCBOR writes the group's ID.
func (g *Group) MarshalCBOR() ([]byte, error) { return classKey.Marshal(g.id) }

// UnmarshalCBOR reads what MarshalCBOR wrote.
func (g *Group) UnmarshalCBOR(b []byte) error {
	const byteString = 0x40
	if len(b) != 1+len(g.id) || int(b[0]) != byteString+len(g.id) {
		return fmt.Errorf("decode a placement group: %d bytes are not its ID", len(b))
	}
	copy(g.id[:], b[1:])
	return nil
}

// InGroup has a task or an actor take its resources from a bundle of a placement group, or with -1 from any.
// One that fits no such bundle fails with ErrUnschedulable. Its children stay outside unless they say InGroup too.
func InGroup(g *Group, bundle int) Option {
	return func(s *settings) error {
		switch {
		case g == nil || g.id.IsZero():
			return errors.New("InGroup: there is no group: get one from Reserve")
		case bundle < words.AnyBundle:
			return fmt.Errorf("InGroup: bundle %d: want its index, or -1 for any", bundle)
		case s.f.role == roleMethod:
			return errors.New("InGroup: a method runs where its actor does: give the option to the constructor")
		}
		s.words.Group = &words.Membership{ID: g.id, Bundle: bundle}
		return nil
	}
}
