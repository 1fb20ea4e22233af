package job

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// author makes up entries. Most fit the state, and some are stale or senseless.
type author struct {
	*rand.Rand
	s   *State
	seq uint32
}

func oneOf[T any](a *author, all ...T) T { return all[a.IntN(len(all))] }

func (a *author) task() model.TaskID { return taskID(a.seq - min(a.seq, a.Uint32N(8))) }

func (a *author) object() model.ObjectID {
	return a.task().Object(oneOf[uint32](a, 0, 0, 0, 0, 1, 2, model.CompletedIndex))
}

func (a *author) objects() []model.ObjectID {
	return []model.ObjectID{a.object(), a.object()}[:a.IntN(3)]
}

func (a *author) outcome(t model.TaskID, i uint32) msg.Outcome {
	big := stored(t.Object(i))
	return msg.Outcome{Index: i, Value: oneOf(a, inline("v"), big, big), Nested: oneOf(a, nil, nil, a.objects())}
}

func (a *author) next() Entry {
	proc, peer := oneOf(a, driver, driver, 2), oneOf(a, "a", "b", "c")
	tasks := append(slices.Collect(a.s.Tasks), a.s.lingering...)
	switch n := a.IntN(10); {
	case n < 5 && len(tasks) > 0:
		return a.advance(oneOf(a, tasks...), peer)
	case n == 5:
		e := submit(a.seq+1, oneOf[msg.ClassID](a, plain, pair, generator, fixed), a.objects()...)
		e.Proc, e.Parent, e.Nested, e.Args = proc, a.task(), a.objects(), []byte("args")
		a.seq++
		return oneOf[Entry](a, e, e, e, &Put{Object: result(a.seq), Proc: proc, Value: stored(result(a.seq))})
	case n == 6:
		return &Want{Proc: proc, Objects: a.objects()}
	}
	yes := a.IntN(3) == 0
	return oneOf[Entry](a,
		&Join{2, peer}, &Leave{proc}, &PeerLost{Peer: peer}, &Elect{peer, a.s.Term + 1},
		&Borrow{Proc: proc, Objects: a.objects(), ForJob: yes}, &Release{Proc: proc, Objects: a.objects(), ForJob: yes},
		&Cancel{Proc: proc, Task: a.task(), Force: yes, Recursive: a.IntN(2) == 0},
		&StreamOpen{Proc: proc, Task: a.task()}, &StreamClose{Proc: proc, Task: a.task()},
		&StreamTaken{Proc: proc, Task: a.task(), N: a.Uint32N(3)},
		&FetchLost{Proc: proc, Object: a.object(), Denied: []string{peer}}, &Remind{a.object()},
		&Copy{a.object(), peer, yes}, &Drop{a.object(), peer}, &Damage{Object: a.object()},
		&Name{a.object(), peer, "cid"}, &Replicate{a.object(), 2}, &Abort{Task: a.task()},
	)
}
func (a *author) advance(t *Task, peer string) Entry {
	switch {
	case t.At == "" && t.LacksArgs():
		return &Stall{t.ID}
	case t.At == "" && t.Number == plain && !t.Rebuilt && a.IntN(4) == 0:
		return &Reuse{t.ID, stored(a.object())}
	case t.At == "":
		return &Give{t.ID, peer}
	case t.Cancel != nil && a.IntN(2) == 0:
		return &Overdue{Task: t.ID, Award: t.Award}
	case t.options().Generator && t.Reached < 2:
		return &Yield{Peer: t.At, Yielded: msg.Yielded{
			Task: t.ID, Award: t.Award, Outcome: a.outcome(t.ID, t.Reached),
		}}
	}
	e := &End{Peer: t.At, TaskResult: msg.TaskResult{Task: t.ID, Award: t.Award}}
	switch {
	case a.IntN(4) == 0:
		e.Status = oneOf(a, model.StatusDied, model.StatusNotStarted, model.StatusRetry)
		e.Missing, e.Denied = t.Deps, []string{peer}
		e.Outcomes = []msg.Outcome{{Value: failure(model.CodeApp, "no")}}
	case t.Number == plain:
		e.Outcomes = []msg.Outcome{a.outcome(t.ID, 0)}
	case t.Number == pair:
		e.Outcomes = []msg.Outcome{
			{Value: msg.Value{Kind: msg.Composite, Parts: 2}}, a.outcome(t.ID, 1), a.outcome(t.ID, 2),
		}
	}
	return e
}

func encode(entries iter.Seq[Entry]) (log []byte) {
	for e := range entries {
		log = Append(log, e)
	}
	return log
}

func replay(tb testing.TB, log []byte) *State {
	tb.Helper()
	s := New(jobID)
	if err := s.Replay(log); err != nil {
		tb.Fatal(err)
	}
	return s
}

// stuck finds what would never go on after an entry.
func stuck(s *State, last Entry) error {
	if e, ok := last.(*Stall); ok && s.placing(e.Task) != nil && s.Task(e.Task).LacksArgs() {
		return fmt.Errorf("task %s is ready again and still lacks arguments", e.Task)
	}
	for o := range s.Objects {
		if o.Value.Kind == msg.None && s.Task(o.ID.Task()) == nil {
			return fmt.Errorf("object %s has no value, and no task makes it", o.ID)
		}
	}
	return nil
}

// An owner, a follower that has the whole log, and one that starts from a snapshot again and again
// must not only look alike. They must answer all later entries alike.
func TestASnapshotIsAsGoodAsTheLog(t *testing.T) {
	for seed := range uint64(50) {
		log := encode(slices.Values(opening()))
		owner, restored := replay(t, log), replay(t, log)
		a := &author{Rand: rand.New(rand.NewPCG(seed, 0)), s: owner}
		for i := range 400 {
			e := a.next()
			log = Append(log, e)
			if want, got := describe(owner.Apply(e, nil)), describe(restored.Apply(e, nil)); got != want {
				t.Fatalf("seed %d, entry %d: %T leads to %q, but after a snapshot to %q", seed, i, e, want, got)
			}
			if err := cmp.Or(owner.Check(), stuck(owner, e)); err != nil {
				t.Fatalf("seed %d, entry %d, %T: %v", seed, i, e, err)
			}
			if a.IntN(20) == 0 {
				restored = replay(t, encode(restored.Snapshot()))
			}
		}
		for from, s := range map[string]*State{"snapshots": restored, "the log": replay(t, log)} {
			if !bytes.Equal(encode(s.Snapshot()), encode(owner.Snapshot())) || s.Load != owner.Load {
				t.Fatalf("seed %d: the state from %s is not the owner's", seed, from)
			}
		}
	}
}

// fill gives every encoded field a value, and returns the fields' names and kinds in their order.
func fill(t *testing.T, sh *shape, v reflect.Value) string {
	switch sh.kind {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int64:
		v.SetInt(-3)
	case reflect.Uint64:
		v.SetUint(200)
	case reflect.String:
		v.SetString("\xff")
	case reflect.Array:
		v.Bytes()[0] = 1
		return fmt.Sprint("id", v.Len())
	case reflect.Pointer:
		v.Set(reflect.New(sh.elem.typ))
		return fill(t, sh.elem, v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(sh.typ, 2, 2))
		return "[]" + fill(t, sh.elem, v.Index(1))
	case reflect.Map:
		elem := reflect.New(sh.elem.typ).Elem()
		layout := fill(t, sh.elem, elem)
		v.Set(reflect.MakeMap(sh.typ))
		v.SetMapIndex(reflect.ValueOf("key"), elem)
		return "map of " + layout
	default:
		if len(sh.fields) == 0 && sh.typ.Size() > 0 {
			t.Errorf("nothing of a %s is encoded", sh.typ)
		}
		for i := range sh.typ.NumField() {
			name := sh.typ.Name() + "." + sh.typ.Field(i).Name
			local := slices.Contains([]string{
				"Task.Soft", "Actor.Soft", "Borrow.Resumes", "Failure.Reason", "Failure.Object", "Failure.Host",
				"Failure.Missing", // Only workers set it, and the log has their failures as bytes.
				"MethodOptions.ReadOnly", "Borrow.Visits", "ActorOptions.OfJob", "MethodOptions.AllOutput",
				"TaskResult.Worker", "TaskResult.Started", "Strategy.Prefer", "Strategy.Spread",
				"Options.MaxConcurrent", "Options.LimitOf", // see msg.ForLog
				"Options.Origin",                    // Without it, the next owner learns by name.
				"Yielded.Digest", "Yielded.Lenient", // see NewYield
				"Cancel.IfWaiting",           // The owner logs what it has led to.
				"Want.Results", "Want.Award", // A Want that has these is not logged.
				// The owner logs what these lead to.
				"Submit.Detour", "Submit.Published", "Submit.Host", "Put.WasPrivate", "Put.Stream",
			}, name)
			encoded := slices.ContainsFunc(sh.fields, func(f *shape) bool { return f.index == i })
			if sh.typ.Field(i).IsExported() && !local && !encoded {
				t.Errorf("%s is not encoded", name)
			}
		}
		var fields []string
		for _, f := range sh.fields {
			fields = append(fields, sh.typ.Field(f.index).Name+" "+fill(t, f, v.Field(f.index)))
		}
		return "{" + strings.Join(fields, ", ") + "}"
	}
	return sh.typ.Kind().String()
}

var rewrite = flag.Bool("rewrite", false, "write testdata/layout.txt anew")

// Logs outlive the version that wrote them, and their fields go by position.
func TestEveryFieldSurvivesAndStaysInItsPlace(t *testing.T) {
	var layout []byte
	for kind, sh := range shapes {
		v := reflect.New(sh.typ)
		layout = fmt.Appendln(layout, kind, sh.typ.Name(), fill(t, sh, v.Elem()))
		e, _ := v.Interface().(Entry)
		log := Append(nil, e)
		if got := (&reader{rest: log}).entry(); !reflect.DeepEqual(got, e) {
			t.Errorf("wrote %+v, read %+v", e, got)
		}
		for n := 1; n < len(log); n++ {
			if err := New(jobID).Replay(log[:n]); !errors.Is(err, ErrBadLog) {
				t.Fatalf("%T cut off at byte %d: %v", e, n, err)
			}
		}
	}
	const file = "testdata/layout.txt"
	if *rewrite {
		if err := os.WriteFile(file, layout, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if was, err := os.ReadFile(file); err != nil || !bytes.Equal(was, layout) {
		t.Errorf("the entries differ from %s (%v). Run go test ./sched/internal/job -rewrite, and check in the diff "+
			"that kinds and fields were only added at the end", file, err)
	}
}
func TestUnknownKindsAndFieldsAreRefused(t *testing.T) {
	leave := Append(nil, &Leave{})[0]
	for _, log := range [][]byte{{byte(len(kinds)), 0}, {leave, 0b10, 1}} {
		if err := New(jobID).Replay(log); !errors.Is(err, ErrBadLog) {
			t.Errorf("%v: %v", log, err)
		}
	}
}

// Any bytes are refused, or are entries that can be written and read again.
func FuzzEntries(f *testing.F) {
	a := &author{Rand: rand.New(rand.NewPCG(1, 0)), s: replay(f, encode(slices.Values(opening())))}
	for range 60 {
		e := a.next()
		f.Add(Append(nil, e))
		a.s.Apply(e, nil)
	}
	f.Add(encode(a.s.Snapshot()))
	f.Fuzz(func(t *testing.T, log []byte) {
		r := reader{rest: log}
		for e := r.entry(); !r.bad; e = r.entry() {
			again := reader{rest: Append(nil, e)}
			if got := again.entry(); again.bad || len(again.rest) > 0 || !reflect.DeepEqual(got, e) {
				t.Fatalf("wrote %+v, read %+v", e, got)
			}
		}
	})
}

// BenchmarkLog is what one task costs a detached job: at its owner, and at each follower.
func BenchmarkLog(b *testing.B) {
	entries := []Entry{submit(1, plain), &Give{taskID(1), "a"}, done(1, "a", 1, inline("value")), release(1)}
	log := encode(slices.Values(entries))
	b.Run("append", func(b *testing.B) {
		for b.Loop() {
			log = log[:0]
			for _, e := range entries {
				log = Append(log, e)
			}
		}
		b.ReportMetric(float64(len(log)), "B/task")
	})
	b.Run("replay", func(b *testing.B) {
		const batch = 100
		s, logs := replay(b, encode(slices.Values(opening()))), bytes.Repeat(log, batch)
		for i := 0; i < b.N; i += batch {
			if err := s.Replay(logs); err != nil {
				b.Fatal(err)
			}
		}
	})
}
