package swarm

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
)

// Limits for choosing what to ask of whom. A block that is overdue at one holder is asked of a
// second one too, which is called overtaking.
const (
	leastOvertake = 400 * time.Millisecond // least wait before a block is overtaken
	blindOvertake = 500 * time.Millisecond // that wait if the holder's rate is not known
	maxScan       = 256                    // blocks that are compared to find the rarest
	manifestRate  = 100 << 20              // the lowest hashing speed expected of a holder, in bytes per second
)

// trusted reports whether a holder's manifest would be believed.
func (f *flight) trusted(h *holder) bool {
	return f.want.CID.Defined() || f.want.Maker == "" || f.want.Maker == h.name
}

// manifestKnown reports whether the manifest has arrived or follows from the CID.
func (f *flight) manifestKnown() bool {
	f.part.mu.Lock()
	defer f.part.mu.Unlock()
	return f.part.m != nil
}

// ask sends a request to a holder. It reports false if that has to wait.
func (f *flight) ask(r *request, body func([]byte) []byte) bool {
	err := r.holder.session.ask(r, f.urgency, body)
	if err != nil {
		r.holder.later(err)
	}
	return err == nil
}

// askManifest asks one holder, and another one if it does not answer. It asks again when the object
// has become more urgent, because its blocks wait for the manifest.
func (f *flight) askManifest(now time.Time) {
	if f.course == makerOnly || f.manifestKnown() {
		f.asking = nil
		return
	}
	hurry := f.urgency < f.askedAs
	if f.asking != nil && !hurry && now.Sub(f.askedAt) < manifestTime {
		return
	}
	for k := range f.order {
		h := f.order[k]
		if h.state != holderUp || !f.trusted(h) || h == f.asking && !hurry || now.Before(h.retry) {
			continue
		}
		r := &request{typ: typeGetManifest, flight: f, holder: h, grace: f.hashTime()}
		if f.ask(r, func(b []byte) []byte { return appendKey(b, f.key) }) {
			f.asking, f.askedAt, f.askedAs = h, now, f.urgency
			return
		}
	}
}

// hashTime is how long a holder may take to hash the object.
func (f *flight) hashTime() time.Duration {
	return time.Duration(float64(f.want.Size) / manifestRate * float64(time.Second))
}

// askHave asks each connected holder, once, which blocks it has.
func (f *flight) askHave() {
	if f.blocks.n == 0 || f.blocks.n == 1 && !f.awaitsImporter() {
		for _, h := range f.order { // with a single block, just ask for it
			h.all = h.all || h.state == holderUp
		}
		return
	}
	for _, h := range f.order {
		if h.state != holderUp || h.told || time.Now().Before(h.retry) {
			continue
		}
		r := &request{typ: typeHave, flight: f, holder: h}
		h.told = f.ask(r, func(b []byte) []byte { return appendKey(b, f.key) })
	}
}

// askBlocks requests blocks from every holder that is below its limit. Partial holders go first, so
// that complete holders are asked for the rare blocks.
func (f *flight) askBlocks(now time.Time) {
	if !f.opened || f.blocks.left == 0 {
		return
	}
	known := f.manifestKnown()
	for _, whole := range []bool{false, true} {
		for _, h := range f.order {
			if h.state != holderUp || h.all != whole || now.Before(h.retry) || f.shuns(h) {
				continue
			}
			if !known && !f.part.believes(h.name) {
				continue // its blocks could not be verified
			}
			for i, t := range h.declined {
				if now.After(t) {
					delete(h.declined, i)
				}
			}
			if !f.fill(h, now) {
				return
			}
		}
	}
}

// fill asks a holder for as many blocks as its window has room for. It reports false when the budget
// is used up.
func (f *flight) fill(h *holder, now time.Time) bool {
	window, least, most := f.window(h)
	for window-len(h.asked) >= least && !now.Before(h.retry) {
		room := min(window-len(h.asked), most)
		picked := f.pick(h, room)
		if len(picked) == 0 && f.blocks.none() {
			picked = f.overtake(h, room, now)
		}
		if len(picked) == 0 {
			break
		}
		if !f.request(h, picked, now) {
			return false
		}
	}
	return true
}

// pick chooses up to room blocks to ask a holder for, the rarest first.
func (f *flight) pick(h *holder, room int) []int {
	type candidate struct{ i, holders int }
	var found []candidate
	p := &f.blocks
	alone := len(f.order) == 1 || f.course == makerOnly
	for k, i, seen := 0, p.cursor, 0; k < 2; k, i = k+1, 0 { // to the end, then from the start
		for seen < maxScan {
			i = p.free.next(i)
			if i < 0 || k == 1 && i >= p.cursor {
				break
			}
			if _, no := h.declined[i]; !no && h.has(i) {
				found = append(found, candidate{i, f.holdersOf(i, alone)})
				seen++
			}
			i++
			if alone && seen == room {
				break
			}
		}
	}
	slices.SortStableFunc(found, func(a, b candidate) int { return a.holders - b.holders })
	picked := make([]int, 0, room)
	for _, c := range found[:min(room, len(found))] {
		picked = append(picked, c.i)
	}
	return picked
}

// holdersOf counts the connected holders that have block i. alone says that only one holder is
// known.
func (f *flight) holdersOf(i int, alone bool) (n int) {
	if alone {
		return 1
	}
	for _, h := range f.order {
		if h.state == holderUp && h.has(i) {
			n++
		}
	}
	return n
}

// overtake chooses blocks that are overdue at other holders, to ask h for them too.
func (f *flight) overtake(h *holder, room int, now time.Time) []int {
	var picked []int
	room, least := f.overtakingOfProgram(h, room, now)
	for _, other := range f.order {
		if other == h || len(other.asked) == 0 {
			continue
		}
		after := blindOvertake
		if st, ok := f.s.Rate(other.name); ok {
			after = max(leastOvertake,
				time.Duration(3*float64(len(other.asked)*f.part.grain.size())/st.Rate*float64(time.Second)))
		}
		if h.far && other.far && f.hasNeighbour() { // They share one link, so a second request only doubles the bytes.
			after = max(after, nearPatience/2)
		}
		for i, a := range other.asked {
			_, no := h.declined[i]
			// A block that has come another way stays asked for, if its request also waits for others.
			isOverdue := !f.blocks.done.has(i) && f.blocks.asked[i] == 1 && now.Sub(a.at) > max(after, least)
			if len(picked) < room && !no && h.has(i) && h.asked[i] == nil && isOverdue {
				picked = append(picked, i)
			}
		}
	}
	if len(picked) > 0 && h.lag == 0 {
		f.trialAt = now.Add(backoff.After(f.trials, blindOvertake, lastRetry))
		f.trials++
	}
	f.s.overtaken(len(picked))
	return picked
}

// request asks a holder for blocks as far as the budget goes. It reports false
// when that is used up.
func (f *flight) request(h *holder, picked []int, now time.Time) bool {
	r := &request{typ: typeGetBlocks, flight: f, holder: h, left: map[int]bool{}}
	enough := true
	var sizes []int64
	for _, i := range picked {
		n := f.blockLen(i)
		enough = f.s.budget.take(&f.wait, n, now)
		if !enough {
			f.starved = true
			break
		}
		r.left[i] = true
		r.bytes += n
		sizes = append(sizes, n)
	}
	picked = picked[:len(sizes)]
	if len(picked) == 0 {
		return enough
	}
	for k, i := range picked {
		f.blocks.ask(i)
		h.asked[i] = &asked{r, now, sizes[k]}
	}
	f.blocks.cursor = (picked[len(picked)-1] + 1) % f.blocks.n
	slices.Sort(picked)
	body := askBlocks{flags: f.flagsFor(h), key: f.key, spans: spansOf(picked)}
	if !f.ask(r, body.append) {
		for _, i := range picked {
			f.answered(h, i)
		}
	}
	return enough
}
