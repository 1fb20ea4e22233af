package raygo

import (
	"runtime"
	"runtime/debug"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Refs that the garbage collector found dropped are released in batches.
const (
	releaseDelay = 50 * time.Millisecond
	releaseBatch = 1000
)

// releases gathers the IDs of dropped refs.
type releases struct {
	mu  sync.Mutex
	ids []model.ObjectID
	// kick is signalled when ids gets its first element, and full when it has releaseBatch of them.
	kick chan struct{}
	full chan struct{}
	// made is signalled when refs were made, so that a garbage collection is scheduled.
	made chan struct{}
}

func (r *releases) init() {
	r.kick, r.full, r.made = make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
}

// add queues the release of n holds on id.
func (r *releases) add(id model.ObjectID, n int) {
	r.mu.Lock()
	for range n {
		r.ids = append(r.ids, id)
	}
	count := len(r.ids)
	r.mu.Unlock()
	c := r.kick
	if count >= releaseBatch {
		c = r.full
	} else if count > n {
		return
	}
	select {
	case c <- struct{}{}:
	default:
	}
}

func (r *releases) take() []model.ObjectID {
	r.mu.Lock()
	defer r.mu.Unlock()
	ids := r.ids
	r.ids = nil
	return ids
}

// sendReleases sends the IDs of dropped refs to the peer.
func (s *attachment) sendReleases() {
	ids := s.release.take()
	for len(ids) > 0 {
		n := min(len(ids), ipc.MaxIDs)
		_ = s.out.soon(ipc.AppendIDs(nil, ipc.TypeRelease, ids[:n]))
		ids = ids[n:]
	}
}

// releaseLoop sends batches of releases, and triggers garbage collections. Otherwise a program that
// allocates little would never free its dropped refs.
func (s *attachment) releaseLoop() {
	n := gcPrompter{s: s, pause: nudgeLeast}
	var due, nudge <-chan time.Time
	for {
		select {
		case <-s.release.made:
			if nudge == nil && !s.conf.inside { // in a simulation the collector releases nothing
				nudge = time.After(n.pause)
			}
		case <-s.release.kick:
			if due == nil {
				due = time.After(releaseDelay)
			}
		case <-s.release.full:
			s.sendReleases()
		case <-due:
			due = nil
			s.sendReleases()
		case <-nudge:
			nudge = nil
			if n.nudge() {
				nudge = time.After(n.pause)
			}
		case <-s.ctx.Done():
			return
		}
	}
}

// gcPrompter runs the garbage collector when refs were made since it last ran, at
// most every half second and for at most a twentieth of the time.
type gcPrompter struct {
	s *attachment
	// pause is the time until the next collection.
	pause time.Duration
	// cycle is the runtime's count of collections when nudge last looked at it.
	cycle uint32
	// again is how many more times nudge acts if no further ref is made.
	again int
}

const (
	nudgeLeast = 500 * time.Millisecond
	nudgeAgain = 4 // refs are dropped some time after they were made
)

// nudge runs a collection if one is due. It reports whether to call it again even if no new refs
// are made.
func (n *gcPrompter) nudge() bool {
	n.s.mu.Lock()
	need := n.s.touched && n.s.table.live+len(n.s.streams) > 0
	n.s.touched = false
	n.s.mu.Unlock()
	var m debug.GCStats
	debug.ReadGCStats(&m)
	if !need && n.again == 0 {
		return false
	}
	if need {
		n.again = nudgeAgain
	}
	n.again--
	if ran := uint32(m.NumGC); ran != n.cycle && time.Since(m.LastGC) < n.pause/2 {
		n.cycle = ran
		return true // the program allocates enough to run it by itself
	}
	start := time.Now()
	runtime.GC()
	n.pause = max(nudgeLeast, 20*time.Since(start))
	debug.ReadGCStats(&m)
	n.cycle = uint32(m.NumGC)
	return true
}
