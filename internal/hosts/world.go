package hosts

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/internal/simdisk"
)

// port is where every peer listens, on an address of its own.
const port = 8000

// Config says what the world is like.
type Config struct {
	Link Link  // between peers without a link of their own; zero: no latency
	Seed int64 // of identities, jitter and loss
	// Secure makes the hosts of Add use TLS. Otherwise they connect without security, which is
	// several times cheaper.
	Secure bool
}

// World is some peers and the wire between them. Its methods are safe for
// concurrent use within Run.
type World struct {
	// T is the test inside the synctest bubble. Use its Context, Fatal and Cleanup, not those of
	// the outer test.
	T *testing.T

	cfg Config

	// dials counts the attempts to connect.
	dials atomic.Int64

	// mu guards the fields below, and the changing state of all peers, listeners and connections.
	mu sync.Mutex

	rand   *rand.Rand
	peers  []*Peer
	names  map[string]*Peer
	byAddr map[string]*Peer // by multiaddr

	// links has the directions that SetLink has changed. The others use cfg.Link.
	links map[pair]Link

	// busy has the time until which earlier writes use up each direction's bandwidth.
	busy map[pair]time.Time

	// bytes counts what has been sent in each direction.
	bytes map[pair]int64

	// rejects says that the present partition refuses connections.
	rejects bool

	// ends is the set of connection ends that are not closed.
	ends map[*end]bool
}

// state is how a peer's machine answers.
type state int

const (
	up      state = iota
	killed        // the process is gone, and the machine refuses connections
	crashed       // nothing answers
)

// Peer is one machine with one libp2p host.
type Peer struct {
	Name string
	Key  crypto.PrivKey
	ID   peer.ID
	// Disk is the machine's, for a whole peer that runs there.
	Disk simdisk.Disk
	Host host.Host // made by Add or Restart; nil if the code under test builds it

	incarnation int // rises each time the peer is stopped

	w     *World
	ip    net.IP
	addr  ma.Multiaddr
	state state

	// group is the peer's side of a partition. Only peers with equal numbers reach each other.
	group int

	// router names the router that the peer is behind, or is "".
	router string

	// cut has the peers to which its link is cut.
	cut map[*Peer]bool

	// port rises with each connection that the peer opens, and determines its local port.
	port int

	// listener is the latest listener of the current incarnation, or nil.
	listener *listener

	// stop holds the functions given to OnStop that have not run yet.
	stop []func()

	connections int // that it has made or accepted

	// ids counts the calls of NewID, over all incarnations.
	ids atomic.Int64
}

// Run runs f in a world of its own, in virtual time. All hosts are closed after
// it, and goroutines that are left a minute later fail the test.
func Run(t *testing.T, cfg Config, f func(w *World)) {
	t.Helper()
	if raceEnabled { // the race detector fails with several threads in a bubble: golang/go #78156
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	synctest.Test(t, func(t *testing.T) {
		w := &World{
			T: t, cfg: cfg, rand: rand.New(rand.NewPCG(uint64(cfg.Seed), 1)),
			names: map[string]*Peer{}, byAddr: map[string]*Peer{}, links: map[pair]Link{},
			busy: map[pair]time.Time{}, bytes: map[pair]int64{}, ends: map[*end]bool{},
		}
		defer func() {
			for _, p := range w.all() {
				p.close()
			}
			time.Sleep(time.Minute) // in virtual time; lets goroutines wind down
		}()
		f(w)
	})
}

func (w *World) all() []*Peer {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]*Peer(nil), w.peers...)
}

// peer finds a peer by name; w.mu is held.
func (w *World) peer(name string) *Peer {
	p := w.names[name]
	if p == nil {
		panic(fmt.Sprintf("hosts: no peer has the name %q", name))
	}
	return p
}

// Peer finds or creates a peer. A new one has a key and an address, but no host.
func (w *World) Peer(name string) *Peer {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.names[name]; p != nil {
		return p
	}
	n := len(w.peers) + 1
	seed := sha256.Sum256(fmt.Appendf(nil, "%d %s", w.cfg.Seed, name))
	key, _, err := crypto.GenerateEd25519Key(rand.NewChaCha8(seed))
	if err != nil {
		panic(err) // ChaCha8 reads never fail
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		panic(err) // nor does hashing a key
	}
	ip := net.IPv4(1, 1, byte(n>>8), byte(n)) // public, so that nothing treats it as special
	p := &Peer{Name: name, Key: key, ID: id, w: w, ip: ip, addr: ma.StringCast(fmt.Sprintf("/ip4/%s/tcp/%d", ip, port))}
	w.peers = append(w.peers, p)
	w.names[name] = p
	w.byAddr[string(p.addr.Bytes())] = p
	return p
}

// NewID returns the machine's next ID. The world's seed decides the sequence, whatever other machines do.
func (p *Peer) NewID() [8]byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", p.ID, p.ids.Add(1)))
	return [8]byte(sum[:])
}

// Info is where others find the peer.
func (p *Peer) Info() peer.AddrInfo { return peer.AddrInfo{ID: p.ID, Addrs: []ma.Multiaddr{p.addr}} }

// Addr is the peer's listen address.
func (p *Peer) Addr() ma.Multiaddr { return p.addr }

// Transport is the wire as a transport of this peer, for hosts that are built by
// the code under test. Each incarnation of a peer has its own.
func (p *Peer) Transport() libp2p.Option {
	p.w.mu.Lock()
	incarnation := p.incarnation
	p.w.mu.Unlock()
	return libp2p.Transport(func(u transport.Upgrader, rcmgr network.ResourceManager) (*wire, error) {
		return &wire{w: p.w, p: p, incarnation: incarnation, upgrader: u, rcmgr: rcmgr}, nil
	})
}

// Add makes a peer with a host. opts are applied last, and must not change the identity, address or
// transport.
func (w *World) Add(name string, opts ...libp2p.Option) *Peer {
	w.T.Helper()
	p := w.Peer(name)
	p.open(opts)
	return p
}

// open builds the peer's host on the simulated wire, and has it closed when the peer stops.
func (p *Peer) open(opts []libp2p.Option) {
	p.w.T.Helper()
	all := []libp2p.Option{
		libp2p.Identity(p.Key), libp2p.ListenAddrs(p.addr), p.Transport(),
		libp2p.ResourceManager(&network.NullResourceManager{}), libp2p.DisableMetrics(), libp2p.DisableRelay(),
		libp2p.ForceReachabilityPublic(), libp2p.DisableIdentifyAddressDiscovery(), libp2p.Ping(false),
		libp2p.SwarmOpts(swarm.WithDialTimeout(2*time.Second), swarm.WithDialTimeoutLocal(time.Second)),
	}
	if !p.w.cfg.Secure {
		all = append(all, libp2p.NoSecurity)
	}
	h, err := libp2p.New(append(all, opts...)...)
	if err != nil {
		p.w.T.Fatalf("open host of %s: %v", p.Name, err)
	}
	p.Host = h
	p.OnStop(func() { _ = h.Close() })
}

// OnStop registers f to be called when the peer stops or the world ends. Calls are made in reverse
// order.
func (p *Peer) OnStop(f func()) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.stop = append(p.stop, f)
}

// close runs the functions given to OnStop, the latest first and without the world's mutex.
func (p *Peer) close() {
	for {
		p.w.mu.Lock()
		n := len(p.stop)
		if n == 0 {
			p.w.mu.Unlock()
			return
		}
		f := p.stop[n-1]
		p.stop = p.stop[:n-1]
		p.w.mu.Unlock()
		f()
	}
}

// Crash takes a peer's machine away without a word: its connections stay half
// open at the others, and nobody answers at its address. It returns when what
// was running there has ended.
func (w *World) Crash(name string) { w.end(name, crashed) }

// CutPower is Crash, and the machine's Disk loses all or a part of what was not synced.
func (w *World) CutPower(name string) {
	w.mu.Lock()
	p := w.peer(name)
	share := max(0, 2*w.rand.Float64()-1)
	w.mu.Unlock()
	if err := p.Disk.CutPower(share, func() { w.Crash(name) }); err != nil {
		w.T.Errorf("cut the power of %s: %v", name, err)
	}
}

// Kill ends a peer's process: its connections are closed by its machine, which
// refuses new ones.
func (w *World) Kill(name string) { w.end(name, killed) }

// end stops a peer and leaves its machine in the state how, which is killed or crashed.
func (w *World) end(name string, how state) {
	w.mu.Lock()
	p := w.peer(name)
	p.state = how
	if how == killed {
		for e := range w.ends {
			if e.peer == p {
				e.close()
			}
		}
	}
	p.incarnation++
	p.listener = nil // the host closes it
	w.mu.Unlock()
	p.close()
}

// Restart gives a stopped peer a new host, as Add does, with its old key and address. Old
// connections to it are reset at their next write.
func (w *World) Restart(name string, opts ...libp2p.Option) *Peer {
	w.T.Helper()
	p := w.Revive(name)
	p.open(opts)
	return p
}

// Revive is Restart for peers whose host the code under test builds.
func (w *World) Revive(name string) *Peer {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.peer(name)
	p.state = up
	return p
}

// Sent is how many bytes have been sent from one peer to another.
func (w *World) Sent(from, to string) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.bytes[pair{w.peer(from), w.peer(to)}]
}

// Connections is how many connections a machine has made or accepted. Each costs it a handshake.
func (w *World) Connections(name string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.peer(name).connections
}

// Dials is how often all machines together have tried to connect, with or without success.
func (w *World) Dials() int { return int(w.dials.Load()) }

// SentInAll is how many bytes have been sent between all peers.
func (w *World) SentInAll() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	var sum int64
	for _, n := range w.bytes {
		sum += n
	}
	return sum
}

// Eventually polls ok in virtual time and returns how long it took to become true. It fails the
// test after within.
func (w *World) Eventually(what string, within time.Duration, ok func() bool) time.Duration {
	w.T.Helper()
	start, step := time.Now(), time.Millisecond
	for !ok() {
		if time.Since(start) > within {
			w.T.Fatalf("after %s not yet so: %s", within, what)
		}
		time.Sleep(step)
		step = min(step*5/4, 50*time.Millisecond)
	}
	return time.Since(start)
}
