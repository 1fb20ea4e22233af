//go:build slow

package peertest_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/link"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/swarm"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/objects"
	raygo "github.com/raygo/raygo/sdk"
)

// invited starts a peer that joined with an invite of a role, for a user or "".
func invited(t *testing.T, by *peertest.Peer, role, user string) *peertest.Peer {
	t.Helper()
	q := &ipc.Query{Op: ipc.QueryInvite, ID: role}
	if user != "" {
		q.Filters = []string{"user=" + user}
	}
	var inv ipc.Invite
	by.Ask(t, q, &inv)
	return peertest.Start(t, node.Config{
		CPUs: 1, Join: inv.Text, LoopbackDir: t.TempDir(), Listen: []string{"/ip4/127.0.0.1/tcp/0"},
	})
}

// attach goes on with a detached job.
func attach(t *testing.T, p *peertest.Peer, job string) (context.Context, error) {
	t.Helper()
	ctx, s, err := raygo.Init(t.Context(), raygo.Address("unix://"+p.Ready.Socket), raygo.Attach(job))
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = s.Close() })
	return ctx, nil
}

// A job belongs to who submitted it: others in the cluster see that it is there. Its
// user's other machines, and who holds the cluster's key, have all of it, also when
// another peer has taken it over.
func TestAJobBelongsToWhoSubmittedIt(t *testing.T) {
	t.Parallel()
	_, peers := keyed(t)
	hers, alsoHers := invited(t, peers[0], "client", "ann"), invited(t, peers[0], "client", "ann")
	strangers := map[string]*peertest.Peer{
		"a client": invited(t, peers[0], "client", ""), "another user": invited(t, peers[0], "client", "bob"),
		"a machine": invited(t, peers[0], "peer", ""),
	}
	ctx, s, err := raygo.Init(t.Context(), raygo.Address("unix://"+hers.Ready.Socket), raygo.Detached(),
		raygo.JobName("hers"))
	if err != nil {
		t.Fatal(err)
	}
	there := on(peers[1].Ready.ID)
	made, printed, failed := makeBytes.Options(there).Remote(ctx, 2<<20), say.Options(there).Remote(ctx,
		"a secret"), failAway.Options(there).Remote(ctx)
	if _, err := raygo.Get(ctx, made); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, printed); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, failed); err == nil {
		t.Fatal("it did not fail")
	}
	job, object := s.JobID(), made.ID()
	defer raygo.Release(made)

	for who, p := range strangers {
		// Each peer counts the tasks that it ran, and a newcomer may not have met that peer yet.
		waitFor(t, who+" hears from the peer that ran the tasks", func() bool {
			var f ipc.Functions
			p.Ask(t, &ipc.Query{Op: ipc.QueryFunctions}, &f)
			return len(f.Rows) > 0
		})
		var jobs ipc.Rows[ipc.JobRow]
		waitFor(t, who+" sees the job", func() bool {
			p.Ask(t, &ipc.Query{Op: ipc.QueryJobs}, &jobs)
			return jobs.Total == 1
		})
		if jobs.Rows[0].BelongsTo != "user ann" {
			t.Errorf("%s is told that it belongs to %s", who, jobs.Rows[0].BelongsTo)
		}
		for op, id := range map[string]string{
			ipc.QueryCancel: job, ipc.QueryLogs: job, ipc.QueryReplay: printed.ID()[:40],
		} {
			if err := p.Asked(&ipc.Query{Op: op, ID: id}, &struct{}{}); err == nil ||
				op != ipc.QueryReplay && !strings.Contains(err.Error(), "belongs to user ann") {
				t.Errorf("%s asks for %s: %v", who, op, err)
			}
		}
		var x ipc.Explanation
		p.Ask(t, &ipc.Query{Op: ipc.QueryExplain, ID: failed.ID()[:40]}, &x)
		if x.Task.ErrorType == "" ||
			strings.Contains(x.Task.ErrorMessage+strings.Join(x.Decisions, " "), errAway.Error()) {
			t.Errorf("%s is told %+v", who, x)
		}
		p.Ask(t, &ipc.Query{Op: ipc.QueryExplain, ID: failed.ID()[:40], Detail: true}, &x)
		if text := fmt.Sprintf("%+v", *x.Detail); len(x.Detail.Attempts) == 0 ||
			strings.Contains(text, errAway.Error()) || x.Detail.Replay != "" {
			t.Errorf("%s is told in detail %s", who, text)
		}
		var f ipc.Functions
		p.Ask(t, &ipc.Query{Op: ipc.QueryFunctions}, &f)
		if text := fmt.Sprintf("%+v", f.Rows); !strings.Contains(text, x.Task.ErrorType) ||
			strings.Contains(text, errAway.Error()) {
			t.Errorf("%s is told of functions %s", who, text)
		}
		var rows ipc.Rows[ipc.ObjectRow]
		p.Ask(t, &ipc.Query{Op: ipc.QueryObject, ID: object}, &rows)
		if rows.Total != 1 || rows.Rows[0].CID != "" {
			t.Errorf("%s sees %+v", who, rows)
		}
		if _, err := attach(t, p, job); err == nil || !strings.Contains(err.Error(), "belongs to user ann") {
			t.Errorf("%s attaches: %v", who, err)
		}
	}
	for who, p := range map[string]*peertest.Peer{"her other machine": alsoHers, "who has the key": peers[0]} {
		if lines := strings.Join(p.Logs(t, job).Lines, "\n"); !strings.Contains(lines, "a secret") {
			t.Errorf("%s reads %q", who, lines)
		}
		var x ipc.Explanation
		p.Ask(t, &ipc.Query{Op: ipc.QueryExplain, ID: failed.ID()[:40]}, &x)
		if !strings.Contains(x.Task.ErrorMessage,
			errAway.Error()) {
			t.Errorf("%s is told %+v", who, x)
		}
		var f ipc.Functions
		p.Ask(t, &ipc.Query{Op: ipc.QueryFunctions}, &f)
		if !strings.Contains(fmt.Sprintf("%+v", f.Rows),
			errAway.Error()) {
			t.Errorf("%s is told of functions %+v", who, f.Rows)
		}
	}

	waitFor(t, "the job has followers", func() bool {
		var jobs ipc.Rows[ipc.JobRow]
		hers.Ask(t, &ipc.Query{Op: ipc.QueryJobs}, &jobs)
		return jobs.Total == 1 && len(jobs.Rows[0].Followers) == 2
	})
	_ = s.Close()
	hers.Stop()
	for who, p := range strangers {
		if _, err := attach(t, p, job); err == nil || !strings.Contains(err.Error(), "belongs to user ann") {
			t.Errorf("%s attaches to what another peer took over: %v", who, err)
		}
	}
	again, err := attach(t, alsoHers, job)
	if err != nil {
		t.Fatal(err)
	}
	if b, err := raygo.Get(again, raygo.RefOf[[]byte](again, object)); err != nil || len(b) != 2<<20 {
		t.Errorf("she gets %d bytes: %v", len(b), err)
	}
	var report ipc.CancelReport
	alsoHers.Ask(t, &ipc.Query{Op: ipc.QueryCancel, ID: job}, &report)
}

// fetch asks a peer for bytes as peers do that run tasks, for so long.
func (l *liar) fetch(p *peertest.Peer, w swarm.Want, giveUp time.Duration) error {
	l.t.Helper()
	store, err := objects.Open(objects.Config{Limit: 64 << 20})
	if err != nil {
		l.t.Fatal(err)
	}
	if !w.Object.IsZero() {
		if _, _, err := store.OpenJob(w.Object.Job()); err != nil {
			l.t.Fatal(err)
		}
	}
	bulk, err := swarm.New(swarm.Config{
		Self: l.id, Store: store, Programs: l.t.TempDir(), GiveUp: giveUp,
		Dial: func(ctx context.Context, p string) (swarm.Stream, error) { return l.links.OpenBulk(ctx, p) },
	})
	if err != nil {
		l.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(l.t.Context())
	ended := make(chan struct{}, 2)
	go func() { _ = store.Run(ctx); ended <- struct{}{} }()
	go func() { _ = bulk.Run(ctx); ended <- struct{}{} }()
	defer func() { cancel(); <-ended; <-ended }()
	w.Holders = func() []string { return []string{p.Ready.ID} }
	_, err = bulk.Fetch(ctx, w)
	return err
}

// tell sends a frame of a kind on the tasks' stream.
func (l *liar) tell(p *peertest.Peer, k wire.Kind, body any) {
	l.t.Helper()
	frame, err := wire.Frame(k, body)
	if err == nil {
		err = l.links.Send(p.Ready.ID, link.Task, frame)
	}
	if err != nil {
		l.t.Fatal(err)
	}
	l.links.Flush(p.Ready.ID)
}

// hears reports whether a message of a kind has come.
func (l *liar) hears(is func(msg.Message) bool) func() bool {
	return func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return slices.ContainsFunc(l.task, is)
	}
}

// pose says that one of its processes has a part in a job which a peer has taken
// over, and has it ask for an object. It returns when there is an answer.
func (l *liar) pose(p *peertest.Peer, object model.ObjectID) {
	l.t.Helper()
	job, term := object.Job(), uint32(0)
	waitFor(l.t, "the job is taken over", l.hears(func(m msg.Message) bool {
		taken, ok := m.(*msg.Owns)
		if ok && taken.Job == job {
			term = taken.Term
		}
		return term > 0
	}))
	id, err := peer.Decode(l.id)
	if err != nil {
		l.t.Fatal(err)
	}
	tag := binary.BigEndian.Uint32([]byte(id)[len(id)-4:]) | 1
	proc := model.ProcID(uint64(tag)<<32 | 1)
	l.say(p, &msg.ProcJoined{Proc: proc, Job: job})
	l.say(p, &msg.Rejoin{Job: job, Term: term, Session: 1})
	l.say(p, &msg.Want{Proc: proc, Mode: ipc.WantValue, Objects: []model.ObjectID{object}})
	waitFor(l.t, "an answer to its process", l.hears(func(m msg.Message) bool {
		_, ok := m.(msg.Answer)
		return ok
	}))
}

// heard reports whether it was told something of a job that only those are told who
// have a part in it.
func (l *liar) heard(job model.JobID) (what []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lines {
		what = append(what, "it was sent output")
	}
	for _, m := range l.task {
		switch m := m.(type) {
		case *msg.JobOpen:
			if m.Job == job {
				what = append(what, "the job was opened to it")
			}
		case *msg.Notify:
			if m.Value.Kind != msg.Failed {
				what = append(what, "it was told a value")
			}
		}
	}
	return what
}

// A client that keeps to none of the rules gets no byte of another's job, neither
// from its owner nor from who ran its tasks, nor from who takes it over: not by an
// object's name, not the program, not as a process of the job, and not through peers
// that may.
func TestAClientGetsNothingOfAnothersJob(t *testing.T) {
	t.Parallel()
	a, peers := keyed(t)
	ctx, s, err := raygo.Init(t.Context(), raygo.Address("unix://"+peers[0].Ready.Socket), raygo.Detached())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	made := makeBytes.Options(on(peers[1].Ready.ID)).Remote(ctx, 2<<20)
	if _, err := raygo.Get(ctx, made); err != nil { // it is at both now
		t.Fatal(err)
	}
	defer raygo.Release(made)
	object, err := model.ParseObjectID(made.ID())
	if err != nil {
		t.Fatal(err)
	}
	job := object.Job()
	program := func() (row ipc.JobRow) {
		var jobs ipc.Rows[ipc.JobRow]
		peers[0].Ask(t, &ipc.Query{Op: ipc.QueryJobs}, &jobs)
		return jobs.Rows[0]
	}
	waitFor(t, "the program is kept", func() bool { return program().CID != "" })
	name, err := cid.Decode(program().CID)
	if err != nil {
		t.Fatal(err)
	}
	thief, machine := newLiar(t, a, member.RoleClient, peers...), newLiar(t, a, member.RolePeer, peers...)
	for _, p := range peers {
		for what, w := range map[string]swarm.Want{
			"an object": {Object: object, Size: 2 << 20}, "a program": {CID: name},
		} {
			if err := thief.fetch(p, w, 500*time.Millisecond); err == nil {
				t.Errorf("it has %s", what)
			}
			if err := machine.fetch(p, w, 20*time.Second); err != nil {
				t.Errorf("who runs tasks needs %s: %v", what, err)
			}
		}
	}
	for i, q := range []ipc.Query{{Op: ipc.QueryCancel}, {Op: ipc.QueryLogs}, {Op: ipc.QueryReplay}} {
		q.ID = job.String()
		if q.Op == ipc.QueryReplay {
			q.ID = object.Task().String()
		}
		for k, op := range []wire.Op{wire.OpQuery, wire.OpQueryAll, wire.OpLook} {
			if f := thief.ask(peers[0], uint32(1+3*i+k), op, &q).Failure; f == nil || f.Code != model.CodeNotYours {
				t.Errorf("%s, question %d: %+v", q.Op, op, f)
			}
		}
	}
	thief.tell(peers[0], wire.KindReadsLogs, &wire.ReadsLogs{Job: job, Reads: true})
	if _, err := raygo.Get(ctx, say.Remote(ctx, "a secret")); err != nil {
		t.Fatal(err)
	}
	thief.say(peers[0], &msg.RollCall{Number: 1}) // what was to be said to it is said before the answer
	waitFor(t, "an answer to a roll call", thief.hears(func(m msg.Message) bool {
		_, ok := m.(*msg.Present)
		return ok
	}))
	_ = machine.host.Close()
	waitFor(t, "the job has a follower", func() bool {
		return slices.Equal(program().Followers, []string{peers[1].Ready.ID})
	})
	peers[0].Stop()
	waitFor(t, "the follower of two is told not to wait for the owner", func() bool {
		return peers[1].Asked(&ipc.Query{Op: ipc.QueryRecover, ID: peers[0].Ready.ID}, &[]ipc.WaitingJob{}) == nil
	})
	thief.pose(peers[1], object)
	if heard := thief.heard(job); heard != nil {
		t.Error(heard)
	}
}

// Attaching to a cancelled job says why it is over, also at a peer that is not its owner. A stranger
// learns only its state, as in lists.
func TestAttachingSaysWhyAJobIsOver(t *testing.T) {
	t.Parallel()
	_, peers := keyed(t)
	_, s, err := raygo.Init(t.Context(), raygo.Address("unix://"+peers[0].Ready.Socket), raygo.Detached())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	job := s.JobID()
	peers[0].Ask(t, &ipc.Query{Op: ipc.QueryCancel, ID: job}, &ipc.CancelReport{})
	for _, c := range []struct {
		who  string
		at   *peertest.Peer
		want string
	}{
		{"its owner", peers[0], "is over, STOPPED: it was cancelled"},
		{"another peer", peers[1], "is over, STOPPED: it was cancelled"},
		{"a stranger", invited(t, peers[0], "client", "bob"), "is over, STOPPED"},
	} {
		waitFor(t, c.who+" sees that the job has stopped", func() bool {
			var jobs ipc.Rows[ipc.JobRow]
			c.at.Ask(t, &ipc.Query{Op: ipc.QueryJobs}, &jobs)
			return len(jobs.Rows) == 1 && jobs.Rows[0].State == ipc.JobStopped
		})
		if _, err := attach(t, c.at, job); err == nil || !strings.HasSuffix(err.Error(), c.want) {
			t.Errorf("%s attaches: %v; want %q", c.who, err, c.want)
		}
	}
}
