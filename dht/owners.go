package dht

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	kad "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/backoff"
)

// owners keeps alive the records of ownership that this peer has put: peers
// drop records with age, and do not pass them on when one of them dies.
type owners struct {
	d    *DHT
	wake chan struct{}

	mu     sync.Mutex
	closed bool
	// kept has the records that this peer republishes, by job.
	kept map[raygo.JobID]*kept
	// refreshedAt is when refreshSoon last brought all records forward.
	refreshedAt time.Time
	// grownAt is when the routing table last grew while it had fewer peers than keep a record.
	grownAt time.Time
}

// refreshEvery limits how often new peers trigger a refresh of all records.
const refreshEvery = 30 * time.Second

// kept is one record that is put again and again.
type kept struct {
	record OwnerRecord
	// value is the encoded record.
	value []byte
	// due is when the record is put next.
	due time.Time
	// fails counts the puts in a row that have failed.
	fails int
}

func newOwners(d *DHT) *owners {
	return &owners{d: d, wake: make(chan struct{}, 1), kept: map[raygo.JobID]*kept{}}
}

// PutOwner publishes who owns a job and keeps the record alive until DropOwner or until a better
// one turns up. A record without a signature gets this peer as its owner and is signed with the
// host's key. If it cannot be published within ctx or LookupTimeout, PutOwner returns nil and
// retries later. Errors: ErrInvalid, ErrStale, ErrFull, ErrClosed.
func (d *DHT) PutOwner(ctx context.Context, r OwnerRecord) error {
	o := d.owners
	k, err := o.admit(r)
	if err != nil {
		return fmt.Errorf("put owner of job %s: %w", r.Job, err)
	}
	ctx, cancel := context.WithTimeout(ctx, d.cfg.LookupTimeout)
	defer cancel()
	defer context.AfterFunc(d.ctx, cancel)()
	if err := o.put(ctx, k); errors.Is(err, ErrStale) {
		return fmt.Errorf("put owner of job %s: %w", r.Job, err)
	}
	return nil
}

// admit signs and checks a record and puts it into the table.
func (o *owners) admit(r OwnerRecord) (*kept, error) {
	c := o.d.cfg
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return nil, ErrClosed
	}
	old, ok := o.kept[r.Job]
	if !ok && len(o.kept) >= c.MaxOwners {
		o.d.metrics.full.WithLabelValues("owners").Inc()
		return nil, fmt.Errorf("%d records: %w", len(o.kept), ErrFull)
	}
	if len(r.Followers) > maxFollowers || r.Epoch >= maxEpoch {
		return nil, fmt.Errorf("%w: a field is out of bounds", ErrInvalid)
	}
	if len(r.Sig) == 0 {
		if ok && old.record.Epoch == r.Epoch && old.record.Peer == o.d.self {
			if slices.Equal(old.record.Followers, r.Followers) {
				return old, nil
			}
			r.Seq = max(r.Seq, old.record.Seq+1)
		}
		key := c.Host.Peerstore().PrivKey(o.d.self)
		if key == nil {
			return nil, fmt.Errorf("%w: the host has no key to sign with", ErrInvalid)
		}
		if err := r.Sign(c.Cluster, key); err != nil {
			return nil, err
		}
	}
	if ok && old.record.Beats(r) {
		return nil, ErrStale
	}
	value, err := r.Marshal()
	if err != nil {
		return nil, err
	}
	if err := (validator{c.Cluster, c.Member}).Validate(ownerKey(r.Job), value); err != nil {
		return nil, err
	}
	k := &kept{record: r, value: value, due: time.Now().Add(c.LookupTimeout)}
	o.kept[r.Job] = k
	poke(o.wake)
	return k, nil
}

// put publishes one record once.
func (o *owners) put(ctx context.Context, k *kept) error {
	err := o.d.kad.PutValue(ctx, ownerKey(k.record.Job), k.value)
	if err != nil {
		// The cause may be a better record in this peer's own store.
		if r, ok := o.best(ctx, k.record.Job, kad.Quorum(1)); ok && r.Beats(k.record) {
			return o.lost(k, r)
		}
	} else if o.d.kad.RoutingTable().Size() == 0 {
		err = errors.New("nobody to tell")
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.kept[k.record.Job] != k:
	case err == nil:
		o.d.metrics.owners.WithLabelValues("placed").Inc()
		k.fails, k.due = 0, time.Now().Add(again(time.Since(o.grownAt), o.d.cfg.OwnerAge/3))
	default:
		o.d.metrics.owners.WithLabelValues("later").Inc()
		k.due = time.Now().Add(backoff.After(k.fails, retryFirst, retryLast))
		k.fails++
	}
	return err
}

// again republishes a record. It first looks for a better one, because peers drop a stale record
// silently.
func (o *owners) again(ctx context.Context, k *kept) error {
	if r, ok := o.best(ctx, k.record.Job, kad.Quorum(0)); ok && r.Beats(k.record) {
		return o.lost(k, r)
	}
	return o.put(ctx, k)
}

// lost stops republishing k, which better beats, and tells Config.Superseded. It returns ErrStale.
func (o *owners) lost(k *kept, better OwnerRecord) error {
	o.mu.Lock()
	current := o.kept[k.record.Job] == k
	if current {
		delete(o.kept, k.record.Job)
	}
	o.mu.Unlock()
	if current {
		o.d.metrics.owners.WithLabelValues("stale").Inc()
		o.d.cfg.Superseded(better)
	}
	return ErrStale
}

// best returns the best record found within LookupTimeout.
func (o *owners) best(ctx context.Context, job raygo.JobID, quorum routing.Option) (OwnerRecord, bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), o.d.cfg.LookupTimeout)
	defer cancel()
	defer context.AfterFunc(o.d.ctx, cancel)()
	value, _ := o.d.kad.GetValue(ctx, ownerKey(job), quorum) // what was found before ctx ended counts
	if value == nil {
		return OwnerRecord{}, false
	}
	r, err := ParseOwner(value)
	return r, err == nil
}

// refreshSoon refreshes all records soon, because new peers have appeared. After a partition they may have
// better records, and in a small cluster they change where records belong.
func (o *owners) refreshSoon(small bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	if small {
		o.grownAt = now
	} else if now.Sub(o.refreshedAt) < refreshEvery {
		return
	}
	o.refreshedAt = now
	for _, k := range o.kept {
		if t := now.Add(jitter(soon)); t.Before(k.due) {
			k.due = t
		}
	}
	poke(o.wake)
}

// Owner looks up who owns a job; it takes no longer than LookupTimeout. The
// record's signature has been checked. ErrNotFound: nobody asked has one.
func (d *DHT) Owner(ctx context.Context, job raygo.JobID) (OwnerRecord, error) {
	if d.ctx.Err() != nil {
		return OwnerRecord{}, ErrClosed
	}
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, d.cfg.LookupTimeout)
	defer cancel()
	defer context.AfterFunc(d.ctx, cancel)()
	// Records are signed and ordered by epoch, so the first two answers are usually enough.
	r, err := d.owner(ctx, job, kad.Quorum(1))
	if err == nil && r.Peer != d.self && !d.cfg.Alive(r.Peer) {
		// A dead owner may have a successor that those two do not know of.
		if all, err := d.owner(ctx, job, kad.Quorum(0)); err == nil && all.Beats(r) {
			r = all
		}
	}
	outcome := "found"
	switch {
	case errors.Is(err, ErrNotFound):
		outcome = "none"
	case err != nil:
		outcome = "late"
	}
	d.metrics.lookups.WithLabelValues("owner", outcome).Inc()
	d.metrics.seconds.WithLabelValues("owner").Observe(time.Since(start).Seconds())
	if err != nil {
		return OwnerRecord{}, fmt.Errorf("find owner of job %s: %w", job, err)
	}
	return r, nil
}

// owner looks a job's record up once. quorum says after how many answers kad-dht may stop; 0 waits
// for all.
func (d *DHT) owner(ctx context.Context, job raygo.JobID, quorum routing.Option) (OwnerRecord, error) {
	value, _ := d.kad.GetValue(ctx, ownerKey(job), quorum)
	switch {
	case value != nil: // perhaps not all were asked in time
		return ParseOwner(value)
	case ctx.Err() != nil:
		return OwnerRecord{}, ctx.Err()
	default: // kad-dht calls it not found, or no peer in the table
		return OwnerRecord{}, ErrNotFound
	}
}

// DropOwner stops keeping a job's record alive: the job has ended, or is
// another's.
func (d *DHT) DropOwner(job raygo.JobID) {
	d.owners.mu.Lock()
	defer d.owners.mu.Unlock()
	delete(d.owners.kept, job)
}

func (o *owners) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.closed = true
}

func (o *owners) len() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.kept)
}

// run republishes due records one at a time. There is no hurry: PutOwner makes the first attempt
// itself.
func (o *owners) run(ctx context.Context) {
	for {
		k, wait := o.next(time.Now())
		if k == nil {
			if sleep(ctx, wait, o.wake, nil) == stopped {
				return
			}
			continue
		}
		one, cancel := context.WithTimeout(ctx, placeTimeout)
		if err := o.again(one, k); err != nil {
			o.d.cfg.Logger.Debug("record of ownership not put", "job", k.record.Job, "err", err)
		}
		cancel()
		if ctx.Err() != nil {
			return
		}
	}
}

// next returns the most overdue record, or nil and the time until one is due.
func (o *owners) next(now time.Time) (*kept, time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var first *kept
	for _, k := range o.kept {
		if first == nil || k.due.Before(first.due) {
			first = k
		}
	}
	if first == nil {
		return nil, o.d.cfg.OwnerAge
	}
	if wait := first.due.Sub(now); wait > 0 {
		return nil, wait
	}
	return first, 0
}
