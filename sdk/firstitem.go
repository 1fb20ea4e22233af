package raygo

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// askForFirst tells the job's owner, once, that the first item is awaited.
func (st *streamCore) askForFirst() {
	if st.mayBeQueued.CompareAndSwap(true, false) {
		first := []model.ObjectID{st.task.Object(0)}
		_ = st.s.out.soon(ipc.AppendIDs(ipc.AppendIDs(nil, ipc.TypeBorrow, first), ipc.TypeRelease, first))
	}
}

// askForFirstItems sees to it that as many streams are under way as the wait lacks ready members.
func (set *waitSet) askForFirstItems(lacking int) {
	if !set.hasStreams {
		return
	}
	var queued []*streamCore
	set.s.mu.Lock()
	underWay, ofTasks := 0, 0
	for _, m := range set.links {
		switch {
		case m.st == nil || m.gone || m.st.readyLocked():
		case m.st.mayBeQueued.Load():
			queued = append(queued, m.st)
		default:
			underWay++
			if !m.st.ofMethod.Load() {
				ofTasks++
			}
		}
	}
	lacking = max(lacking-underWay, 0)
	// Other streams may have the CPUs, and any of these may be unable to start.
	if len(queued) > lacking && set.s.liveStreams() > len(queued)+ofTasks {
		lacking = len(queued)
	}
	set.s.mu.Unlock()
	for _, st := range queued[:min(lacking, len(queued))] {
		st.askForFirst()
	}
}

// liveStreams counts the unfinished streams of tasks. s.mu is held.
func (s *attachment) liveStreams() (n int) {
	for _, st := range s.streams {
		if !st.ended && !st.ofMethod.Load() {
			n++
		}
	}
	return n
}
