package mesh

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/swarm"
	"github.com/raygo/raygo/internal/network/wire"
)

// The peers of a site agree on who imports an object from another site. Each asks the same one of them, chosen by
// rendezvous hashing, and that names the first who has asked. Peers that see their site differently only import the
// object more than once.

const (
	// importsFor is how long an importer is remembered at least, unless maxImports others follow sooner.
	importsFor = time.Minute
	maxImports = 4096
)

// imports has the importers of the objects for which this peer is asked, in two generations.
type imports struct {
	mu       sync.Mutex
	now, old map[uint64]string
	turned   time.Time
}

// claim returns the importer of an object, which is the caller unless there is one that counts.
func (t *imports) claim(object uint64, caller string, counts func(peer string) bool) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.turned) > importsFor || len(t.now) >= maxImports {
		t.now, t.old, t.turned = map[uint64]string{}, t.now, time.Now()
	}
	if first := cmp.Or(t.now[object], t.old[object]); first != "" && counts(first) {
		return first
	}
	t.now[object] = caller
	return caller
}

func (m *Mesh) claimImport(object uint64, caller string) string {
	return m.imports.claim(object, caller, func(p string) bool { return p == m.id || m.IsLinked(p) })
}

// answerImport answers a wire.OpImport.
func (m *Mesh) answerImport(q *Question) ([]byte, error) {
	var ask wire.ImportAsk
	var answer wire.ImportAnswer
	err := wire.Decoded(q.Body, &ask)
	if err == nil && m.roster.isWorker(q.From) {
		answer.Peer = m.claimImport(ask.Object, q.From)
	}
	return wire.Encoded(&answer), err
}

// siteView implements swarm.Sites.
type siteView Mesh

// IsFar implements swarm.Sites.
func (v *siteView) IsFar(peer string) bool { return v.Links.RoundTrip(peer) >= msg.SiteRoundTrip }

// Importer implements swarm.Sites.
func (v *siteView) Importer(ctx context.Context, w *swarm.Want) string {
	m := (*Mesh)(v)
	site := m.nearWorkers()
	isUploadOfLaptop := w.Object.IsZero() && !m.roster.isWorker(w.Maker) // That sends each block once anyway.
	if len(site) == 0 || isUploadOfLaptop {
		return ""
	}
	if w.Holders != nil {
		holders := w.Holders()
		if i := slices.IndexFunc(site, func(p string) bool { return slices.Contains(holders, p) }); i >= 0 {
			return site[i]
		}
	}
	if m.cfg.Client || m.cfg.Advert.Transient {
		return ""
	}
	name := w.Object.String()
	if w.Object.IsZero() {
		name = w.CID.String()
	}
	byScore := func(a, b string) int { return cmp.Compare(hashOf(name+a), hashOf(name+b)) }
	arbiter := slices.MaxFunc(append(site, m.id), byScore)
	var answer wire.ImportAnswer
	if arbiter == m.id {
		answer.Peer = m.claimImport(hashOf(name), m.id)
	} else {
		ctx, cancel := context.WithTimeout(ctx, 2*m.Links.RoundTrip(w.Maker))
		defer cancel()
		// Without an answer, this peer fetches for itself.
		_ = m.Ask(ctx, arbiter, wire.OpImport, &wire.ImportAsk{Object: hashOf(name)}, &answer)
	}
	if answer.Peer == m.id {
		return ""
	}
	return answer.Peer
}

// nearWorkers lists the connected peers at this site that take work and stay, in no order.
func (m *Mesh) nearWorkers() (site []string) {
	for peer, trip := range m.Links.RoundTrips() {
		if trip > 0 && trip < msg.SiteRoundTrip && m.roster.isWorker(peer) {
			site = append(site, peer)
		}
	}
	return site
}

func hashOf(s string) uint64 {
	sum := sha256.Sum256([]byte(s))
	return binary.BigEndian.Uint64(sum[:])
}
