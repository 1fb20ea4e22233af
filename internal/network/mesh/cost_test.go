package mesh

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/gossip"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/host"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/objects"
)

// deafHandler takes the mesh's news, and has an empty table.
type deafHandler struct{ Handler }

func (deafHandler) LinkMeasured(string, time.Duration)      {}
func (deafHandler) LinkUp(string, member.Role, *msg.PeerUp) {}
func (deafHandler) PeerChanged(*msg.PeerUp)                 {}
func (deafHandler) PeerDead(*msg.PeerDead)                  {}
func (deafHandler) Presence(string) msg.Presence            { return msg.Presence{} }
func (deafHandler) Needs(string) bool                       { return false }
func (deafHandler) Unmet() []msg.Presence                   { return nil }

// crowd is a mesh that knows many peers from gossip. It does not run, so it dials none of them.
type crowd struct {
	*dialer
	t testing.TB
}

func newCrowd(t testing.TB, peers int) crowd {
	dir := t.TempDir()
	key, id := newIdentity(t)
	membership, err := member.Open(t.Context(), member.OpenConfig{Key: key, Dir: dir, LoopbackDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	known, _ := OpenKnown(filepath.Join(dir, KnownFile), time.Now())
	m, err := New(t.Context(), Config{
		Dir: dir, Host: host.Config{Key: key}, KeepPort: true, Membership: membership, Known: known,
		Advert: gossip.Advert{Peer: id}, FullMesh: DefaultFullMesh, Store: &objects.Store{}, Programs: dir,
		Handler: deafHandler{}, Registerer: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	t.Cleanup(func() { m.DHT.Close() })
	close(m.roster.ended) // Nobody reads the events for the gossip core.
	c := crowd{&dialer{m: m, kept: map[string]*target{}}, t}
	for range peers {
		m.roster.news(c.newcomer())
	}
	c.reconcile(time.Now())
	c.reconcile(time.Now())
	if linked := len(m.Linked()); linked != peers {
		t.Fatalf("%d of %d peers have a link", linked, peers)
	}
	return c
}

func newIdentity(t testing.TB) (crypto.PrivKey, string) {
	key, _, err := crypto.GenerateEd25519Key(nil)
	if err != nil {
		t.Fatal(err)
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return key, id.String()
}

func (c crowd) newcomer() *gossip.Advert {
	_, id := newIdentity(c.t)
	return &gossip.Advert{
		Peer: id, Incarnation: 1, AllowsIdle: true, Wire: wireVersions,
		Addrs: []string{"/ip4/127.0.0.1/tcp/1/p2p/" + id},
	}
}

// idle does what the timers of a round of the search do.
func (c crowd) idle() {
	now := time.Now()
	c.m.tidy(now)
	c.m.alone()
	c.m.askWhoLeft(c.t.Context())
	c.m.Absent()
	c.reconcile(now)
}

// hear takes an advert, and does all that follows from it.
func (c crowd) hear(a *gossip.Advert) {
	c.m.roster.news(a)
	c.reconcile(time.Now())
	c.reconcile(time.Now())
}

// connectOne lets a link have a connection, as those to neighbours do.
func (c crowd) connectOne() {
	for id := range c.m.roster.neighbours {
		c.m.roster.linked[id].isIdle = false
		c.m.roster.reindex(id)
		return
	}
}

// bytesOf returns the bytes that a call of f allocates, on average.
func bytesOf(f func()) uint64 {
	const calls = 200
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range calls {
		f()
	}
	runtime.ReadMemStats(&after)
	return (after.TotalAlloc - before.TotalAlloc) / calls
}

// Work is counted in allocated bytes, which do not depend on the machine's load. A mere list of all peers would take
// 16 bytes for each.
func TestTimersAndJoinsDoNotListAllPeers(t *testing.T) {
	const peers, most = 10_000, 10_000 * 16 / 4
	c := newCrowd(t, peers)
	c.connectOne()
	if got := bytesOf(c.idle); got > most {
		t.Errorf("an idle round among %d peers takes %d bytes, want at most %d", peers, got, most)
	}
	if got := bytesOf(func() { c.hear(c.newcomer()) }); got > most {
		t.Errorf("a join among %d peers takes %d bytes, want at most %d", peers, got, most)
	}
	if len(c.kept) > 2*maxRings {
		t.Errorf("%d peers are dialled", len(c.kept))
	}
	for id := range c.m.roster.neighbours {
		if c.kept[id] == nil {
			t.Errorf("the neighbour %s is not dialled", id)
		}
	}
}

// BenchmarkCrowd is what a round of the timers and a changed advert cost a peer, by how many others it knows.
func BenchmarkCrowd(b *testing.B) {
	for _, peers := range []int{100, 10_000} {
		c := newCrowd(b, peers)
		c.connectOne()
		b.Run(fmt.Sprint("idle/peers=", peers), func(b *testing.B) {
			for b.Loop() {
				c.idle()
			}
		})
		b.Run(fmt.Sprint("advert/peers=", peers), func(b *testing.B) {
			a := c.newcomer()
			for b.Loop() {
				c.hear(a)
			}
		})
	}
}
