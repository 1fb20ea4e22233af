//go:build slow

package sitetest

import (
	"bytes"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

func mediumPartsFn(context.Context) (parts [][]byte, _ error) {
	for n := range mediumCount {
		parts = append(parts, mediumOf(n))
	}
	return parts, nil
}

var mediumParts = raygo.Func0(mediumPartsFn, raygo.NumReturns(mediumCount))

func (s *site) partsAt(ctx context.Context, at string) mediumRefs {
	return raygo.Unpack(mediumParts.Options(s.onlyAt(at)).Remote(ctx))
}

// seen waits until the program has heard of the values, without a copy at its own peer.
func (s *site) seen(ctx context.Context, refs mediumRefs) mediumRefs {
	_, _, err := raygo.Wait(ctx, slices.Clone(refs), len(refs), raygo.FetchLocal(false))
	s.check(err)
	return refs
}

func (s *site) hasMedium(ctx context.Context, name string, refs mediumRefs) {
	s.T.Helper()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	for n, ref := range refs {
		if b, err := raygo.Get(ctx, ref); err != nil || !bytes.Equal(b, mediumOf(n)) {
			s.T.Fatalf("%s: value %d has %d bytes: %v", name, n, len(b), err)
		}
	}
}

// startSynced starts peers whose logs outlive a power cut.
func (s *site) startSynced(names ...string) {
	for _, name := range names {
		cfg := node.Config{ClusterKeyFile: s.key, JobLog: node.JobLogSync, Bootstrap: []string{s.addr("first")}}
		s.start(name, cfg)
	}
}

// peerWithoutLog waits until a job that "first" owns has its followers, and returns another peer.
func (s *site) peerWithoutLog(job string) string {
	time.Sleep(time.Second)
	var jobs ipc.Rows[ipc.JobRow]
	s.ask("first", ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job}}, &jobs)
	return slices.DeleteFunc(s.names(), func(name string) bool {
		return name == "first" || slices.Contains(jobs.Rows[0].Followers, s.id(name))
	})[0]
}

func (s *site) savedFolders(at string) []string {
	folders, err := filepath.Glob(filepath.Join(s.dir, at, "detached", "*.objects"))
	s.check(err)
	return folders
}

var fivePeers = []string{"first", "second", "third", "fourth", "fifth"}

// The power goes in the moment in which the program hears of the values, and their maker never comes back.
func TestMediumValuesOutlastAPowerCut(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.startSynced(fivePeers...)
		s.whole()
		ctx, session := s.mustSession("first", raygo.Detached())
		job := session.JobID()
		maker := s.peerWithoutLog(job)
		sources, ids := s.mediumSources(ctx, maker), map[string][]string{}
		for _, name := range []string{"puts", "parts"} {
			refs := sources[name]()
			for _, ref := range refs {
				ids[name] = append(ids[name], ref.ID())
			}
			s.seen(ctx, refs)
		}
		for _, name := range fivePeers {
			s.CutPower(name)
		}
		s.startSynced(slices.DeleteFunc(slices.Clone(fivePeers), func(name string) bool { return name == maker })...)
		time.Sleep(10 * time.Second)
		ctx, session = s.mustSession("first", raygo.Attach(job))
		for _, name := range slices.Sorted(maps.Keys(ids)) {
			s.hasMedium(ctx, name, eachMedium(func(n int) raygo.Ref[[]byte] {
				return raygo.RefOf[[]byte](ctx, ids[name][n])
			}))
		}
		s.check(session.EndJob(ctx))
		time.Sleep(time.Second)
		for _, name := range s.names() {
			if left := s.savedFolders(name); len(left) > 0 {
				t.Errorf("after the job's end there is %v", left)
			}
		}
	})
}

func TestAPeerThatMissedTheEndOfAJobDeletesItsValuesAfterAWeek(t *testing.T) {
	testmode.OnlyLong(t)
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third", "fourth")
		ctx, session := s.mustSession("first", raygo.Detached())
		maker := s.peerWithoutLog(session.JobID())
		s.seen(ctx, s.partsAt(ctx, maker))
		s.Kill(maker)
		s.check(session.EndJob(ctx))
		began := time.Now()
		s.restartAll(7*24*time.Hour, maker)
		folders := s.savedFolders(maker)
		if len(folders) != 1 {
			t.Fatalf("at its start it has %v", folders)
		}
		s.check(os.Chtimes(folders[0], began, began)) // Files have the real time.
		time.Sleep(time.Hour + time.Minute)
		if left := s.savedFolders(maker); len(left) > 0 {
			t.Errorf("an hour later it has %v", left)
		}
	})
}

func TestMediumValuesWithoutAReaderOutlastAllPeersButTheOwner(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		made := map[string]mediumRefs{}
		for name, source := range s.mediumSources(ctx, "second") {
			made[name] = s.seen(ctx, source())
		}
		s.Kill("second")
		s.Kill("third")
		for name, refs := range made {
			s.hasMedium(ctx, name, refs)
		}
	})
}

// partsForThird returns values that "second" has made, and whose readers wait at "third".
func (s *site) partsForThird(ctx context.Context) mediumRefs {
	late := lateBytes.Options(s.onlyAt("first")).Remote(ctx, time.Hour)
	parts := s.partsAt(ctx, "second")
	for _, part := range parts {
		firstOf.Options(s.onlyAt("third")).RemoteArgs(ctx, part, late)
	}
	return s.seen(ctx, parts)
}

func TestAMediumValueIsCopiedAgainWhileItsPeerIsStillWaitedFor(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		refs := s.partsForThird(ctx)
		s.Crash("second")
		time.Sleep(13 * time.Second)
		s.Kill("third")
		s.hasMedium(ctx, "parts", refs)
	})
}

func TestTheOwnerTakesTheCopyThatAReaderCannotFetch(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		s.SetLink("second", "third", hosts.Link{Latency: time.Minute})
		refs := s.partsForThird(ctx)
		s.Kill("second")
		s.hasMedium(ctx, "parts", refs)
	})
}

// The program hears only of one reader, which runs where all the pieces were made.
func TestThePiecesOfAPinnedShuffleOutlastTheirPeer(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		left, right := s.partsAt(ctx, "second"), s.partsAt(ctx, "second")
		sums := eachMedium(func(n int) raygo.Ref[[]byte] {
			return firstOf.Options(s.onlyAt("second")).RemoteArgs(ctx, left[n], right[n])
		})
		s.seen(ctx, sums[:1])
		s.Kill("second")
		s.hasMedium(ctx, "left", left)
		s.hasMedium(ctx, "right", right)
	})
}

// postbox is an actor that hands refs from one caller to another.
type postbox struct{ letters chan mediumRefs }

func newPostboxFn(context.Context) (*postbox, error) { return &postbox{make(chan mediumRefs, 1)}, nil }

func (p *postbox) post(_ context.Context, refs mediumRefs) (bool, error) {
	p.letters <- refs
	return true, nil
}

func (p *postbox) collect(context.Context) (mediumRefs, error) { return <-p.letters, nil }

func postPutsFn(ctx context.Context, to raygo.Actor[*postbox]) (bool, error) {
	refs, err := mediumPutsFn(ctx)
	postboxPost.Remote(ctx, to, refs)
	<-ctx.Done()
	return true, err
}

var (
	newPostbox     = raygo.Actor0(newPostboxFn, raygo.NumCPUs(0), raygo.MaxConcurrency(2))
	postboxPost    = raygo.Method1((*postbox).post)
	postboxCollect = raygo.Method0((*postbox).collect)
	postPuts       = raygo.Func1(postPutsFn)
)

func TestPutsThatARunningTaskHasPassedOnOutlastItsPeer(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		box := newPostbox.Options(s.onlyAt("first")).Remote(ctx)
		postPuts.Options(s.onlyAt("second")).Remote(ctx, box)
		refs := got(ctx, s, postboxCollect.Remote(ctx, box))
		s.Kill("second")
		s.hasMedium(ctx, "puts", refs)
	})
}

func TestUnawaitedResultsOfAPinnedTaskOutlastTheirPeer(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		queued := s.partsAt(ctx, "second")
		late := lateBytes.Options(s.onlyAt("third")).Remote(ctx, time.Minute)
		results := eachMedium(func(n int) raygo.Ref[[]byte] { return firstOf.RemoteArgs(ctx, queued[n], late) })
		time.Sleep(3 * time.Second)
		siblings := s.partsAt(ctx, "second")
		got(ctx, s, siblings[0])
		s.Kill("second")
		s.hasMedium(ctx, "beside one that was read", siblings)
		s.hasMedium(ctx, "with readers that wait", results)
	})
}

// latePartsFn ends when all its readers wait. Its last part is small.
func latePartsFn(ctx context.Context) ([][]byte, error) {
	time.Sleep(time.Second)
	parts, err := mediumPartsFn(ctx)
	return append(parts, []byte{1}), err
}

var lateParts = raygo.Func0(latePartsFn, raygo.NumReturns(1+mediumCount))

// The program does not ask about the other parts. It knows that they were made, because one was read.
func TestPartsOutlastTheirPeerOnceOneIsRead(t *testing.T) {
	for _, reader := range []string{"the program", "a task"} {
		t.Run(reader, func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
				s.cluster("second", "third")
				ctx, _ := s.mustSession("first")
				parts := raygo.Unpack(lateParts.Options(s.onlyAt("second")).Remote(ctx))
				late := lateBytes.Options(s.onlyAt("first")).Remote(ctx, time.Minute)
				parts[1] = firstOf.RemoteArgs(ctx, parts[1], late)
				last := parts[mediumCount]
				if reader == "a task" {
					last = firstOf.Options(s.onlyAt("third")).RemoteArgs(ctx, last, last)
				}
				got(ctx, s, last)
				s.Kill("second")
				s.hasMedium(ctx, "parts", parts[:mediumCount])
			})
		})
	}
}

func TestACopyThatTakesItsMakersPlaceGivesTheValueItsCID(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		refs := s.partsForThird(ctx)
		named := func() (n int) {
			var all ipc.Rows[ipc.ObjectRow]
			s.ask("first", ipc.Query{Op: ipc.QueryObjects, Detail: true, Limit: 1000}, &all)
			return len(slices.DeleteFunc(all.Rows, func(row ipc.ObjectRow) bool { return row.CID == "" }))
		}
		if n := named(); n > 0 {
			t.Fatalf("%d values were hashed, though all copies came from their maker", n)
		}
		s.Kill("second")
		s.hasMedium(ctx, "parts", refs)
		if n := named(); n != mediumCount {
			t.Errorf("%d of %d values were checked on their way from the copy", n, mediumCount)
		}
	})
}

func TestAReaderOfMediumValuesTurnsFromASilentMakerToACopy(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		refs := s.partsForThird(ctx)
		got(ctx, s, refs[0])
		s.Crash("second")
		began := time.Now()
		_, err := raygo.GetAll(ctx, refs)
		if took := time.Since(began); err != nil || took > 2*time.Second {
			t.Errorf("after %s: %v", took, err)
		}
	})
}

func manyPutsFn(ctx context.Context, n int) (mediumRefs, error) {
	refs := make(mediumRefs, n)
	var err error
	for i := 0; i < n && err == nil; i++ {
		refs[i], err = raygo.Put(ctx, make([]byte, 9<<10))
	}
	return refs, err
}

var manyPuts = raygo.Func1(manyPutsFn)

func TestMoreMediumValuesThanAreCopiedAtATimeOutlastTheirPeer(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		refs := got(ctx, s, manyPuts.Options(s.onlyAt("second")).Remote(ctx, 1200))
		s.Kill("second")
		_, err := raygo.GetAll(ctx, refs)
		s.check(err)
	})
}

// Invariant 19. The task has ended at its peer long before its results have crossed the slow link.
func TestADrainWaitsForTheCopiesOfMediumResults(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.Link{Latency: time.Millisecond, Bandwidth: 1 << 20}}, func(s *site) {
		s.cluster("second")
		ctx, _ := s.mustSession("first")
		got(ctx, s, medium.Options(s.onlyAt("second")).Remote(ctx, 0))
		parts := raygo.Unpack(lateParts.Options(s.onlyAt("second"), raygo.MaxRetries(0)).Remote(ctx))
		time.Sleep(time.Second / 2)
		s.check(s.running["second"].Drain(s.T.Context()))
		s.Kill("second")
		s.hasMedium(ctx, "parts", parts[:mediumCount])
	})
}
