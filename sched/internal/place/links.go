package place

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// The owner sees every transfer for its tasks begin, and hears when the receiver has the object. So it
// knows what is on its way where, and measures the rate between any two peers without a further message.
const (
	// guessRate is the rate between peers, in bytes a second, until one is measured: gigabit Ethernet.
	guessRate = 120e6
	// guessRequest is what a transfer takes besides the time for its bytes.
	guessRequest = 500 * time.Microsecond
	// maxTransfers bounds the objects whose transfers are followed. Further ones count as not begun.
	maxTransfers = 1 << 14
	// maxRates bounds the senders whose rates are kept for one receiver. At the bound all are learnt anew.
	maxRates = 64
	// conclusiveAfter is how long a single transfer must take to show that its link is slower than the others.
	conclusiveAfter = time.Second
	// transferLost is the time, beyond several times its estimate, after which a transfer is forgotten.
	transferLost = 30 * time.Second
)

// traffic is one direction of a peer's network interface.
type traffic struct {
	// queued is the size of the transfers under way. There have been some ever since busySince. Of the bytes
	// that were begun in that time, done have arrived.
	queued, begun, done uint64
	busySince           time.Time
	// rate is what was measured in bytes a second, or 0.
	rate float64
}

func (t *traffic) add(now time.Time, bytes uint64) {
	if t.queued == 0 {
		t.busySince, t.begun, t.done = now, 0, 0
	}
	t.queued += bytes
	t.begun += bytes
}

// throughput is the rate since the interface became busy, or 0 if too little has passed to tell.
func (t *traffic) throughput(now time.Time) float64 {
	return measuredRate(t.done, now.Sub(t.busySince))
}

func measuredRate(bytes uint64, elapsed time.Duration) float64 {
	if bytes <= largeInputs || elapsed <= 0 {
		return 0
	}
	return float64(bytes) / elapsed.Seconds()
}

// transfer is an object on its way to a peer.
type transfer struct {
	object   model.ObjectID
	size     uint64
	from, to *peer

	// sent is what the transfer adds to the sender's traffic. It is 0 if the object was on its way to
	// another peer already, because receivers pass it on to each other.
	sent uint64

	began, due time.Time

	// measured is false if the transfer may first have waited for a worker or a slot.
	measured bool

	waiters []*arrival
}

// rate is how many bytes a second go from one peer to another. If that was not measured, it is the lower
// of what the two have shown with others, and else what is usual in the cluster.
func (pl *Placer) rate(from, to *peer) float64 {
	if r := to.rateFrom[from.serial]; r > 0 {
		return r
	}
	out, in := from.rateOf(&from.out), to.rateOf(&to.in)
	if out > 0 && in > 0 {
		return min(out, in)
	}
	return cmp.Or(out, in, pl.usualRate, guessRate)
}

// rateOf is what is known of the rate of one direction, or 0. That of a far peer is one window for each
// round trip until more was measured.
func (p *peer) rateOf(direction *traffic) float64 {
	if r := cmp.Or(direction.rate, p.rate); r > 0 || p.rtt < farAway {
		return r
	}
	return farWindow / p.rtt.Seconds()
}

// sender is the holder from which a peer would get an object soonest.
func (pl *Placer) sender(in *msg.Source, to *peer) *peer {
	var fastest *peer
	for _, id := range in.Holders[:min(len(in.Holders), maxHolders)] {
		if h := pl.peerOrSelf(id); h != nil && (fastest == nil || pl.rate(h, to) > pl.rate(fastest, to)) {
			fastest = h
		}
	}
	return cmp.Or(fastest, &pl.self)
}

// transferTime estimates how long it takes until a peer has all of a task's inputs. They queue behind the
// transfers that are under way at either end.
func (pl *Placer) transferTime(in inputs, to *peer) time.Duration {
	var sending, before, underWay time.Duration
	for i := range in {
		if slices.Contains(in[i].Holders, to.id) {
			continue
		}
		if tr := pl.transferOf(in[i].Object, to); tr != nil {
			// One that is late is expected to take as long again.
			underWay = max(underWay, tr.due.Sub(pl.step.Now).Abs()+guessRequest)
			continue
		}
		from := pl.sender(&in[i], to)
		rate := pl.rate(from, to)
		sending += took(float64(in[i].Size), rate)
		queue := took(float64(max(from.out.queued, to.in.queued)), rate)
		before = max(before, queue+max(from.rtt, to.rtt, guessRequest))
	}
	return max(before+sending, underWay)
}

// took is how long so many bytes take at a rate in bytes a second.
func took(bytes, rate float64) time.Duration {
	const longest = 1e6 // seconds; sums of estimates must not overflow, whatever size a peer reports
	return time.Duration(min(bytes/rate, longest) * float64(time.Second))
}

// transferOf is the transfer of an object to a peer, or nil.
func (pl *Placer) transferOf(id model.ObjectID, to *peer) *transfer {
	for _, tr := range pl.transfers[id] {
		if tr.to == to {
			return tr
		}
	}
	return nil
}

// beginTransfers notes that a peer fetches the inputs that it lacks. waiter, which may be nil, is told of
// their arrival.
func (pl *Placer) beginTransfers(in inputs, to *peer, measured bool, waiter *arrival) {
	takes := pl.transferTime(in, to)
	var begun []*transfer
	for i := range in {
		if slices.Contains(in[i].Holders, to.id) {
			continue
		}
		if len(pl.transfers) >= maxTransfers {
			pl.step.Reached[msg.BoundTransfers]++
			continue
		}
		tr := pl.transferOf(in[i].Object, to)
		if tr == nil {
			tr = pl.beginTransfer(&in[i], to)
			tr.due, tr.measured = tr.began.Add(takes), measured
			begun = append(begun, tr)
		}
		if waiter != nil {
			waiter.missing++
			tr.waiters = append(tr.waiters, waiter)
		}
	}
	if len(begun) == 0 {
		return
	}
	// A report may be lost with a link, or withheld.
	isOpen := func(tr *transfer) bool { return pl.transferOf(tr.object, to) == tr }
	anyOpen := func() bool { return slices.ContainsFunc(begun, isOpen) }
	pl.step.AfterIf(transferLost+prefetchPatience*takes, anyOpen, func() {
		for _, tr := range begun {
			if isOpen(tr) {
				pl.endTransfer(tr)
			}
		}
	})
}

func (pl *Placer) beginTransfer(in *msg.Source, to *peer) *transfer {
	from := pl.sender(in, to)
	tr := &transfer{object: in.Object, size: in.Size, from: from, to: to, began: pl.step.Now}
	if len(pl.transfers[in.Object]) == 0 {
		tr.sent = in.Size
	}
	from.out.add(tr.began, tr.sent)
	to.in.add(tr.began, tr.size)
	pl.transfers[in.Object] = append(pl.transfers[in.Object], tr)
	return tr
}

func (pl *Placer) endTransfer(tr *transfer) {
	pl.transfers[tr.object] = slices.DeleteFunc(pl.transfers[tr.object], func(o *transfer) bool { return o == tr })
	if len(pl.transfers[tr.object]) == 0 {
		delete(pl.transfers, tr.object)
	}
	tr.from.out.queued -= tr.sent
	tr.to.in.queued -= tr.size
	for _, a := range tr.waiters {
		a.missing--
		if a.missing == 0 {
			a.end()
		}
	}
}

// abandonTransfers forgets the transfers for an attempt that has ended without a result. They may have failed,
// and the next attempt must not wait for them.
func (cl *Class) abandonTransfers(t *ready.Ticket, at *peer) {
	if !t.Reads || len(cl.pl.transfers) == 0 {
		return
	}
	for _, in := range cl.owner.Inputs(t, nil) {
		if tr := cl.pl.transferOf(in.Object, at); tr != nil {
			cl.pl.endTransfer(tr)
		}
	}
}

// forgetTransfers ends those that will never be reported, because their job or their receiver has gone.
func (pl *Placer) forgetTransfers(isOver func(*transfer) bool) {
	byObject := func(a, b model.ObjectID) int { return slices.Compare(a[:], b[:]) }
	for _, id := range slices.SortedFunc(maps.Keys(pl.transfers), byObject) {
		for _, tr := range slices.Clone(pl.transfers[id]) {
			if isOver(tr) {
				pl.endTransfer(tr)
			}
		}
	}
}

// Transfers counts the objects that are known to be on their way to some peer.
func (pl *Placer) Transfers() int { return len(pl.transfers) }

// Dropped says that a peer, which may be this one, does not have an object and is not fetching it.
func (pl *Placer) Dropped(peer string, id model.ObjectID) {
	tr := pl.transferOf(id, pl.peerOrSelf(peer))
	if tr == nil {
		return
	}
	// On a slow link the task may run at the holder, and the object be freed, before any transfer ends. The
	// rate is then below what would have ended it in time, and is taken to be half of that. Transfers that were
	// dropped before this one have shared the link too.
	most := measuredRate(max(tr.from.out.begun, tr.to.in.begun), pl.step.Now.Sub(tr.began))
	if tr.measured && most > 0 && most < pl.rate(tr.from, tr.to) {
		pl.setRate(tr.to, tr.from, most/2)
		pl.usualRate = cmp.Or(pl.usualRate, most/2)
	}
	pl.endTransfer(tr)
}

func (pl *Placer) setRate(p, sender *peer, rate float64) {
	if len(p.rateFrom) >= maxRates {
		pl.step.Reached[msg.BoundLinkRates]++
		clear(p.rateFrom)
	}
	if p.rateFrom == nil {
		p.rateFrom = map[uint64]float64{}
	}
	p.rateFrom[sender.serial] = rate
}

// Copied says that a peer, which may be this one, has got an object.
func (pl *Placer) Copied(peer string, id model.ObjectID) {
	tr := pl.transferOf(id, pl.peerOrSelf(peer))
	if tr == nil {
		return
	}
	pl.endTransfer(tr)
	from, to := tr.from, tr.to
	from.out.done += tr.sent
	to.in.done += tr.size

	// Transfers share a link, so all that has passed the busier end meanwhile counts.
	now := pl.step.Now
	rate := max(measuredRate(tr.size, now.Sub(tr.began)), from.out.throughput(now), to.in.throughput(now))
	if !tr.measured || rate == 0 {
		return
	}
	learn := func(known float64) float64 {
		if now.Sub(tr.began) >= conclusiveAfter {
			return learnRate(cmp.Or(known, rate), rate)
		}
		// A link that counts as slow is avoided, and so never measured again. One short delay must not have that
		// effect, so it at most halves the known rate, or the usual one.
		known = cmp.Or(known, max(rate, cmp.Or(pl.usualRate, guessRate)))
		return max(learnRate(known, rate), known/2)
	}
	pl.setRate(to, from, learn(to.rateFrom[from.serial]))
	from.out.rate, to.in.rate, pl.usualRate = learn(from.out.rate), learn(to.in.rate), learn(pl.usualRate)
}

// learnRate follows a higher rate faster than a lower one, which other traffic may have caused.
func learnRate(known, measured float64) float64 {
	if measured > known {
		return (known + measured) / 2
	}
	return 4 / (3/known + 1/measured)
}
