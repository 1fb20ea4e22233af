package world

import "time"

// stores limits the size of the peers' stores: most get room for one to three of the largest calls.
// A limit also makes a store's work take time. In some worlds one peer gets extra latency too.
func (d *plan) stores(w *World) {
	most := uint64(1 << 20)
	for _, j := range w.jobs {
		for i := range j.Program.Tasks {
			most = max(most, j.Program.moves(i))
		}
	}
	for _, p := range w.peers {
		p.m.Store = most * uint64(1+d.disk.IntN(3))
		if d.disk.IntN(4) == 0 {
			p.m.Store = 1 << 40
		}
	}
	if p := w.peers[d.disk.IntN(len(w.peers))]; d.disk.IntN(8) == 0 {
		p.m.Far = time.Duration(d.disk.Int64N(int64(150 * time.Millisecond)))
	}
}

// moves is how many bytes a call has in a store at a time: its arguments and results.
func (g *Program) moves(i int) uint64 {
	n := g.Tasks[i].Size*uint64(max(1, g.parts(i))) + g.Tasks[i].Puts
	for _, k := range g.Tasks[i].Deps {
		n += g.Tasks[k].Size * uint64(max(1, g.parts(k)))
	}
	return n
}

// shuffle adds, to every second program, calls that make large values and calls that
// take several of them: together more than a store has room for.
func (d *plan) shuffle(g *Program) {
	rng := d.disk
	if rng.IntN(2) == 0 {
		return
	}
	soon := func(d time.Duration) time.Duration { return time.Duration(rng.Int64N(int64(d))) }
	size, at := uint64(200<<10+rng.IntN(2<<20)), soon(2*time.Second)
	first, n := len(g.Tasks), 4+rng.IntN(12)
	for range n {
		g.Tasks = append(g.Tasks, Task{
			Class: cPlain, At: at, Run: soon(100 * time.Millisecond), Size: size, Get: rng.IntN(4) == 0,
		})
	}
	for range n + rng.IntN(2*n) {
		t := Task{Class: cPlain, At: at + soon(time.Second), Run: soon(100 * time.Millisecond), Get: true}
		for range 1 + rng.IntN(4) {
			t.Deps = append(t.Deps, first+rng.IntN(n))
		}
		if rng.IntN(2) == 0 {
			t.Size = size
		}
		g.Tasks = append(g.Tasks, t)
	}
}

// strike is a fault that comes in the middle of a transfer.
type strike struct {
	// holder is true if the fault hits the sender, and false if it hits the receiver.
	holder bool

	// restart is true if the peer crashes and comes back on the same disk, and false if it freezes.
	restart bool

	// long is how long the peer stays down or frozen.
	long time.Duration
}

// strike draws faults that hit transfers. In some worlds it also freezes every peer without a
// driver, one after another.
func (d *plan) strike(w *World) {
	rng := d.disk
	for range rng.IntN(4) {
		s := strike{
			holder: rng.IntN(3) > 0, restart: rng.IntN(2) == 0, long: time.Duration(rng.Int64N(int64(6 * time.Second))),
		}
		if s.restart {
			s.long /= 12
		}
		w.strikes = append(w.strikes, s)
	}
	if rng.IntN(6) > 0 {
		return
	}
	at := time.Second
	for _, p := range w.peers {
		if long := time.Second + time.Duration(rng.Int64N(int64(5*time.Second))); !p.drives && at < maxFaults {
			w.At(at, func() { w.Pause(p, long) })
			at += long / 2
		}
	}
}

// strikeAt sometimes triggers the next strike during a transfer between two peers.
func (w *World) strikeAt(from, to *Peer, takes time.Duration) {
	if len(w.strikes) == 0 || w.now > maxFaults || !w.chance(0.1) {
		return
	}
	s, victim := w.strikes[0], to
	if s.holder {
		victim = from
	}
	if victim.drives && !w.chance(0.2) {
		return
	}
	w.strikes = w.strikes[1:]
	w.after(w.between(0, takes), func() {
		if !s.restart {
			w.Pause(victim, s.long)
			return
		}
		w.Crash(victim, w.chance(0.5))
		w.after(s.long, func() { w.Restart(victim) })
	})
}
