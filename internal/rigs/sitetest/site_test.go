//go:build slow

package sitetest

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/drill"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var peerLogs = flag.Bool("peer-logs", false, "show what the peers log")

const day = 24 * time.Hour

// noCPUs is the Config.CPUs of a site's peer that offers none. By default it offers one.
const noCPUs = -1

// site is whole peers in virtual time, set up as an operator does it: by a key, invites and tokens.
type site struct {
	*hosts.World
	dir, key string
	fullMesh int  // of the peers that set none
	noRelays bool // for all peers that start from now on
	running  map[string]*node.Node
	exit     map[string]func() // ends a peer in order, while its network works
	exiting  sync.Mutex        // lets several peers end at once
}

func TestMain(m *testing.M) {
	testmode.MostlyComputes()
	m.Run()
	fmt.Print(drill.ExcuseReport())
}

func runSite(t *testing.T, cfg hosts.Config, f func(s *site)) {
	t.Helper()
	hosts.Run(t, cfg, func(w *hosts.World) {
		s := &site{World: w, dir: w.T.TempDir(), running: map[string]*node.Node{}, fullMesh: *fullMesh}
		s.exit = map[string]func(){}
		var err error
		s.key, _, err = node.CreateCluster(filepath.Join(s.dir, "cluster.key"))
		s.check(err)
		f(s)
	})
}

func (s *site) check(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

func (s *site) id(name string) string { return s.Peer(name).ID.String() }

func (s *site) addr(name string) string { return s.Peer(name).Addr().String() + "/p2p/" + s.id(name) }

func (s *site) names() []string { return slices.Sorted(maps.Keys(s.running)) }

// try starts a machine's peer with the credentials in cfg, and with what its disk has of earlier runs.
func (s *site) try(name string, cfg node.Config) error {
	s.Peer(name)
	p := s.Revive(name)
	cfg.DataDir = filepath.Join(s.dir, name)
	raw, err := crypto.MarshalPrivateKey(p.Key)
	s.check(err)
	s.check(os.MkdirAll(filepath.Join(cfg.DataDir, "keys"), 0o700))
	s.check(os.WriteFile(filepath.Join(cfg.DataDir, "keys", "peer.key"), raw, 0o600))
	cfg.Socket, cfg.LoopbackDir = filepath.Join(cfg.DataDir, "none.sock"), cfg.DataDir
	cfg.FullMesh = cmp.Or(cfg.FullMesh, s.fullMesh)
	cfg.NoRelay = cfg.NoRelay || s.noRelays
	cfg.CPUs = max(0, cmp.Or(cfg.CPUs, 1))
	cfg.ObjectStoreMemory = cmp.Or(cfg.ObjectStoreMemory, 64<<20)
	cfg.Memory, cfg.HTTP, cfg.MemoryHigh = 1<<30, "off", 2
	cfg.Simulation = &node.Simulation{
		Transport: p.Transport(), Dial: p.Dial, Worker: raygo.ServeOn, Disk: &p.Disk, NewJobID: p.NewID,
	}
	if !cfg.Client {
		cfg.Listen = []string{p.Addr().String()}
	}
	if *peerLogs {
		cfg.Logger = slog.New(slog.NewTextHandler(s.T.Output(), nil)).With("at", name)
		cfg.Logger.Info("starting", "peer", s.id(name))
	}
	n, err := node.New(cfg)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	ended, ready := make(chan error, 1), make(chan struct{})
	go func() { ended <- n.Run(ctx, func(node.Ready) { close(ready) }) }()
	select {
	case err := <-ended:
		stop()
		return err
	case <-ready:
	}
	s.running[name] = n
	s.exit[name] = sync.OnceFunc(func() {
		s.exiting.Lock()
		delete(s.running, name)
		s.exiting.Unlock()
		stop()
		<-ended
	})
	p.OnStop(s.exit[name])
	return nil
}

func (s *site) start(name string, cfg node.Config) {
	s.T.Helper()
	s.check(s.try(name, cfg))
}

// powerCut takes all machines away for a time, and starts the named ones without any credentials.
// Time costs nothing while no peer runs, so this is how months pass.
func (s *site) powerCut(d time.Duration, back ...string) {
	s.T.Helper()
	for _, name := range s.names() {
		s.Crash(name)
	}
	time.Sleep(d)
	for _, name := range back {
		s.start(name, node.Config{})
	}
}

// ask puts a question to a peer as the raygo command does.
func (s *site) ask(name string, q ipc.Query, into any) {
	s.T.Helper()
	if err := s.asked(name, q, into); err != nil {
		s.T.Fatalf("%s at %s: %v", q.Op, name, err)
	}
}

// asked is like ask, but returns the error.
func (s *site) asked(name string, q ipc.Query, into any) error {
	theirs, conn := ipc.Pipe(0)
	defer conn.Close()
	s.running[name].Attach(theirs)
	_, _, err := conn.Handshake(s.T.Context(), &ipc.Hello{Role: ipc.RoleCommand, PID: os.Getpid()})
	if err != nil {
		return err
	}
	return drill.AskOn(conn, &q, into)
}

// withKey takes the key out of the safe for one command, at a bridge to a peer.
func (s *site) withKey(at string, q ipc.Query, into any) {
	s.T.Helper()
	name := fmt.Sprint("operator", len(s.Names()))
	s.start(name, node.Config{Client: true, ClusterKeyFile: s.key, Bootstrap: []string{s.addr(at)}})
	s.ask(name, q, into)
	s.Kill(name)
}

func (s *site) invite(at string) node.Config {
	s.T.Helper()
	var invite ipc.Invite
	s.ask(at, ipc.Query{Op: ipc.QueryInvite, ID: "peer"}, &invite)
	return node.Config{Join: invite.Text}
}

func (s *site) token(at string, ttl time.Duration) (t ipc.Token) {
	s.T.Helper()
	s.ask(at, ipc.Query{Op: ipc.QueryToken, ID: "peer", Filters: []string{"ttl=" + ttl.String()}}, &t)
	return t
}

// by is the configuration of a machine that has a token, and the address of one member.
func (s *site) by(t ipc.Token, member string) node.Config {
	return node.Config{Join: t.Text, Bootstrap: []string{s.addr(member)}}
}

// warnings are those of the status at a peer, each followed by the names that it is about.
func (s *site) warnings(at string) string {
	s.T.Helper()
	var status ipc.ClusterStatus
	s.ask(at, ipc.Query{Op: ipc.QueryStatus}, &status)
	var text string
	for _, w := range status.Warnings {
		var about []string
		for _, name := range s.Names() {
			if slices.Contains(w.Peers, s.id(name)) {
				about = append(about, name)
			}
		}
		slices.Sort(about)
		text += fmt.Sprintln(w.Text, about)
	}
	return text
}

// warns fails the test unless one warning at a peer has all these parts.
func (s *site) warns(at string, parts ...string) {
	s.T.Helper()
	all := s.warnings(at)
	for line := range strings.Lines(all) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			return
		}
	}
	s.T.Errorf("no warning at %s has %q:\n%s", at, parts, all)
}

// whole is the invariant: within a minute each of these peers has a link to all the others, and to nobody else.
func (s *site) whole(names ...string) {
	s.T.Helper()
	if len(names) == 0 {
		names = s.names()
	}
	s.Eventually(fmt.Sprint(names, " are linked"), time.Minute, func() bool {
		for _, name := range names {
			linked := s.running[name].Linked()
			missing := func(other string) bool { return other != name && !slices.Contains(linked, s.id(other)) }
			if len(linked) != len(names)-1 || slices.ContainsFunc(names, missing) {
				return false
			}
		}
		return true
	})
}

// found starts the machine "first" with the key, and invites the others.
func (s *site) found(others ...string) {
	s.T.Helper()
	s.start("first", node.Config{ClusterKeyFile: s.key})
	for _, name := range others {
		s.start(name, s.invite("first"))
	}
	s.whole()
}
