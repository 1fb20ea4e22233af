package raygo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// ErrGroupRemoved means that a placement group was removed, or that there is no such group.
var ErrGroupRemoved = errors.New("placement group removed")

// GroupStrategy says how the bundles of a placement group are laid out over peers.
type GroupStrategy uint8

// The strategies. The first two are followed as far as there is room. With a strict one, the group waits
// until it can be laid out that way.
const (
	GroupPack         = GroupStrategy(model.GroupPack)         // on as few peers as there is room for
	GroupSpread       = GroupStrategy(model.GroupSpread)       // on as many as there is room for
	GroupStrictPack   = GroupStrategy(model.GroupStrictPack)   // all on one peer
	GroupStrictSpread = GroupStrategy(model.GroupStrictSpread) // each on a peer of its own
)

// Bundle is resources that are reserved on one peer, by name: "CPU", "GPU", "memory" in bytes, or a custom one.
type Bundle map[string]float64

// Group is a placement group: bundles that are reserved all together or not at all. It lasts until Remove or
// the end of its program. It can be an argument or a result of a task.
type Group struct{ id model.TaskID }

// GroupSpec describes a placement group in full.
type GroupSpec struct {
	Strategy GroupStrategy
	Bundles  []Bundle
	// Labels, unless empty, has for each bundle a selector as in [Labels], or "" for any peer.
	Labels []string
	// Name lets GetGroup find it. It is unique among the groups of the job's namespace.
	Name string
	// KeepAlive lets it outlive its program, until it is removed.
	KeepAlive bool
}

// Reserve asks for a placement group, and does not wait for its bundles: see [Group.Ready].
func Reserve(ctx context.Context, s GroupStrategy, bundles ...Bundle) (*Group, error) {
	return GroupSpec{Strategy: s, Bundles: bundles}.Reserve(ctx)
}

// Reserve is [Reserve] for a group with labels, a name or a longer life. If the name is taken, the error is
// ErrNameTaken.
func (spec GroupSpec) Reserve(ctx context.Context) (*Group, error) {
	r, err := spec.request(ctx)
	if err != nil {
		return nil, fmt.Errorf("reserve: %w", err)
	}
	id, _, err := askAboutGroup(ctx, r, []byte{})
	if err != nil {
		if !id.IsZero() { // it may have been made all the same, and nobody has a handle
			go func() { _ = (&Group{id}).Remove(context.WithoutCancel(ctx)) }()
		}
		return nil, fmt.Errorf("reserve: %w", err)
	}
	return &Group{id}, nil
}

func (spec *GroupSpec) request(ctx context.Context) (r *model.Request, err error) {
	switch n := len(spec.Bundles); {
	case spec.Strategy > GroupStrictSpread:
		return nil, fmt.Errorf("%d is not a GroupStrategy", spec.Strategy)
	case n == 0 || n > model.MaxBundles:
		return nil, fmt.Errorf("%d bundles: want 1 to %d", n, model.MaxBundles)
	case len(spec.Labels) > 0 && len(spec.Labels) != n:
		return nil, fmt.Errorf("%d Labels for %d bundles: want one for each, or none", len(spec.Labels), n)
	}
	bundles := make([]model.Bundle, len(spec.Bundles))
	for i, b := range spec.Bundles {
		if len(spec.Labels) > 0 && spec.Labels[i] != "" {
			bundles[i].Selector, err = spec.Labels[i], checkSelector(spec.Labels[i])
		}
		if err = cmp.Or(err, b.convert(&bundles[i])); err != nil {
			return nil, fmt.Errorf("bundle %d: %w", i, err)
		}
	}
	r = &model.Request{Op: model.OpCreateGroup, Group: &model.GroupOptions{
		Strategy: model.GroupStrategy(spec.Strategy), Bundles: bundles, KeepAlive: spec.KeepAlive,
	}}
	if spec.Name != "" {
		err = nameGroup(ctx, r, spec.Name)
	}
	return r, err
}

// nameGroup makes a request one about a name in the job's namespace.
func nameGroup(ctx context.Context, r *model.Request, name string) error {
	sc, err := scopeOf(ctx)
	if err != nil {
		return err
	}
	r.Name, r.Namespace = name, sc.s.namespace()
	return checkName("placement group", name)
}

// GetGroup returns the placement group that has a name in the job's namespace. It may be of another job of
// the same user. If there is none, the error is ErrGroupRemoved.
func GetGroup(ctx context.Context, name string) (*Group, error) {
	r := &model.Request{Op: model.OpFindGroup}
	if err := nameGroup(ctx, r, name); err != nil {
		return nil, err
	}
	_, answer, err := askAboutGroup(ctx, r, []byte{})
	if err != nil {
		return nil, fmt.Errorf("get placement group %q: %w", name, err)
	}
	found, err := ipc.ParseFoundGroup(answer)
	if err != nil {
		return nil, err
	}
	return &Group{found.Group}, nil
}

// convert writes b to to, with exact quantities. It fails for an amount that is out of range.
func (b Bundle) convert(to *model.Bundle) error {
	to.Custom = map[string]model.Quantity{}
	for _, name := range slices.Sorted(maps.Keys(b)) {
		q, err := model.QuantityOf(b[name])
		switch {
		case name == model.Memory && b[name] >= 0 && b[name] <= float64(model.MaxQuantity):
			to.Memory = int64(b[name])
		case err != nil:
			return fmt.Errorf("%s: %w", name, err)
		case name == model.CPU:
			to.CPU = q
		case name == model.GPU:
			to.GPU = q
		default:
			to.Custom[name] = q
		}
	}
	if !to.InRange() {
		return fmt.Errorf(
			"%v: want a positive amount of at least one resource, at most %d custom ones, and whole GPUs above 1",
			b, model.MaxCustom)
	}
	return nil
}

// askAboutGroup sends a request to the job's owner and waits for its answer. It also returns the request's
// task ID, which for OpCreateGroup is the ID of the new group. argument must not be nil, because nil would
// be encoded as CBOR, and the peer reads raw bytes.
func askAboutGroup(ctx context.Context, r *model.Request, argument []byte) (model.TaskID, []byte, error) {
	co := request("raygo.Group", r)
	co.f.params = []*codec{codecOf[[]byte]()}
	c := co.call(ctx)
	c.value(unsafe.Pointer(&argument))
	id := c.task
	answer := Ref[[]byte]{h: c.submit()}
	defer Release(answer)
	raw, err := Get(ctx, answer)
	return id, slices.Clone(raw), err
}

// ID returns the group's ID in hexadecimal.
func (g *Group) ID() string { return g.id.String() }

// Ready waits until all bundles are reserved. If the group is removed, the error is ErrGroupRemoved.
func (g *Group) Ready(ctx context.Context) error {
	if _, _, err := askAboutGroup(ctx, &model.Request{Op: model.OpAwaitGroup}, g.id[:]); err != nil {
		return fmt.Errorf("wait for placement group %s: %w", g.id, err)
	}
	return nil
}

// Remove gives the bundles back and kills what runs in them. Its unfinished and later tasks fail with
// ErrGroupRemoved. It is no error to remove a group again.
func (g *Group) Remove(ctx context.Context) error {
	if _, _, err := askAboutGroup(ctx, &model.Request{Op: model.OpRemoveGroup}, g.id[:]); err != nil {
		return fmt.Errorf("remove placement group %s: %w", g.id, err)
	}
	return nil
}

// MarshalCBOR writes the group's ID.
func (g *Group) MarshalCBOR() ([]byte, error) { return canonicalMode.Marshal(g.id) }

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
// One that fits no such bundle fails with ErrUnschedulable. Its children stay outside: see CaptureChildren.
func InGroup(g *Group, bundle int) Option {
	return func(s *settings) error {
		switch {
		case g == nil || g.id.IsZero():
			return errors.New("InGroup: there is no group: get one from Reserve")
		case bundle < model.AnyBundle:
			return fmt.Errorf("InGroup: bundle %d: want its index, or -1 for any", bundle)
		case s.f.role == roleMethod:
			return errors.New("InGroup: a method runs where its actor does: give the option to the constructor")
		}
		s.wire.Group = &model.Membership{ID: g.id, Bundle: bundle, Capture: captures(s.wire.Group)}
		return nil
	}
}

// CaptureChildren follows InGroup. What the task or the actor submits then enters any bundle of the same
// group, and so on, unless it says InGroup or OutsideGroup itself.
func CaptureChildren() Option {
	return func(s *settings) error {
		if s.wire.Group == nil || s.wire.Group == outside {
			return errors.New("CaptureChildren: there is no group: give InGroup before it")
		}
		s.wire.Group = &model.Membership{ID: s.wire.Group.ID, Bundle: s.wire.Group.Bundle, Capture: true}
		return nil
	}
}

// OutsideGroup has a task or an actor run in no placement group, even if its parent captures children.
func OutsideGroup() Option {
	return func(s *settings) error {
		s.wire.Group = outside
		return nil
	}
}

// outside is the membership of OutsideGroup. It is never sent.
var outside = &model.Membership{}

func captures(m *model.Membership) bool { return m != nil && m.Capture }

// capturedBy returns the options for a call that the task parent makes. If parent has CaptureChildren and
// the call is of a task or constructor that says nothing about groups, they put it into parent's group.
// Otherwise they are co. parent is nil in a driver.
func (co *callOptions) capturedBy(parent *running) *callOptions {
	if parent == nil {
		return co
	}
	if parent.actor != nil {
		parent = parent.actor.task
	}
	m, o := parent.class.class.Options.Group, &co.wire
	if !captures(m) || o.Group != nil || o.Method != nil || o.Request != nil {
		return co
	}
	return co.with([]Option{InGroup(&Group{m.ID}, model.AnyBundle), CaptureChildren()})
}
