//go:build slow

package sitetest

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/rigs/drill"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// drillSample has each start, fault and role, and the drills that have failed once. .ci/run drills draws others.
var drillSample = []string{
	"submitted,3-peers,everything,short-silence,at-program,1",
	"peer-submitted,3-peers,actors,power-off,at-owner,521",
	"detached,3-peers,everything,silence,at-program,2",
	"laptop,3-peers,everything,flapping,at-home,3",
	"up,1-peers,everything,silence,at-all,4",
	"laptop-detached,2-peers,everything,early-silence,at-home,5",
	"peer,3-peers,everything,broken-link,at-host,6",
	"peer,2-peers,tasks,large,detached-actor,power-off,at-follower,7",
	"laptop,2-peers,tasks,streams,actors,groups,kill,at-owner,8",
	"up,3-peers,everything,drain,at-owner,9",
	"up-submitted,3-peers,tasks,actors,long-silence,at-program,10",
	"submitted,3-peers,tasks,large,detached-actor,power-cycle,at-all,11",
	"peer,5-peers,detached-actor,restart-alone,at-bystander,12",
	"peer-submitted,5-peers,foreign-actor,named-actors,lost-link,at-program,549",
	"up-submitted,4-peers,foreign-actor,groups,named-actors,no-retries,streams,long-silence,at-all,1798402842163",
	"laptop,3-peers,foreign-checkpoints,ended-actor,kill,at-host,126",
	"foreign-checkpoints,ended-actor,110",
	"laptop,2-peers,foreign-checkpoints,drain,at-host,1798503391046",
	"up,4-peers,everything,early-silence,at-all,1798503391106",
	"detached,3-peers,checkpoints,keys,full-disk,at-owner,13",
	"submitted,3-peers,foreign-checkpoints,long-full-disk,at-all,then-kill,then-at-all,14",
	"laptop,3-peers,checkpoints,keys,power-cut,at-owner,15",
	"peer,3-peers,detached-actor,keys,newcomer,at-host,17",
	"submitted,3-peers,actors,reject,at-program,16",
	"laptop,2-peers,detached-actor,named-actors,power-off,at-owner,101",
	"laptop-detached,2-peers,tasks,kill,at-owner,1",
	"laptop,2-peers,everything,keys,drain,at-all,1798584544023",
	"peer-submitted,4-peers,foreign-checkpoints,drain,at-program,then-power-cycle,then-at-home,1798595022059",
	"peer,4-peers,everything,keys,restart-alone,at-home,then-broken-link,then-at-program,1798599651066",
	"peer-submitted,1-peers,foreign-actor,long-full-disk,at-home,then-power-cycle,then-at-program,1798599651144",
	"up,2-peers,ended-actor,tasks,keys,lost-link,at-home,1798601714075",
	"laptop-detached,2-peers,foreign-checkpoints,kill,at-follower,then-long-silence,then-at-follower,1798618843045",
	"up,4-peers,files,foreign-actor,foreign-checkpoints,nested,streams,early-silence,at-program,1798618843076",
	"peer-submitted,4-peers,actors,large,named-actors,power-off,at-owner,then-silence,then-at-follower,1798618843103",
	"peer,2-peers,everything,power-off,at-home,4",
	"peer,3-peers,everything,no-relays,broken-link,at-host,6",
	"laptop,4-peers,everything,hubs,power-off,at-follower,18",
	"peer-submitted,5-peers,foreign-actor,named-actors,no-relays,lost-link,at-program,549",
	"submitted,5-peers,everything,keys,hubs,broken-link,at-host,19",
	"laptop-detached,4-peers,everything,keys,kill,at-host,then-reject,then-at-host,1798980678047",
}

// Package drill has the invariants, and the flags that choose other drills.
func TestDrills(t *testing.T) {
	var sample []string
	step := testmode.Size(8, 1) // a drill takes seconds, so the gate has every eighth
	for i := 0; i < len(drillSample); i += step {
		sample = append(sample, drillSample[i])
	}
	if testmode.Reduced() {
		sample = sample[:2]
	}
	runDrills(t, *fullMesh, sample)
}

// The invariants hold where most links are idle. .ci/run neighbours draws more drills.
func TestDrillsWithTwoNeighbours(t *testing.T) {
	sample := []string{
		"peer-submitted,5-peers,everything,power-off,at-owner,1",
		"laptop-detached,5-peers,everything,long-silence,at-owner,2",
		"peer-submitted,5-peers,everything,keys,kill,at-home,1798599032017",
		"up-submitted,2-peers,everything,keys,power-off,at-follower,then-silence,then-at-all,1798611660012",
	}
	if !testmode.Long() {
		sample = nil // Only those that the flags ask for.
	}
	runDrills(t, 2, sample)
}

func runDrills(t *testing.T, fullMesh int, sample []string) {
	for _, d := range drill.Chosen(t, sample...) {
		t.Run(d.String(), func(t *testing.T) {
			d.Run(t, func(t *testing.T, f func(*testing.T, drill.Cluster)) {
				runSite(t, hosts.Config{Link: hosts.LAN, Seed: int64(d.Seed)}, func(s *site) {
					s.fullMesh = fullMesh
					s.noRelays = d.Network == drill.NoRelays
					f(s.T, &drillSite{
						site: s, recordings: drill.RecordingDir(s.T), publish: publishing(d),
						hides: d.Network == drill.Hubs,
					})
				})
			})
		})
	}
}

var publish = flag.String("publish", "", "always, on-need or random for all drills; by default their seed decides")

// publishing lets drills take turns with the settings. Half of them have the default.
func publishing(d drill.Drill) string {
	turns := []string{node.PublishOnNeed, node.PublishOnNeed, node.PublishAtRandom, node.PublishAlways}
	return cmp.Or(*publish, turns[d.Seed%4])
}

// hubs are the servers that can be dialled in a network of drill.Hubs.
var hubs = []string{"a", "b"}

// drillSite is a site as a drill.Cluster. Its silences are cuts: all machines share one virtual clock, so
// none can be frozen.
type drillSite struct {
	*site
	syncsLogs bool
	publish   string
	// hides puts all machines but the hubs behind routers.
	hides bool
	// recordings is the directory for the cores' recordings, or "". starts numbers the files in it.
	recordings string
	starts     int
}

// start starts a peer, and records its core.
func (s *drillSite) start(name string, cfg node.Config) {
	s.T.Helper()
	s.starts++
	if s.hides && !slices.Contains(hubs, name) && !cfg.Transient { // The others dial a transient founder.
		s.Hide(name, name)
	}
	if s.recordings != "" {
		cfg.Record = filepath.Join(s.recordings, fmt.Sprintf("%02d-%s", s.starts, name))
	}
	s.site.start(name, cfg)
}

func (s *drillSite) Grace() time.Duration       { return msg.DefaultGrace }
func (s *drillSite) Meet()                      { s.whole() }
func (s *drillSite) ID(name string) string      { return s.id(name) }
func (s *drillSite) Silence(groups ...[]string) { s.Partition(groups...) }

func (s *drillSite) Ask(name string, q ipc.Query, into any) error { return s.asked(name, q, into) }

func (s *drillSite) FillDisk(name string) func() { return s.Peer(name).Disk.Fill() }
func (s *drillSite) SyncLogs()                   { s.syncsLogs = true }

func (s *drillSite) server() node.Config {
	cfg := node.Config{ClusterKeyFile: s.key, CPUs: 4, ObjectStoreMemory: drill.SmallStore, Publish: s.publish}
	cfg.JobLog = node.JobLogWrite
	if s.syncsLogs {
		cfg.JobLog = node.JobLogSync
	}
	return cfg
}

func (s *drillSite) StartCutOff(name string) {
	cfg := s.server()
	for _, other := range s.names() {
		cfg.Bootstrap = append(cfg.Bootstrap, s.Peer(other).Addr().String())
	}
	s.Peer(name)
	s.Partition([]string{name})
	s.start(name, cfg)
}

func (s *drillSite) Start(name string, kind drill.Kind) {
	cfg := s.server()
	switch kind {
	case drill.Client:
		cfg.Client, cfg.JobLog = true, node.JobLogOff
	case drill.Transient:
		cfg.Transient, cfg.CPUs = true, noCPUs
	}
	s.Peer(name)
	for _, other := range s.Names() {
		if other == name {
			break
		}
		cfg.Bootstrap = append(cfg.Bootstrap, s.addr(other))
		s.SetLink(name, other, linkBetween(name, other))
	}
	s.start(name, cfg)
}

func linkBetween(a, b string) hosts.Link {
	if a == "laptop" || b == "laptop" {
		return hosts.WAN
	}
	return hosts.LAN
}

func (s *drillSite) BreakLink(a, b string) func() {
	s.SetLink(a, b, hosts.Link{Latency: time.Hour})
	return func() { s.SetLink(a, b, linkBetween(a, b)) }
}

func (s *drillSite) Drain(name string) error {
	err := s.running[name].Drain(s.T.Context())
	s.running[name].Vacate(s.T.Context())
	s.exit[name]()
	s.Kill(name)
	return err
}

func (s *drillSite) Address(name string) raygo.InitOption { return raygo.WithConn(s.Dialer(name)) }

func (s *drillSite) Dialer(name string) drill.Dial {
	n := s.running[name]
	return func(context.Context) (*ipc.Conn, error) {
		theirs, mine := ipc.Pipe(0)
		n.Attach(theirs)
		return mine, nil
	}
}

var drillScript = raygo.Func1(drillScriptFn)

func drillScriptFn(ctx context.Context, p drill.Program) (bool, error) { return true, p.Run(ctx) }

// Submit tells the peer what the SDK does under raygo submit, which itself needs processes.
func (s *drillSite) Submit(name string, p drill.Program) error {
	submitted := &ipc.Script{Restarts: p.Retries}
	if p.Runner != "" {
		submitted.Selector = fmt.Sprintf("%s in (%s);%[1]s=*", msg.PeerLabel, p.Runner)
	}
	ctx, session, err := raygo.Init(context.Background(),
		s.asScript(name, submitted), raygo.Detached(), raygo.LogToDriver(false), drill.Namespace)
	if err != nil {
		return err
	}
	script := drillScript.Options(
		raygo.Name(ipc.ScriptName), raygo.NumCPUs(0), raygo.MaxRetries(p.Retries), raygo.MaxCalls(1),
		raygo.Env(map[string]string{ipc.ScriptVariable: "1"}))
	_ = script.Remote(ctx, p).ID() // so the job keeps the result
	return session.Close()
}

// asScript connects a program to a peer as a submitted one.
func (s *site) asScript(name string, script *ipc.Script) raygo.InitOption {
	n := s.running[name]
	return raygo.WithConn(func(ctx context.Context) (*ipc.Conn, error) {
		program, fromProgram := ipc.Pipe(0)
		toPeer, peer := ipc.Pipe(0)
		n.Attach(peer)
		go relayAsScript(ctx, fromProgram, toPeer, script)
		return program, nil
	})
}

// relayAsScript passes frames between a program and its peer, and adds the script to the program's Hello.
// On an error it hangs up, which the program reports.
func relayAsScript(ctx context.Context, program, peer *ipc.Conn, script *ipc.Script) {
	defer program.Close()
	defer peer.Close()
	_, body, err := program.Read()
	if err != nil {
		return
	}
	hello, _, err := ipc.ParseHello(body)
	if err != nil {
		return
	}
	hello.Script = script
	welcome, arena, err := peer.Handshake(ctx, &hello)
	if err != nil {
		return
	}
	defer arena.Close()
	if program.SendWelcome(welcome, arena) == nil {
		go relayFrames(peer, program)
		relayFrames(program, peer)
	}
}

func relayFrames(from, to *ipc.Conn) {
	defer to.Close()
	for {
		kind, body, err := from.Read()
		frame := func(b []byte) []byte {
			b, start := ipc.Begin(b, kind)
			return ipc.End(append(b, body...), start)
		}
		if err != nil || to.Send(frame) != nil {
			return
		}
	}
}
