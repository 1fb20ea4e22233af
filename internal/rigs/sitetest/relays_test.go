//go:build slow

package sitetest

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var hiddenPeers = flag.Int("hidden", 8, "the peers behind routers in the test of a large cluster with one relay")

var (
	noise    = raygo.Func1(noiseFn)
	sizeOf   = raygo.Func1(sizeOfFn)
	lengthOf = raygo.Func1(lengthOfFn)
	// noises counts the runs of noise.
	noises atomic.Int64
)

func noiseFn(_ context.Context, size int) ([]byte, error) {
	noises.Add(1)
	b := make([]byte, size)
	_, err := rand.Read(b)
	return b, err
}

func lengthOfFn(_ context.Context, b []byte) (int, error) { return len(b), nil }

func sizeOfFn(ctx context.Context, refs []raygo.Ref[[]byte]) (int, error) {
	b, err := raygo.Get(ctx, refs[0])
	return len(b), err
}

// behindRouters starts the peer "first", the other hubs, and the peers "lab" and "home", each behind its own router.
func (s *site) behindRouters(hubs ...string) {
	s.T.Helper()
	s.Hide("lab", "lab")
	s.Hide("home", "home")
	s.cluster(append(hubs, "lab", "home")...)
}

// via names the relay of one peer's link to another. It returns "direct" or "none" if there is no relay.
func (s *site) via(from, to string) string {
	var row ipc.NodeRow
	s.ask(from, ipc.Query{Op: ipc.QueryResources}, &row)
	for _, l := range row.Links {
		if l.PeerID != s.id(to) || l.Addr == "" {
			continue
		}
		if i := slices.IndexFunc(s.Names(), func(name string) bool { return s.id(name) == l.Via }); i >= 0 {
			return s.Names()[i]
		}
		return "direct"
	}
	return "none"
}

// passes makes a value at one peer, and reads it at another.
func (s *site) passes(ctx context.Context, from, to string, size int) {
	s.T.Helper()
	made := noise.Options(s.onlyAt(from), raygo.MaxRetries(0)).Remote(ctx, size)
	read := sizeOf.Options(s.onlyAt(to), raygo.MaxRetries(0)).Remote(ctx, []raygo.Ref[[]byte]{made})
	if got, err := raygo.Get(ctx, read); got != size || err != nil {
		s.T.Fatalf("%s has got %d of %d bytes from %s: %v", to, got, size, from, err)
	}
}

// countsUntil calls a tally that has counted to n until done holds. It returns the count, and the longest call.
func (s *site) countsUntil(
	ctx context.Context, a raygo.Actor[*tally], n int, done func() bool,
) (_ int, longest time.Duration) {
	s.T.Helper()
	s.Eventually("the calls are done", time.Minute, func() bool {
		began := time.Now()
		n++
		s.counts(ctx, a, n)
		longest = max(longest, time.Since(began))
		return done()
	})
	return n, longest
}

func TestALaptopUsesPeersBehindRouters(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.WAN}, func(s *site) {
		s.behindRouters()
		s.start("laptop", node.Config{Client: true, ClusterKeyFile: s.key, Bootstrap: []string{s.addr("first")}})
		if linked := len(s.running["laptop"].Linked()); linked != 3 {
			t.Errorf("the laptop is ready with links to %d of 3 peers", linked)
		}
		ctx, _ := s.mustSession("laptop")
		s.passes(ctx, "lab", "home", 1<<20)
		_, err := raygo.Get(ctx, noise.Options(s.onlyAt("lab")).Remote(ctx, 1<<20))
		s.check(err)
		if via := s.via("lab", "home"); via != "first" {
			t.Errorf("the link between the routers is %s", via)
		}
	})
}

func TestAnotherRelayTakesOver(t *testing.T) {
	for name, end := range map[string]func(*site, string){"kill": (*site).Kill, "power-off": (*site).Crash} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.WAN}, func(s *site) {
				s.behindRouters("second")
				ctx, _ := s.mustSession("home")
				a := newTally.Options(s.onlyAt("lab")).Remote(ctx)
				s.counts(ctx, a, 1)
				began := time.Now()
				end(s, s.via("home", "lab"))
				s.counts(ctx, a, 2)
				took := time.Since(began)
				t.Logf("the next call has returned after %s", took)
				if took > 15*time.Second {
					t.Error("that is more than 15 s")
				}
			})
		})
	}
}

func TestACutLinkIsRelayedUntilItReturns(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("a", "b")
		ctx, _ := s.mustSession("a")
		a := newTally.Options(s.onlyAt("b")).Remote(ctx)
		s.counts(ctx, a, 1)
		s.Cut("a", "b")
		n, longest := s.countsUntil(ctx, a, 1, func() bool { return s.via("a", "b") == "first" })
		t.Logf("the cut has held up a call for %s", longest)
		time.Sleep(time.Minute)
		s.Heal()
		_, longest = s.countsUntil(ctx, a, n, func() bool { return s.via("a", "b") == "direct" })
		if longest > 150*time.Millisecond {
			t.Errorf("the move to the direct connection has held up a call for %s", longest)
		}
	})
}

func TestWhoRelaysForNobody(t *testing.T) {
	for name, hub := range map[string]node.Config{"transient": {Transient: true}, "turned-off": {NoRelay: true}} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
				hub.ClusterKeyFile = s.key
				s.start("first", hub)
				s.Peer("a")
				s.Peer("b")
				s.Cut("a", "b")
				s.peer("a")
				s.peer("b")
				s.laptop("laptop")
				time.Sleep(time.Minute)
				if via := s.via("a", "b"); via != "none" {
					t.Errorf("the link is %s", via)
				}
			})
		})
	}
}

// callsBesideTransfer has home call an actor in the lab while it fetches a value from there. It returns the transfer's
// share of a rate, and the longest call.
func (s *site) callsBesideTransfer(size int, rate float64) (share float64, longest time.Duration) {
	s.T.Helper()
	ctx, _ := s.mustSession("home")
	a := newTally.Options(s.onlyAt("lab"), raygo.NumCPUs(0)).Remote(ctx)
	s.counts(ctx, a, 1)
	var took atomic.Int64
	go func() {
		began := time.Now()
		if _, err := raygo.Get(ctx, noise.Options(s.onlyAt("lab")).Remote(ctx, size)); err != nil {
			s.T.Error(err)
		}
		took.Store(int64(time.Since(began)))
	}()
	_, longest = s.countsUntil(ctx, a, 1, func() bool { return took.Load() > 0 })
	share = float64(size) / time.Duration(took.Load()).Seconds() / rate
	s.T.Logf("the transfer has %.0f %% of the link's rate; the slowest call took %s", 100*share, longest)
	return share, longest
}

func TestARelayedTransferFillsTheLinkAndLetsCallsPass(t *testing.T) {
	testmode.OnlyLong(t)
	const rate, size = 10 << 20, 40 << 20
	for name, uplink := range map[string]int64{"equal-links": rate, "fast-sender": 10 * rate} {
		t.Run(name, func(t *testing.T) {
			link := hosts.Link{Latency: 10 * time.Millisecond, Bandwidth: rate}
			runSite(t, hosts.Config{Link: link}, func(s *site) {
				s.behindRouters()
				s.SetLink("lab", "first", hosts.Link{Latency: link.Latency, Bandwidth: uplink})
				share, longest := s.callsBesideTransfer(size, rate)
				if share < 0.8 || longest > time.Second {
					t.Error("that is too slow")
				}
			})
		})
	}
}

func TestCallsPassARelayedTransferOnASlowLink(t *testing.T) {
	const megabit = 125_000
	runSite(t, hosts.Config{Link: hosts.Link{Latency: 10 * time.Millisecond}}, func(s *site) {
		s.behindRouters()
		s.SetLink("lab", "first", hosts.Link{Latency: 10 * time.Millisecond, Bandwidth: megabit})
		if _, longest := s.callsBesideTransfer(4<<20, megabit); longest > 2500*time.Millisecond {
			t.Error("that is too slow")
		}
	})
}

// With a plain --announce, a peer has an address at which others get no answer.
func TestASilentAddressDoesNotHideADeath(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster()
		cfg := s.invite("first")
		cfg.Announce = []string{"192.168.0.11"}
		s.start("gate", cfg)
		s.whole()
		s.Kill("gate")
		time.Sleep(6 * time.Second) // The dial of that address takes five.
		var nodes ipc.Rows[ipc.NodeRow]
		s.ask("first", ipc.Query{Op: ipc.QueryNodes}, &nodes)
		if !slices.ContainsFunc(nodes.Rows, func(r ipc.NodeRow) bool { return r.State == "DEAD" }) {
			t.Errorf("no peer is dead: %+v", nodes.Rows)
		}
	})
}

func TestALargeClusterWithOneRelay(t *testing.T) {
	testmode.OnlyLong(t)
	for name, routers := range map[string]int{"a-router-each": *hiddenPeers, "two-routers": 2} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
				s.start("p0", s.large())
				for i := range *hiddenPeers {
					name := fmt.Sprint("hidden", i)
					s.Hide(fmt.Sprint("router", i%routers), name)
					s.start(name, s.large())
				}
				s.allMeet()
				s.restBut(*hiddenPeers + 3) // to the relay, and between the voters
				s.startClient("laptop")
				ctx, _ := s.mustSession("laptop")
				for i := range *hiddenPeers {
					s.passes(ctx, fmt.Sprint("hidden", i), fmt.Sprint("hidden", (i+3)%*hiddenPeers), 200<<10)
				}
			})
		})
	}
}

func TestALargeClusterReachesOneHiddenPeer(t *testing.T) {
	testmode.OnlyLong(t)
	runLarge(t, func(s *site) {
		s.Hide("router", "hidden")
		s.start("hidden", s.large())
		s.allMeet()
		time.Sleep(2 * time.Minute)
		for _, name := range s.idleLinksAt("hidden") {
			ctx, _ := s.mustSession(name)
			s.passes(ctx, "hidden", name, 200<<10)
		}
	})
}

func TestALaptopUsesALargeClusterThroughOnePort(t *testing.T) {
	testmode.OnlyLong(t)
	runLarge(t, func(s *site) {
		servers := s.names()
		s.Peer("laptop")
		for _, name := range servers[1:] {
			s.Cut("laptop", name)
		}
		s.start("laptop", node.Config{
			Client: true, ClusterKeyFile: s.key, FullMesh: s.large().FullMesh, Bootstrap: []string{s.addr(servers[0])},
		})
		time.Sleep(2 * time.Minute)
		ctx, _ := s.mustSession("laptop")
		for _, name := range servers {
			_, err := raygo.Get(ctx, noise.Options(s.onlyAt(name), raygo.MaxRetries(0)).Remote(ctx, 200<<10))
			s.check(err)
		}
	})
}

// withoutPath starts the peers "first", "lab" and "home". The last two have no link, and no relay.
func (s *site) withoutPath(first node.Config) context.Context {
	s.noRelays, first.ClusterKeyFile = true, s.key
	s.start("first", first)
	for _, name := range []string{"lab", "home"} {
		s.Hide(name, name)
		s.peer(name)
	}
	time.Sleep(5 * time.Second)
	ctx, _ := s.mustSession("first")
	return ctx
}

// readersAtHome read a value in both ways: as an argument, and by Get.
func (s *site) readersAtHome(ctx context.Context, value raygo.Ref[[]byte]) []raygo.Ref[int] {
	there := []raygo.Option{s.onlyAt("home"), raygo.NumCPUs(0.5)}
	return []raygo.Ref[int]{
		lengthOf.Options(there...).RemoteArgs(ctx, value),
		sizeOf.Options(there...).Remote(ctx, []raygo.Ref[[]byte]{value}),
	}
}

func TestWithoutAPathAValueGoesByItsOwner(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		ctx, before := s.withoutPath(node.Config{}), noises.Load()
		_, err := raygo.GetAll(ctx, s.readersAtHome(ctx, noise.Options(s.onlyAt("lab")).Remote(ctx, 1<<20)))
		if runs := noises.Load() - before; err != nil || runs != 1 {
			t.Errorf("the value was made %d times: %v", runs, err)
		}
	})
}

func TestAReaderWithoutAnyPathFailsAloneAndNamesBothMachines(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		ctx, before := s.withoutPath(node.Config{ObjectStoreMemory: 8 << 20, SpillDir: "off"}), noises.Load()
		value := noise.Options(s.onlyAt("lab")).Remote(ctx, 10<<20)
		for _, reader := range s.readersAtHome(ctx, value) {
			_, err := raygo.Get(ctx, reader)
			for _, part := range []string{"no network path", s.id("lab")[44:], s.id("home")[44:]} {
				if !strings.Contains(fmt.Sprint(err), part) {
					t.Errorf("%q is not in: %v", part, err)
				}
			}
		}
		_, err := raygo.Get(ctx, lengthOf.Options(s.onlyAt("lab")).RemoteArgs(ctx, value))
		if runs := noises.Load() - before; err != nil || runs != 1 {
			t.Errorf("the value was made %d times: %v", runs, err)
		}
	})
}

func TestAnActorOutlastsARejectedLink(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("a", "b")
		ctx, _ := s.mustSession("a")
		a := newTally.Options(s.onlyAt("b")).Remote(ctx)
		s.counts(ctx, a, 1)
		s.Reject() // With the cut, new connections are refused, and the old one falls silent.
		s.Cut("a", "b")
		s.countsUntil(ctx, a, 1, func() bool { return s.via("a", "b") == "first" })
	})
}

// Both orders run, since the peer with the lower ID opens the link.
func TestAnActorOutlastsAFirewallThatAdmitsOnePeer(t *testing.T) {
	testmode.OnlyLong(t)
	for _, isCallerLower := range []bool{false, true} {
		runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
			s.cluster("a", "b", "c", "d", "e", "f")
			caller, shut := "a", "b"
			if isCallerLower != (s.id(caller) < s.id(shut)) {
				caller, shut = shut, caller
			}
			ctx, _ := s.mustSession(caller)
			a := newTally.Options(s.onlyAt(shut)).Remote(ctx)
			s.counts(ctx, a, 1)
			time.Sleep(5 * time.Second)
			for _, other := range []string{caller, "c", "d", "e", "f"} {
				s.Shut(shut, other)
			}
			began := time.Now()
			s.counts(ctx, a, 2)
			s.passes(ctx, caller, shut, 1<<20)
			if took := time.Since(began); took > 8*time.Second {
				s.T.Errorf("a call and a value have taken %s", took)
			}
		})
	}
}

func TestAnActorOutlastsARejectedLinkWhenTheOnlyRelayIsFar(t *testing.T) {
	for _, isReset := range []bool{false, true} {
		runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
			s.cluster("a", "b")
			for _, name := range []string{"a", "b"} {
				s.SetLink("first", name, hosts.Link{Latency: 150 * time.Millisecond, Bandwidth: hosts.LAN.Bandwidth})
			}
			ctx, _ := s.mustSession("a")
			a := newTally.Options(s.onlyAt("b")).Remote(ctx)
			s.counts(ctx, a, 1)
			if isReset {
				s.Shut("b", "a")
			} else {
				s.Reject()
				s.Cut("a", "b")
			}
			s.countsUntil(ctx, a, 1, func() bool { return s.via("a", "b") == "first" })
		})
	}
}

// A second network, or Docker, gives a host such an address.
func TestAnActorOutlastsABriefResetBetweenHostsWithSilentAddresses(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster()
		for name, silent := range map[string]string{"a": "1.9.9.1", "b": "1.9.9.2"} {
			s.start(name, node.Config{
				ClusterKeyFile: s.key, Bootstrap: []string{s.addr("first")}, Announce: []string{silent},
			})
		}
		s.whole()
		ctx, _ := s.mustSession("a")
		a := newTally.Options(s.onlyAt("b")).Remote(ctx)
		s.counts(ctx, a, 1)
		s.Reject([]string{"b"})
		time.Sleep(2 * time.Second)
		s.Heal()
		s.counts(ctx, a, 2)
	})
}
