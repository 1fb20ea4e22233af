package node

import "maps"

// Activity says whether a peer has work.
type Activity struct {
	Busy  bool // a driver is attached, or a task runs or has resources
	Calls int  // of the living workers; it shows tasks that began and ended between two looks
}

// Activity returns what the peer does at this moment. Tasks that only wait do not count: they may
// wait for ever.
func (n *Node) Activity() Activity {
	n.mu.Lock()
	defer n.mu.Unlock()
	total, free := n.core.Capacity()
	a := Activity{Busy: !maps.Equal(total, free)}
	for _, w := range n.core.Workers() {
		a.Busy = a.Busy || !w.Task.IsZero()
		a.Calls += w.Calls
	}
	for _, p := range n.procs {
		a.Busy = a.Busy || p.worker == 0
	}
	return a
}
