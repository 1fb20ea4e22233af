package wire

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
)

var update = flag.Bool("update", false, "write the golden bytes anew")

var (
	job  = model.JobID{1, 2, 3, 4, 5, 6, 7, 8}
	task = model.NewTaskID(job, model.ProcID(0xa1b2c3d4<<32|7), 42)
	obj  = task.Object(1)
)

// samples are one message of each kind with every field set that it has.
func samples() map[Kind]any {
	opts := model.DefaultOptions()
	opts.Custom = map[string]model.Quantity{"b": 1, "a": 2}
	value := msg.Value{Kind: msg.Inline, Format: 1, Bytes: []byte("value"), Size: 5}
	stored := msg.Value{Kind: msg.Stored, Format: 2, Size: 1 << 20, Store: obj}
	failure := model.Fail(model.CodePeerDied, "it died")
	source := msg.Source{Object: obj, Size: 1 << 20, Format: 2, CID: "bafy", Holders: []string{"p1", "p2"}}
	return map[Kind]any{
		KindJobOpen: &msg.JobOpen{Job: job, Info: []byte("info")},
		KindJobOver: &msg.JobOver{Job: job, Reason: "its driver ended"},
		KindClassOf: &msg.ClassOf{Class: 3, Job: job, Function: "main.square", Options: opts, Def: []byte("def")},
		KindCall:    &msg.Call{Round: 9, Class: 3, Want: 20, Depth: 1},
		KindBid: &msg.Bid{
			Round: 9, Class: 3, Slots: 4, Program: true, Warm: 2, Used: 0.5,
			Stored: 0.25, Reason: "none",
		},
		KindAssign: &msg.Assign{Class: 3, More: true, Tasks: []msg.Assigned{{
			Task: task, Parent: task, Attempt: 1, Award: 2, Depth: 1, Args: []byte("args"),
			Values:  []msg.Resolved{{ID: obj, Value: value}},
			Sources: []msg.Source{source}, From: 1, Taken: 1, Stream: true, Created: 99,
		}}},
		KindFree: &msg.Free{Class: 3},
		KindDone: &msg.Done{
			Results: []msg.TaskResult{{
				Task: task, Award: 2, Status: model.StatusDied, Run: time.Millisecond, Items: 3,
				Outcomes: []msg.Outcome{{Index: 1, Value: stored, Nested: []model.ObjectID{obj}}},
				Failure:  failure, Cancel: model.CancelStopped, Missing: []model.ObjectID{obj}, Denied: []string{"p1"},
			}},
			Stands: []msg.Stand{{Class: 3, Slots: 4, Running: 2, Seen: 100}},
		},
		KindYielded:     &msg.Yielded{Task: task, Award: 2, Outcome: msg.Outcome{Index: 4, Value: value}},
		KindStopTask:    &msg.StopTask{Task: task, Award: 2, Force: true},
		KindBring:       &msg.Bring{Task: task, Sources: []msg.Source{{Object: obj, Size: 9, Holders: []string{"a"}}}},
		KindRecallTasks: &msg.RecallTasks{Class: 3, N: 5},
		KindCreditTask:  &msg.CreditTask{Task: task, N: 6},
		KindProcJoined:  &msg.ProcJoined{Proc: task.Proc(), Job: job},
		KindProcLeft:    &msg.ProcLeft{Proc: task.Proc()},
		KindSubmit: &msg.Submit{
			Task: task, Class: 3, Proc: task.Proc(), Parent: task, Args: []byte("args"), Deps: []model.ObjectID{obj},
		},
		KindNotify: &msg.Notify{
			Proc: task.Proc(), Object: obj, Value: stored, Wanted: true, Mode: 1, Source: &source,
		},
		KindPut:     &msg.Put{Object: obj, Proc: task.Proc(), Value: value, Nested: []model.ObjectID{obj}},
		KindWant:    &msg.Want{Proc: task.Proc(), Mode: 1, Objects: []model.ObjectID{obj}},
		KindBorrow:  &msg.Borrow{Proc: task.Proc(), Objects: []model.ObjectID{obj}, ForJob: true},
		KindRelease: &msg.Release{Proc: task.Proc(), Objects: []model.ObjectID{obj}, ForJob: true},
		KindCancel: &msg.Cancel{
			Request: 1, Proc: task.Proc(), Task: task, Force: true, Recursive: true,
			Calls: []msg.Span{{From: 1, To: 9}}, Why: failure,
		},
		KindStreamOpen:  &msg.StreamOpen{Proc: task.Proc(), Task: task},
		KindStreamTaken: &msg.StreamTaken{Proc: task.Proc(), Task: task, N: 4},
		KindStreamClose: &msg.StreamClose{Proc: task.Proc(), Task: task},
		KindFetchLost: &msg.FetchLost{
			Proc: task.Proc(), Object: obj, Mode: 1, Denied: []string{"p1"}, Failure: failure, Unreadable: true,
		},
		KindReplicate:   &msg.Replicate{Proc: task.Proc(), Object: obj, Copies: 3},
		KindStreamState: &msg.StreamState{Proc: task.Proc(), Task: task, Produced: 5, Ended: true, Failure: value},
		KindCancelled:   &msg.Cancelled{Proc: task.Proc(), Request: 1, Outcome: model.CancelStopped},
		KindLimits:      &msg.Limits{Proc: task.Proc(), Halt: true, Inline: 1000},
		KindHolds:       &msg.Holds{Objects: []model.ObjectID{obj}},
		KindDrops:       &msg.Drops{Objects: []model.ObjectID{obj}},
		KindNamedAs:     &msg.NamedAs{Object: obj, CID: "bafy"},
		KindFreeObjects: &msg.FreeObjects{Objects: []model.ObjectID{obj, obj}},
		KindCopyObject:  &msg.CopyObject{Source: source},
		KindLeaving:     &msg.Leaving{},
		KindSurvey:      &msg.Survey{Job: job, Round: 2, Patience: time.Second},
		KindRoom: &msg.Capacity{
			Job: job, Round: 2, Free: msg.Space{Amounts: map[string]model.Quantity{model.CPU: 1}},
			Soon: msg.Space{GPUs: []model.Quantity{model.Unit, 0}},
		},
		KindReserve: &msg.Reserve{
			Holding: msg.Holding{Group: task, Award: 3}, Patience: time.Second, Bundles: []msg.Bundle{
				{Index: 1, Bundle: model.Bundle{CPU: 1, GPU: 2, Memory: 3, Custom: map[string]model.Quantity{"a": 4}}},
			},
		},
		KindReserved:  &msg.Reserved{Holding: msg.Holding{Group: task, Award: 3}, Refusal: "no room"},
		KindUnreserve: &msg.Unreserve{Group: task, Award: 3},
		KindRegistry: &msg.Registry{Request: &msg.RegistryRequest{
			ID: 1, Op: msg.ClaimName, Key: msg.Key{User: "ann", Namespace: "shop", Name: "stock"}, Job: task.Job(),
		}},
		KindFetched:  &msg.Fetched{Task: task, Award: 3},
		KindRollCall: &msg.RollCall{Number: 3},
		KindPresent:  &msg.Present{Number: 3, Tasks: []model.TaskID{task}},
		KindClassesReleased: &msg.ClassesReleased{
			Classes: []msg.ClassID{3, 4},
		},
		KindOwns: &msg.Owns{
			Job: job, Term: 2, Followers: []string{"p1", "p2"}, Stalled: true, Session: 3, Heard: 4,
		},
		KindReplica: &msg.Replica{Job: job, Log: replica.Message{
			Kind: replica.Piece, From: 1, To: 2, Type: 3, Term: 4, LogTerm: 5, Index: 6, Commit: 7,
			Reject: true, Hint: 8, Entries: []replica.Entry{{Term: 4, Index: 7, Change: true, Data: []byte{1}}},
			Invites: true, Offset: 9, Size: 10,
			Snapshot: &replica.Snapshot{
				Index: 1, Term: 2, Members: []replica.Member{{ID: 1, Peer: "p1", Voter: true}}, LastID: 3,
				State: []byte{2},
			},
		}},
		KindNumbered:   &msg.Numbered{Job: job, N: 8},
		KindCommitted:  &msg.Committed{Job: job, Session: 3, N: 9},
		KindAwaits:     &msg.Awaits{Job: job, Proc: task.Proc(), Objects: []model.ObjectID{obj}},
		KindRejoin:     &msg.Rejoin{Job: job, Term: 2, Session: 3},
		KindScriptRuns: &msg.ScriptRuns{Job: job},
		KindProceed:    &msg.Proceed{Job: job, Tasks: []msg.Mark{{Task: task, Award: 3}}},
		KindInquiry:    &msg.Inquiry{Proc: task.Proc(), Object: obj},
		KindTally: &msg.Tally{Job: job, Finished: 7, Failed: 1, Now: 9, Samples: []msg.Sample{{
			Function: "f", Calls: []msg.PastCall{{Task: task, Actor: &task, Peer: "p", PID: 3, Created: 1, Ended: 8}},
		}}},
		KindOwnerless: &msg.Ownerless{Job: job},
		KindReferral:  &msg.Referral{Job: job, Term: 3, Owner: "b"},
		KindRouteRequest: &msg.RouteRequest{
			Kind: msg.RouteInUse, Route: msg.Route{ID: 9, Proc: task.Proc(), Actor: task}, Ticket: 2, Incarnation: 3,
		},
		KindRouteOrder: &msg.RouteOrder{
			Kind: msg.RouteFence, Route: msg.Route{ID: 9, Proc: task.Proc(), Actor: task}, Ticket: 2, Peer: "b",
			Incarnation: 3,
		},
		KindRouteOpened: &msg.RouteOpened{
			Route: msg.Route{ID: 9, Proc: task.Proc(), Actor: task}, Ticket: 2, Incarnation: 3, Unordered: true,
		},
		KindRouteClass: &msg.RouteClass{Route: 9, Class: msg.ClassOf{
			Class: 4, Job: job, Function: "f", Options: model.Options{Method: &model.MethodOptions{Group: "io"}},
		}},
		KindDirectCalls: &msg.DirectCalls{
			Job: job, Route: 9, WantsReceipt: true, Closed: true,
			Calls: []msg.DirectCall{{Class: 4, Call: msg.Assigned{Task: task, Award: msg.FirstAward, Args: []byte{1}}}},
			Acks:  []msg.DirectAck{{Task: task, Done: true, Items: 2, Taken: 1, Stop: true}},
		},
		KindDirectAnswers: &msg.DirectAnswers{
			Job: job, Route: 9, Received: 5, Publish: []model.TaskID{task}, WantsAcks: true, Closed: true, Finished: 2,
			Failed: 1, Items: []msg.Yielded{{Task: task, Award: msg.FirstAward, Digest: 6}},
			Results: []msg.TaskResult{{Task: task, Award: msg.FirstAward, Outcomes: []msg.Outcome{{Index: 1}}}},
		},
		KindInventory: &msg.Inventory{
			Job: job, Objects: []model.ObjectID{obj}, Tasks: []msg.Mark{{Task: task, Award: 3}}, Last: true,
		},
	}
}

func encoded(t testing.TB, k Kind, v any) []byte {
	t.Helper()
	m, ok := v.(msg.Message)
	if !ok {
		b, err := Frame(k, v)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	var frames [][]byte
	err := Encode(m, func(b []byte) error { frames = append(frames, b); return nil })
	if err != nil || len(frames) != 1 {
		t.Fatalf("encode %T: %d frames, %v", v, len(frames), err)
	}
	return frames[0]
}

// The bytes of a version never change: peers of different builds talk.
func TestGoldenBytes(t *testing.T) {
	for k, v := range samples() {
		path := filepath.Join("testdata", fmt.Sprintf("v%d", Version),
			fmt.Sprintf("%02d_%s.hex", k, strings.ToLower(reflect.TypeOf(v).Elem().Name())))
		have := encoded(t, k, v)
		if *update {
			if err := os.WriteFile(path, []byte(hex.EncodeToString(have)+"\n"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		want, err := hex.DecodeString(strings.TrimSpace(string(text)))
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(have, want) {
			t.Errorf("%T is encoded as\n%x, was\n%x", v, have, want)
		}
		kind, body, err := KindOf(want)
		if err != nil || kind != k {
			t.Fatalf("%T: kind %d, %v", v, kind, err)
		}
		back := reflect.New(reflect.TypeOf(v).Elem()).Interface()
		if err := Decoded(body, back); err != nil || !reflect.DeepEqual(back, v) {
			t.Errorf("%T comes back as %+v, %v", v, back, err)
		}
	}
}

func TestEveryMessageHasAKind(t *testing.T) {
	seen := samples()
	for k := KindJobOpen; k <= KindLimits; k++ {
		m := fresh(k)
		if m == nil || kinds[reflect.TypeOf(m)] != k || seen[k] == nil {
			t.Errorf("kind %d: made %T, of kind %d, sample %T", k, m, kinds[reflect.TypeOf(m)], seen[k])
		}
	}
}

// A batch that is too long for a frame goes as several, in order, and what holds
// for all of it comes last.
func TestBatchesAreSplit(t *testing.T) {
	a := &msg.Assign{Class: 3}
	for i := range 90 {
		a.Tasks = append(a.Tasks, msg.Assigned{Task: model.NewTaskID(job, 1, uint32(i)), Args: make([]byte, 100<<10)})
	}
	var got []msg.Assigned
	frames := 0
	err := Encode(a, func(b []byte) error {
		frames++
		if len(b) > MaxFrame {
			t.Errorf("a frame of %d bytes", len(b))
		}
		m, err := Decode(b)
		if err != nil {
			return err
		}
		part := m.(*msg.Assign)
		got = append(got, part.Tasks...)
		if last := len(got) == len(a.Tasks); part.More == last {
			t.Errorf("after %d tasks more is %v", len(got), part.More)
		}
		return nil
	})
	if err != nil || frames < 3 || !reflect.DeepEqual(got, a.Tasks) {
		t.Errorf("%d frames, %d tasks, %v", frames, len(got), err)
	}
}

// One message that is too long is cut, and put together again.
func TestLongMessagesAreCut(t *testing.T) {
	d := &msg.Done{
		Results: []msg.TaskResult{
			{
				Task: task, Outcomes: []msg.Outcome{
					{Value: msg.Value{Kind: msg.Inline, Bytes: bytes.Repeat([]byte("0123456789"), 1<<20)}},
				},
			},
		},
	}
	var r Reader
	var got msg.Message
	if err := Encode(d, func(b []byte) error {
		_, m, _, err := r.Read(b)
		if m != nil {
			got = m
		}
		return err
	}); err != nil || !reflect.DeepEqual(got, d) {
		t.Errorf("came back as %T, %v", got, err)
	}
	d.Results[0].Outcomes[0].Value.Bytes = make([]byte, MaxMessage+1)
	if err := Encode(d, func([]byte) error { return nil }); !errors.Is(err, ErrTooLarge) {
		t.Errorf("above the limit: %v", err)
	}
}

func TestOneTaskThatIsTooLargeLeavesItsBatchAlone(t *testing.T) {
	tooMany := make([]msg.Resolved, maxElements+1)
	batch := &msg.Assign{Tasks: []msg.Assigned{{Award: 1}, {Award: 2, Values: tooMany}, {Award: 3}}}
	var sent []uint32
	err := Encode(batch, func(frame []byte) error {
		m, err := Decode(frame)
		for _, task := range m.(*msg.Assign).Tasks {
			sent = append(sent, task.Award)
		}
		return err
	})
	large, ok := errors.AsType[*TooLargeError](err)
	if !ok || len(large.Unsent) != 1 || !reflect.DeepEqual(sent, []uint32{1, 3}) {
		t.Fatalf("sent %v: %v", sent, err)
	}
	if left := large.Unsent[0].(*msg.Assign).Tasks; len(left) != 1 || left[0].Award != 2 {
		t.Errorf("%d tasks were not sent, the first with award %d", len(left), left[0].Award)
	}
}

func TestALongAssignNeedsAReaderThatAllowsIt(t *testing.T) {
	a := &msg.Assign{Tasks: []msg.Assigned{{Award: 1, Args: bytes.Repeat([]byte("abc"), MaxMessage/2)}}}
	for _, long := range []bool{true, false} {
		r := Reader{Joiner: Joiner{Long: long}}
		var got msg.Message
		err := Encode(a, func(b []byte) (err error) {
			_, got, _, err = r.Read(b)
			return err
		})
		if long && !reflect.DeepEqual(got, a) || !long && !errors.Is(err, ErrTooLarge) {
			t.Errorf("long %v: came back as %T, %v", long, got, err)
		}
	}
	a.Tasks[0] = msg.Assigned{Values: make([]msg.Resolved, maxElements+1)}
	if err := Encode(a, func([]byte) error { return nil }); !errors.Is(err, ErrTooLarge) {
		t.Errorf("more values than a reader takes: %v", err)
	}
}

func TestPartsWithoutEndAreRefused(t *testing.T) {
	const maxParts = MaxMessage/maxBatch + 1
	r := Reader{Joiner: Joiner{Long: true}}
	part := append([]byte{Version, byte(KindPart), partMore}, make([]byte, maxBatch)...)
	for range maxParts + 1 {
		if _, _, _, err := r.Read(part); err != nil {
			return
		}
	}
	t.Errorf("%d parts of %d bytes were taken", maxParts+1, len(part))
}

func TestBadFrames(t *testing.T) {
	for name, b := range map[string][]byte{
		"empty": nil, "a byte": {Version}, "another version": {9, byte(KindCall)},
		"a body that is no CBOR": {Version, byte(KindCall), 0xff},
		"a list of 2^32":         {Version, byte(KindHolds), 0xa1, 0x01, 0x9a, 0xff, 0xff, 0xff, 0xff},
		"longer than any":        make([]byte, MaxFrame+1),
	} {
		if m, err := Decode(b); !errors.Is(err, ErrFrame) {
			t.Errorf("%s: decoded to %T, %v", name, m, err)
		}
	}
	if m, err := Decode([]byte{Version, 60, 1, 2}); m != nil || err != nil {
		t.Errorf("an unknown kind: %T, %v", m, err)
	}
}

// What decodes encodes again to something that decodes to the same.
func FuzzDecode(f *testing.F) {
	for k, v := range samples() {
		f.Add(encoded(f, k, v))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var r Reader
		_, m, _, err := r.Read(b)
		if err != nil || m == nil {
			return
		}
		if err := Encode(m, func(again []byte) error {
			_, _, err := KindOf(again)
			return err
		}); err != nil {
			t.Fatalf("%T decodes and does not encode: %v", m, err)
		}
	})
}

func BenchmarkAssign(b *testing.B) {
	a := &msg.Assign{Class: 3}
	for i := range 64 {
		a.Tasks = append(a.Tasks, msg.Assigned{
			Task: model.NewTaskID(job, 1, uint32(i)), Award: 1, Args: make([]byte, 64), Created: 1 << 60,
		})
	}
	for b.Loop() {
		if err := Encode(a, func(f []byte) error { _, err := Decode(f); return err }); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/64, "ns/task")
}
