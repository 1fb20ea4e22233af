package mesh

import (
	"context"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/model"
)

// maxProvided bounds the objects that this peer announces in the DHT.
const maxProvided = 32_768

// provideAfter is how long an object exists before it is announced, where links are idle. An announcement dials a dozen
// peers there, and most objects are freed sooner. The owner knows the holders anyway.
const provideAfter = 30 * time.Second

// provideSoon is that time in a smaller cluster, where an announcement still costs as much as sending a MiB.
const provideSoon = 3 * time.Second

// provided holds the objects announced in the DHT. It is safe for concurrent use.
type provided struct {
	mu sync.Mutex
	// names has the CID under which each object is announced.
	names map[model.ObjectID]cid.Cid
}

// add records an object. It reports false if the object is there already, or maxProvided are.
func (p *provided) add(id model.ObjectID, c cid.Cid) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, known := p.names[id]; known || len(p.names) >= maxProvided {
		return false
	}
	p.names[id] = c
	return true
}

// drop forgets an object. It returns its CID if others were told of it.
func (p *provided) drop(id model.ObjectID) (cid.Cid, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, ok := p.names[id]
	delete(p.names, id)
	return c, ok
}

// dropJob forgets the objects of a job.
func (p *provided) dropJob(job model.JobID) []cid.Cid {
	p.mu.Lock()
	defer p.mu.Unlock()
	var gone []cid.Cid
	for id, c := range p.names {
		if id.Job() == job {
			delete(p.names, id)
			gone = append(gone, c)
		}
	}
	return gone
}

// Provide announces in the DHT that an object is here. It does not wait.
func (m *Mesh) Provide(id model.ObjectID, c cid.Cid) {
	if m == nil || !c.Defined() || !m.provided.add(id, c) {
		return
	}
	delay := provideSoon
	if m.IsLarge() {
		delay = provideAfter
	}
	if err := m.DHT.ProvideAfter(c, delay); err != nil {
		m.provided.drop(id)
		m.log.Debug("announce an object", "object", id, "err", err)
	}
}

// AnnouncesCopy decides whether this peer announces what it has fetched. In a large cluster only a few dozen do, or a
// program or a broadcast would make all peers dial the few that keep its record.
func (m *Mesh) AnnouncesCopy() bool { return m.roster.hasTurn() }

// Withdraw stops announcing an object.
func (m *Mesh) Withdraw(id model.ObjectID) {
	if m == nil {
		return
	}
	if c, ok := m.provided.drop(id); ok {
		m.DHT.Withdraw(c)
	}
}

// WithdrawJob stops announcing all objects of a job.
func (m *Mesh) WithdrawJob(job model.JobID) {
	if m == nil {
		return
	}
	for _, c := range m.provided.dropJob(job) {
		m.DHT.Withdraw(c)
	}
}

// maxProviders is how many holders of one object are looked for.
const maxProviders = 8

// Providers asks the DHT for linked peers that hold some content.
func (m *Mesh) Providers(ctx context.Context, c cid.Cid) []string {
	ids, err := m.DHT.Providers(ctx, c, maxProviders)
	if err != nil {
		m.log.Debug("look for holders", "cid", c, "err", err)
	}
	var out []string
	for _, id := range ids {
		if s := id.String(); s != m.id {
			out = append(out, s)
		}
	}
	return m.Alive(out)
}
