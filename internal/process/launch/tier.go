package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch/cell"
)

// Tier says how far workers are isolated.
type Tier string

// The tiers, strongest first. Each has what the ones after it have.
const (
	// TierUser gives a job a user of its own. It takes a peer that runs as root.
	TierUser Tier = "user"
	// TierNamespaces gives each job processes, mounts and shared memory of its own.
	TierNamespaces Tier = "namespaces"
	// TierLandlock uses Landlock to deny access to secrets and to other processes.
	TierLandlock Tier = "landlock"
	// TierProcessGroup isolates nothing.
	TierProcessGroup Tier = "process-group"
)

// Tiers are all tiers, strongest first.
var Tiers = []Tier{TierUser, TierNamespaces, TierLandlock, TierProcessGroup}

// rank orders tiers: the higher the stronger, 0 for an unknown one.
func (t Tier) rank() int {
	for i, o := range Tiers {
		if t == o {
			return len(Tiers) - i
		}
	}
	return 0
}

// AtLeast reports whether t isolates as much as o. A tier that this version does not
// know is weaker than all.
func (t Tier) AtLeast(o Tier) bool { return t.rank() >= o.rank() }

// Means describes, for users, what a task can do in this tier.
func (t Tier) Means() string {
	switch t {
	case TierUser:
		return "access its own job, and files that are open to every user"
	case TierNamespaces:
		return "access its own job, and the files of the peer's user, except this peer's and raygo's default files"
	case TierLandlock:
		return TierNamespaces.Means() + "; also see other processes, slow them down, and share /dev/shm with them"
	case TierProcessGroup:
		return "everything that the peer's user can, including access to keys, other jobs and the peer"
	}
	return "not known to this version"
}

// Reason says why a tier is not possible here.
type Reason struct {
	Tier Tier
	Why  error
}

// String is for logs.
func (r Reason) String() string { return fmt.Sprintf("%s: %v", r.Tier, r.Why) }

// Report says which tier this machine allows.
type Report struct {
	// Tier is the best possible one.
	Tier Tier
	// Missing are the better ones and why they are not possible.
	Missing []Reason
	// LandlockABI is the kernel's Landlock version, 0 when it has none.
	LandlockABI int
	// Namespaces says whether jobs can have namespaces, in whatever tier.
	Namespaces bool
}

// ForOwn is the tier of a job that should run as the peer's user, with that user's home and
// directories: see Spec.Own. It passes over TierLandlock, in which a task cannot create files in
// the home or in /tmp, unless least asks for it.
func (r Report) ForOwn(least Tier) Tier {
	tier := TierProcessGroup
	switch {
	case r.Tier == TierProcessGroup:
	case r.Namespaces:
		tier = TierNamespaces
	case least == TierLandlock && r.LandlockABI >= cell.ScopeABI:
		tier = TierLandlock
	}
	if !tier.AtLeast(least) {
		return r.Tier
	}
	return tier
}

// Probe finds out what this machine allows by trying it.
func Probe(ctx context.Context) Report { return allows(ctx, TierUser) }

// allows returns the report for tiers up to best, and ends the cell that it has tried.
func allows(ctx context.Context, best Tier) Report {
	r, tried := probe(ctx, best)
	if tried != nil {
		tried.End()
	}
	return r
}

// probe tries the tiers up to best. It also returns the cell that it tried namespaces with, if a job can use it. The
// caller owns that cell.
func probe(ctx context.Context, best Tier) (_ Report, tried *cell.Blank) {
	abi, abiErr := cell.LandlockABI()
	if abiErr == nil && abi < cell.ScopeABI {
		abiErr = fmt.Errorf("the kernel's Landlock has version %d, signals need %d (Linux 6.12)", abi, cell.ScopeABI)
	}
	r := Report{LandlockABI: abi}
	var refused error // every tier but the last needs these restrictions
	if best.AtLeast(TierLandlock) {
		refused = cell.TryRestrictions(abi)
	}
	nsErr := cmp.Or(refused, errors.New("not tried"))
	if best.AtLeast(TierNamespaces) && refused == nil {
		tried, nsErr = tryNamespaces(ctx)
	}
	r.Namespaces = nsErr == nil
	lacks := map[Tier]error{
		TierUser: cmp.Or(canSwitch(), refused), TierNamespaces: nsErr, TierLandlock: cmp.Or(abiErr, refused),
	}
	for _, t := range Tiers {
		switch why := lacks[t]; {
		case !best.AtLeast(t):
		case why == nil:
			r.Tier = t
			return r, tried
		default:
			r.Missing = append(r.Missing, Reason{t, why})
		}
	}
	return r, tried
}

// tryNamespaces tests namespaces by starting a cell with them.
func tryNamespaces(ctx context.Context) (*cell.Blank, error) {
	b, err := cell.Begin(true)
	if err == nil {
		err = b.Ready(ctx)
	}
	if err != nil {
		return nil, err
	}
	return b, nil
}

// canSwitch checks that this process can run workers as other users.
func canSwitch() error {
	if !platform.IsLinux {
		return cell.ErrNeedsLinux
	}
	if os.Getuid() != 0 {
		return errors.New("the peer does not run as root")
	}
	if !cell.CanSwitchUser() || !cell.CanManageUsers() {
		return errors.New("the peer runs as root without the capabilities to become another user")
	}
	for _, r := range jobUsers {
		if r.mapped() {
			return nil
		}
	}
	return fmt.Errorf("the container has no users %d to %d", jobUsers[1].first, jobUsers[1].last())
}

// users is a range of numbers for users and groups.
type users struct{ first, count int }

func (u users) last() int { return u.first + u.count - 1 }

// jobUsers are the ranges of user IDs for jobs, the preferred one first. That one is so large that
// an ID is rarely reused. The second is systemd's range for dynamic users, for containers that lack
// the first.
var jobUsers = []users{{0x70000000, 1 << 27}, {61184, 4336}}

// mapped reports whether this process's user namespace has all of u.
func (u users) mapped() bool { return cell.HasIDs(u.first, u.last()) }
