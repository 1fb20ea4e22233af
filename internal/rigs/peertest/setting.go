package peertest

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/objects"
	raygo "github.com/raygo/raygo/sdk"
)

// Setting says where a test that was written for one peer makes its calls. $RAYGO_TEST_SETTING chooses it, as for
// Python's tests. The peer that the test asks for has all resources, and the driver is at another.
type Setting string

// The settings.
const (
	NoSetting   Setting = ""
	Front       Setting = "front"        // the driver calls
	Detached    Setting = "detached"     // the driver calls, and the job has a replicated log
	Actor       Setting = "actor"        // an actor calls, at the peer with the resources
	RemoteActor Setting = "remote-actor" // an actor calls, at a third peer
	Hubs        Setting = "hubs"         // as RemoteActor, and the peers reach each other only through a relay
)

// CurrentSetting returns the setting of this run.
func CurrentSetting(t testing.TB) Setting {
	t.Helper()
	s, all := Setting(os.Getenv("RAYGO_TEST_SETTING")), []Setting{Front, Detached, Actor, RemoteActor, Hubs}
	if s != NoSetting && !slices.Contains(all, s) {
		t.Fatalf("RAYGO_TEST_SETTING=%s: choose one of %v", s, all)
	}
	return s
}

// IsInActor reports whether an actor makes the test's calls.
func (s Setting) IsInActor() bool { return s == Actor || s == RemoteActor || s == Hubs }

// InitOptions returns the options of the setting's driver.
func (s Setting) InitOptions() []raygo.InitOption {
	if s == Detached {
		return []raygo.InitOption{raygo.Detached()}
	}
	return nil
}

// NeedsOwnPeers skips a test in every setting.
func NeedsOwnPeers(t testing.TB, why string) {
	t.Helper()
	if CurrentSetting(t) != NoSetting {
		t.Skip(why)
	}
}

// NeedsDriver skips a test in the settings where an actor would make its calls.
func NeedsDriver(t testing.TB, why string) {
	t.Helper()
	if CurrentSetting(t).IsInActor() {
		t.Skip(why)
	}
}

// NeedsOneStore skips a test in the settings where its puts and its tasks' results go to different stores.
func NeedsOneStore(t testing.TB) {
	t.Helper()
	if s := CurrentSetting(t); s != NoSetting && s != Actor {
		t.Skip("its puts must go to the store that its tasks use")
	}
}

// surroundings are the peers of a setting.
type surroundings struct {
	Setting
	front *Peer
	// home is where the calling actor runs, if there is one.
	home *Peer
	// actors counts the calling actors.
	actors atomic.Int32
}

// startInSetting starts the peer that a test has asked for, and those of the setting.
func startInSetting(t testing.TB, cfg node.Config) *Peer {
	t.Helper()
	dir := socketDir(t)
	cfg.LoopbackDir, cfg.Listen = dir, []string{"/ip4/127.0.0.1/tcp/0"}
	cfg.Isolation = "process-group" // Tasks may do what the test may, as at a peer that is alone.
	var all []*Peer
	add := func(name string) *Peer {
		other := node.Config{
			DataDir: filepath.Join(dir, name), Socket: filepath.Join(dir, name, "peer.sock"),
			Bootstrap: cfg.Bootstrap, Announce: cfg.Announce,
			LoopbackDir: dir, Listen: cfg.Listen, Isolation: cfg.Isolation, DrainTimeout: time.Millisecond,
			// These limits apply where a job is owned, or where a value is put.
			MaxTasks: cfg.MaxTasks, MaxEvents: cfg.MaxEvents, ObjectStoreMemory: cfg.ObjectStoreMemory,
			PutWait: cfg.PutWait, DiskHigh: cfg.DiskHigh,
		}
		if cfg.SpillDir == "off" {
			other.SpillDir = "off"
		}
		all = append(all, start(t, other))
		return all[len(all)-1]
	}
	if CurrentSetting(t) == Hubs {
		cfg.Bootstrap = add("hub").Ready.Addrs
		cfg.Announce = []string{"127.0.0.1:0"} // Nobody can dial that.
	}
	p := start(t, cfg)
	all = append(all, p)
	cfg.Bootstrap = all[0].Ready.Addrs
	s := &surroundings{Setting: CurrentSetting(t), front: add("front"), home: p}
	if s.Setting == RemoteActor || s.Setting == Detached || s.Setting == Hubs {
		s.home = add("third")
	}
	for _, peer := range all {
		peer.cacheProgram(t)
		Eventually(t, "the peers see each other", func() bool {
			seen, _ := peer.sees()
			return !slices.ContainsFunc(all, func(other *Peer) bool { return !seen[other.Ready.ID] })
		})
	}
	p.setting = s
	return p
}

// programName returns the CID of the test's executable.
var programName = sync.OnceValues(func() (string, error) {
	b, err := os.ReadFile(os.Args[0])
	if err != nil {
		return "", err
	}
	manifest, err := objects.ManifestOf(bytes.NewReader(b), int64(len(b)))
	return manifest.CID().String(), err
})

// cacheProgram gives the peer the test's executable, whose upload would take longer than most tests.
func (p *Peer) cacheProgram(t testing.TB) {
	t.Helper()
	dir := filepath.Join(filepath.Dir(p.Ready.Socket), "programs")
	name, err := programName()
	if err == nil {
		err = errors.Join(os.MkdirAll(dir, 0o700), os.Link(os.Args[0], filepath.Join(dir, name)))
	}
	if err != nil {
		t.Logf("the program will be uploaded: %v", err)
	}
}

// caller begins a job that ends with t, and returns the context in which the test makes its calls.
func (s *surroundings) caller(t testing.TB, opts []raygo.InitOption) context.Context {
	t.Helper()
	var hosted raygo.Option
	if s.IsInActor() {
		hosted = inThisProcess(t) // before the job begins, so that its cleanup comes after the job's
	}
	ctx, session := s.front.session(t, append(s.InitOptions(), opts...)...)
	if s.Setting == Detached {
		t.Cleanup(func() { _ = session.EndJob(ctx) }) // The test may have ended it.
	}
	if !s.IsInActor() {
		return ctx
	}
	ctx, cancel := context.WithTimeout(EnterActor(ctx, t, s.home.Ready.ID, hosted), jobTime)
	t.Cleanup(cancel)
	s.actors.Add(1)
	t.Cleanup(func() { s.actors.Add(-1) })
	return ctx
}

// Account is what the peer holds. In a setting, Tasks and Objects are those of the jobs' owner, without those
// of the calling actor.
func (p *Peer) Account() node.Account {
	a, s := p.Node.Account(), p.setting
	if s == nil {
		return a
	}
	owned, actors := s.front.Account(), int(s.actors.Load())
	a.Tasks = owned.Tasks - actors
	a.Objects = owned.Objects - actors
	return a
}

// socketDir is like t.TempDir, whose path may be too long for a socket.
func socketDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "rc")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}
