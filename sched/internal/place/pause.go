package place

import "slices"

// A source pauses while its result would only pile up: its readers need a scarcer resource, and plenty of them
// wait. Readers of its own pool need no pause, because they go first. A paused source leaves the pool's queues,
// so that it holds up no other work. The pause is a guess, which idle.go bounds.
const (
	// readersPerSlot is how many readers may wait for each slot before the loads that feed them pause.
	readersPerSlot = 2
	// pauseDepth is how many steps after a load its readers are looked for.
	pauseDepth = 4
)

// pausedLoads are the paused sources of a pool that feed the readers of one other pool.
type pausedLoads struct {
	readers *pool
	queue   taskQueue
}

// pause takes a task out of its queue if it has to wait for its readers, and reports whether it did.
func (n *node) pause() bool {
	readers, po := n.busyReaders(), n.class.pool
	if readers == nil {
		return false
	}
	i := slices.IndexFunc(po.paused, func(loads *pausedLoads) bool { return loads.readers == readers })
	if i < 0 {
		i, po.paused = len(po.paused), append(po.paused, &pausedLoads{readers: readers})
	}
	n.unfile()
	po.count(n, 1)
	po.paused[i].queue.insert(n)
	n.isPaused = true
	return true
}

// resumeLoads puts back the first paused sources whose readers have caught up, or that a program waits for.
func (po *pool) resumeLoads() {
	for _, loads := range po.paused {
		for range maxRefiled {
			n := loads.queue.first()
			if urgent := loads.queue.mostUrgent(); urgent != nil && urgent.awaited {
				n = urgent
			}
			if n == nil || n.busyReaders() != nil {
				break
			}
			n.unfile()
			n.file(n.class.bestSite(n))
		}
	}
	po.paused = slices.DeleteFunc(po.paused, func(loads *pausedLoads) bool { return loads.queue.len == 0 })
}

// busyReaders is another pool to which a source's stored result leads, and in which readers run and plenty more
// wait; nil if there is none. While a store is crowded, one for each running reader is plenty.
func (n *node) busyReaders() *pool {
	cl, t := n.class, n.ticket
	if n.reads || n.awaited || len(cl.plan.pools) == 1 || cl.timing.size <= largeInputs {
		return nil
	}
	for range pauseDepth {
		consumers := cl.owner.Consumers(t, nil, 1)
		if len(consumers) == 0 {
			return nil
		}
		t = consumers[0]
		reader, _ := cl.owner.Describe(t)
		po := reader.pool
		if po == nil || po == cl.pool || po.given == 0 || po.readers < po.given {
			continue
		}
		if cl.storeIsCrowded(n) || float64(po.readers) >= readersPerSlot*max(cl.clusterSlots(), reader.clusterSlots()) {
			return po
		}
	}
	return nil
}
