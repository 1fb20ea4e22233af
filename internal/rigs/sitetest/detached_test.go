//go:build slow

package sitetest

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	mathrand "math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// The invariants of detached jobs, with whole peers: what a job accepted can be had, and no answer about a job
// is ever taken back.

const largeSize = 200 << 10

var (
	pause   = raygo.Func1(pauseFn)
	echo    = raygo.Func2(echoFn)
	drawLot = raygo.Func1(drawLotFn)
	countUp = raygo.Gen1(countUpFn, raygo.Backpressure(4, 1<<20))
)

// countUpFn yields for ever. The first byte of each item is its number, and every third one is large.
func countUpFn(_ context.Context, every time.Duration) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for i := 0; ; i++ {
			time.Sleep(every)
			item := make([]byte, 1+i%3/2*largeSize)
			item[0] = byte(i)
			if !yield(item, nil) {
				return
			}
		}
	}
}

func pauseFn(ctx context.Context, d time.Duration) (time.Duration, error) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return d, ctx.Err()
}

func echoFn(_ context.Context, b []byte, _ time.Duration) ([]byte, error) { return bytes.Clone(b), nil }

func drawLotFn(_ context.Context, size int) ([]byte, error) { return randomBytes(size), nil }

func randomBytes(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b)
	return b
}

// session attaches a driver to a machine's peer, as long as ctx allows.
func (s *site) session(
	ctx context.Context, at string, opts ...raygo.InitOption,
) (context.Context, *raygo.Session, error) {
	n := s.running[at]
	dial := func(context.Context) (*ipc.Conn, error) {
		theirs, mine := ipc.Pipe(0)
		n.Attach(theirs)
		return mine, nil
	}
	_, session, err := raygo.Init(ctx, append(opts, raygo.WithConn(dial), raygo.LogToDriver(false))...)
	if err != nil {
		return nil, nil, err
	}
	return raygo.WithSession(context.Background(), session), session, nil
}

func (s *site) mustSession(at string, opts ...raygo.InitOption) (context.Context, *raygo.Session) {
	s.T.Helper()
	ctx, session, err := s.session(context.Background(), at, opts...)
	s.check(err)
	s.T.Cleanup(func() { _ = session.Close() })
	return ctx, session
}

// peer starts a peer that has the cluster's key, so that its programs may attach to any job.
func (s *site) peer(name string) {
	s.T.Helper()
	cfg := node.Config{ClusterKeyFile: s.key}
	if name != "first" {
		cfg.Bootstrap = []string{s.addr("first")}
	}
	s.start(name, cfg)
}

// cluster starts the peer "first" and others.
func (s *site) cluster(others ...string) {
	s.T.Helper()
	s.restartAll(0, append([]string{"first"}, others...)...)
	s.whole()
}

// restartAll takes all machines away for a time, and starts some.
func (s *site) restartAll(d time.Duration, back ...string) {
	s.T.Helper()
	s.powerCut(d)
	for _, name := range back {
		s.peer(name)
	}
}

// laptop starts a client that has met the running peers. Like a program's own bridge, it keeps nothing
// on disk.
func (s *site) laptop(name string) {
	s.T.Helper()
	var peers []string
	for _, other := range s.names() {
		peers = append(peers, s.addr(other))
	}
	s.start(name, node.Config{Client: true, ClusterKeyFile: s.key, Bootstrap: peers, JobLog: node.JobLogOff})
}

// accepted is what a job has accepted: the values of objects by their IDs.
type accepted struct {
	job    string
	values map[string][]byte
}

// submit leaves a job with a put, a call with a large argument that has not started, and a result that
// cannot be made again.
func (s *site) submit(ctx context.Context, session *raygo.Session) accepted {
	s.T.Helper()
	data, argument := randomBytes(largeSize), randomBytes(3<<19)
	put, err := raygo.Put(ctx, data)
	s.check(err)
	lot := drawLot.Options(raygo.MaxRetries(0)).Remote(ctx, largeSize)
	seen, err := raygo.Get(ctx, lot)
	s.check(err)
	forever := raygo.MaxRetries(-1)
	later := echo.Options(forever).RemoteArgs(ctx, raygo.Val(argument), pause.Options(forever).Remote(ctx, time.Minute))
	a := accepted{session.JobID(), map[string][]byte{put.ID(): data, lot.ID(): bytes.Clone(seen), later.ID(): argument}}
	s.check(session.Close())
	return a
}

// read asks a peer for all values. It fails the test for a false answer, and returns any other error.
func (s *site) read(at string, a accepted, within time.Duration) error {
	s.T.Helper()
	limit, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	ctx, session, err := s.session(limit, at, raygo.Attach(a.job))
	if err == nil {
		defer session.Close()
		ctx = raygo.WithSession(limit, session)
	}
	for id, want := range a.values {
		if err != nil {
			break
		}
		var got []byte
		if got, err = raygo.Get(ctx, raygo.RefOf[[]byte](ctx, id)); err == nil && !bytes.Equal(got, want) {
			s.T.Fatalf("object %s at %s has other bytes", id, at)
		}
	}
	if err != nil && limit.Err() == nil && !errors.Is(err, raygo.ErrPeerDied) {
		s.T.Fatalf("a false answer at %s: %v", at, err)
	}
	return err
}

// listsTruly checks that a peer lists neither the job nor one of its tasks as ended by the job's end.
func (s *site) listsTruly(at, job string) {
	s.T.Helper()
	var jobs ipc.Rows[ipc.JobRow]
	s.ask(at, ipc.Query{Op: ipc.QueryJobs}, &jobs)
	for _, r := range jobs.Rows {
		if r.JobID == job && r.State != ipc.JobDetached && r.State != ipc.JobUnknown {
			s.T.Fatalf("%s lists a live job as %s: %s", at, r.State, r.Reason)
		}
	}
	var tasks ipc.Rows[ipc.TaskRow]
	s.ask(at, ipc.Query{Op: ipc.QueryTasks, Filters: []string{"job_id=" + job, "error_type=JOB_ENDED"}}, &tasks)
	if len(tasks.Rows) > 0 {
		s.T.Fatalf("%s lists a task of a live job as %+v", at, tasks.Rows[0])
	}
}

func (s *site) savedFiles() []string {
	files, err := filepath.Glob(filepath.Join(s.dir, "*", "detached", "*.objects", "*"))
	s.check(err)
	return files
}

func TestSubmitAndGoHome(t *testing.T) {
	for _, c := range []struct {
		name  string
		peers []string
		fault func(s *site)
	}{
		{"no fault", []string{"b", "c"}, func(*site) {}},
		{"one peer restarts", nil, func(s *site) { s.restartAll(time.Hour, "first") }},
		{"all restart", []string{"b", "c"}, func(s *site) { s.restartAll(day, "first", "b", "c") }},
		{"two of three come back", []string{"b", "c"}, func(s *site) {
			time.Sleep(30 * time.Second)
			s.restartAll(day, "first", "c")
		}},
		{"each is replaced", []string{"b", "c"}, func(s *site) {
			for _, name := range []string{"b", "c", "first"} {
				time.Sleep(80 * time.Second) // A silent owner is replaced after the grace period.
				s.peer("new " + name)
				s.whole()
				s.Crash(name)
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.cluster(c.peers...)
				s.laptop("laptop")
				a := s.submit(s.mustSession("laptop", raygo.Detached()))
				if want := 3 * min(2, 1+len(c.peers)); len(s.savedFiles()) < want {
					s.T.Fatalf("Close has returned with the files %v, want %d", s.savedFiles(), want)
				}
				if c.peers == nil {
					time.Sleep(time.Second) // one peer cannot go on until the laptop has handed over
				}
				s.Crash("laptop")
				c.fault(s)
				at := s.names()[0]
				s.check(s.read(at, a, 4*time.Minute))

				ctx, session := s.mustSession(at, raygo.Attach(a.job))
				before := len(s.savedFiles())
				for id := range a.values {
					raygo.Release(raygo.RefOf[[]byte](ctx, id))
				}
				s.Eventually("files of released objects go", time.Minute, func() bool {
					return len(s.savedFiles()) < before
				})
				s.check(session.EndJob(ctx))
				s.Eventually("all files go with the job", time.Minute, func() bool {
					return !slices.ContainsFunc(s.savedFiles(), func(file string) bool {
						return s.running[filepath.Base(filepath.Join(file, "..", "..", ".."))] != nil
					})
				})
			})
		})
	}
}

// A laptop that has left in order is not the one failure that a job survives.
func TestAPeerDiesJustAfterTheLaptopLeft(t *testing.T) {
	for _, victim := range []string{"first", "b", "c"} {
		t.Run(victim, func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.Link{Latency: 5 * time.Millisecond}}, func(s *site) {
				s.cluster("b", "c")
				s.laptop("laptop")
				a := s.submit(s.mustSession("laptop", raygo.Detached()))
				s.exit["laptop"]()
				s.Crash(victim)
				s.check(s.read(s.names()[0], a, 4*time.Minute))
			})
		})
	}
}

func TestADriverThatWasOfflineGoesOn(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b", "c")
		s.laptop("laptop")
		ctx, session := s.mustSession("laptop", raygo.Detached())
		data := randomBytes(largeSize)
		put, err := raygo.Put(ctx, data)
		s.check(err)
		for round := range 2 { // first as the job's owner, then attached to another
			slow := pause.Remote(ctx, time.Minute)
			_ = slow.ID() + put.ID()
			time.Sleep(time.Second)
			s.Partition([]string{"laptop"})
			time.AfterFunc(2*time.Minute, s.Heal)
			if round == 0 {
				_, err = raygo.Get(ctx, slow)
			} else {
				_, _, err = raygo.Wait(ctx, []raygo.Ref[time.Duration]{slow}, 1)
			}
			s.check(err)
			got, err := raygo.GetAll(ctx, []raygo.Ref[[]byte]{put, echo.RemoteArgs(ctx, put, slow)})
			s.check(err)
			if !bytes.Equal(got[0], data) || !bytes.Equal(got[1], data) {
				s.T.Fatal("other bytes")
			}
			s.listsTruly("laptop", session.JobID())
		}
		s.check(session.Close())
	})
}

func TestAStreamGoesOnAfterItsDriverWasOffline(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b", "c")
		s.laptop("laptop")
		ctx, session := s.mustSession("laptop", raygo.Detached())
		stream, next := countUp.Remote(ctx, time.Second), 0
		for item, err := range stream.Values(ctx) {
			s.check(err)
			if int(item[0]) != next {
				s.T.Fatalf("item %d comes in the place of %d", item[0], next)
			}
			next++
			if next == 30 {
				break
			}
			if next%10 == 0 { // first as the job's owner, then attached to another
				s.Partition([]string{"laptop"})
				time.AfterFunc(2*time.Minute, s.Heal)
			}
		}
		stream.Close()
		time.Sleep(10 * time.Second)
		var running ipc.Rows[ipc.TaskRow]
		s.ask("b", ipc.Query{Op: ipc.QueryTasks, Filters: []string{"state=RUNNING"}}, &running)
		if len(running.Rows) > 0 {
			s.T.Errorf("the stream is closed, and these run: %+v", running.Rows)
		}
		s.check(session.Close())
	})
}

func TestTheSurvivorOfTwoNeedsProof(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b")
		a := s.submit(s.mustSession("first", raygo.Detached()))
		s.Kill("first") // its machine refuses connections, as a firewall would
		time.Sleep(time.Minute)
		err := s.read("b", a, time.Minute)
		if !errors.Is(err, raygo.ErrNotKnownYet) || !strings.Contains(err.Error(), "raygo recover") {
			s.T.Fatalf("the survivor says: %v", err)
		}
		var jobs ipc.Rows[ipc.JobRow]
		s.ask("b", ipc.Query{Op: ipc.QueryJobs}, &jobs)
		if len(jobs.Rows) != 1 || jobs.Rows[0].State != ipc.JobUnknown {
			s.T.Fatalf("it lists %+v", jobs.Rows)
		}
		s.ask("b", ipc.Query{Op: ipc.QueryRecover, ID: a.job}, new([]ipc.WaitingJob))
		s.check(s.read("b", a, 4*time.Minute))
	})
}

func TestTheSmallSideCannotEndAJob(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("b", "c")
		a := s.submit(s.mustSession("first", raygo.Detached()))
		ctx, session := s.mustSession("first", raygo.Attach(a.job))
		s.Partition([]string{"first"})
		if err := session.EndJob(ctx); !errors.Is(err, raygo.ErrNotKnownYet) {
			s.T.Fatalf("EndJob without a majority: %v", err)
		}
		s.check(s.read("b", a, 4*time.Minute))
		s.Heal()
		s.whole()
		s.check(s.read("first", a, time.Minute))
		s.listsTruly("first", a.job)

		s.check(session.EndJob(ctx))
		time.Sleep(time.Second) // EndJob waits for a majority; the others learn of it a message later
		for _, at := range s.names() {
			_, _, err := s.session(context.Background(), at, raygo.Attach(a.job))
			if !errors.Is(err, raygo.ErrSessionClosed) || !strings.Contains(err.Error(), "STOPPED") {
				s.T.Errorf("the job has ended, and %s says: %v", at, err)
			}
		}
	})
}

func TestNoAnswerIsTakenBack(t *testing.T) {
	for seed := range testmode.Seeds(3) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runSite(t, hosts.Config{Seed: int64(seed + 1)}, func(s *site) { s.amongFaults(seed) })
		})
	}
}

// amongFaults has laptops leave jobs, and asks about them during partitions and restarts.
func (s *site) amongFaults(seed uint64) {
	rng := mathrand.New(mathrand.NewPCG(seed, 0))
	all := []string{"first", "b", "c", "d", "e"}[:3+seed%3]
	s.cluster(all[1:]...)
	some := func() string { return all[rng.IntN(len(all))] }
	var jobs []accepted
	for round := range 6 {
		if round%3 == 0 {
			laptop := fmt.Sprint("laptop", round)
			s.laptop(laptop)
			jobs = append(jobs, s.submit(s.mustSession(laptop, raygo.Detached())))
			s.Crash(laptop)
		}
		switch rng.IntN(4) {
		case 0:
			s.Partition([]string{some()})
		case 1:
			s.Partition(slices.Compact([]string{some(), some()}))
		case 2:
			s.Kill(some())
		case 3:
			s.restartAll(time.Hour, some())
		}
		for range 3 {
			at, a := s.names()[rng.IntN(len(s.running))], jobs[rng.IntN(len(jobs))]
			_ = s.read(at, a, time.Duration(1+rng.IntN(15))*time.Second)
			s.listsTruly(at, a.job)
		}
		s.Heal()
		for _, name := range all {
			if s.running[name] == nil {
				s.peer(name)
			}
		}
		s.whole()
	}
	for _, a := range jobs {
		s.check(s.read(some(), a, 4*time.Minute))
	}
}

// Uploads to the HTTP API are stored in this way.
func TestAValueIsSavedOverAVerySlowLink(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.Link{Latency: time.Millisecond, Bandwidth: 60_000}}, func(s *site) {
		s.cluster("second")
		ctx, session, err := s.session(s.T.Context(), "first", raygo.Detached())
		s.check(err)
		put, err := raygo.Put(ctx, randomBytes(7<<20))
		s.check(err)
		id := put.ID()
		s.check(session.Close())
		if files := s.savedFiles(); len(files) != 2 {
			s.T.Errorf("Close has returned, and object %s has the files %v", id, files)
		}
	})
}
