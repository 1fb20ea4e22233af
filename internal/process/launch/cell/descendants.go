package cell

// A daemon leaves its parent, its group and its session, and may clear its environment. But it keeps its
// resource limits. So each worker gets a number of its own as RLIMIT_LOCKS, which Linux does not enforce, and
// its descendants are known by that. This is tidiness, not isolation: who changes the limit ends with the job.
// The POSIX side has no marks.
const firstMark = 1 << 30

// TieDescendants has all that a worker starts end with it, also outside its process group.
func (c *Cell) TieDescendants(s *Started) {
	c.sending.Lock()
	defer c.sending.Unlock()
	_ = send(c.conn, &Order{ID: s.id, Tie: true}) // a cell that has ended has no workers
}

// tie marks a worker so that its descendants are killed when it ends, or kills them now if it has ended.
func (c *inside) tie(id uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tied == nil {
		c.tied = map[uint64]bool{}
	}
	for _, running := range c.workers {
		if running == id {
			c.tied[id] = true
			return
		}
	}
	killMarked(id) // it has ended already
}
