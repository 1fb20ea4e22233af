package ipc

import (
	"encoding/hex"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
)

var update = flag.Bool("update", false, "write testdata anew")

func sampleTask() model.TaskID {
	return model.NewTaskID(model.JobID{1, 2, 3, 4, 5, 6, 7, 8}, 0x0102030405060708, 9)
}

// samples are one frame of each binary layout; their bytes are golden.
func samples() map[string][]byte {
	task := sampleTask()
	obj := task.Object(3)
	inline := Value{Kind: ValueInline, Format: FormatRaw, Bytes: []byte("abc")}
	stored := Value{Kind: ValueStored, ID: obj, Offset: 4096, Size: 1 << 20}
	args := []Arg{
		{Kind: ArgInline, Bytes: []byte{1}}, {Kind: ArgRef, Refs: []model.ObjectID{obj}},
		{Kind: ArgGather, Refs: []model.ObjectID{obj, obj}}, {Kind: ArgStream, Stream: task},
	}
	raw := AppendArgs(nil, args, []model.ObjectID{obj})
	failure := Value{Kind: ValueFailed, Code: model.CodeApp, Bytes: Marshal(model.Fail(model.CodeApp, "no"))}
	return map[string][]byte{
		"submit": AppendSubmit(nil, &Submit{Task: task, Class: 7, Parent: task, Args: Args{Raw: raw}}),
		"execute": AppendExecute(nil, &Execute{
			Task: task, Attempt: 1, Award: 2, Class: 3, Args: Args{Raw: raw},
			Values: []Resolved{{obj, inline}, {obj, stored}},
		}),
		"result": AppendResult(nil, &Result{
			Task: task, Award: 2, Status: StatusOK, RunNanos: 5, Items: 1, Outcomes: []Outcome{
				{Index: 0, Value: Value{Kind: ValueComposite, Parts: 2}},
				{Index: 1, Value: failure, Nested: []model.ObjectID{obj}},
			},
		}),
		"yield":        AppendYield(nil, &Yield{Task: task, Award: 2, Outcome: Outcome{Index: 4, Value: inline}}),
		"ready":        AppendReady(nil, obj, &Value{Kind: ValueElsewhere, Size: 9}),
		"put":          AppendPut(nil, obj, &inline, []model.ObjectID{obj}),
		"alloc":        AppendAlloc(nil, obj, 1<<30),
		"replicate":    AppendReplicate(nil, obj, 3),
		"want":         AppendWant(nil, WantLocal, []model.ObjectID{obj}),
		"release":      AppendIDs(nil, TypeRelease, []model.ObjectID{obj, obj}),
		"keep":         AppendIDs(nil, TypeKeep, []model.ObjectID{obj}),
		"blocked":      AppendBlocked(nil, Mark{Task: task, Award: 2, Arg: uint8(BlockWait)}),
		"returned":     AppendReturned(nil, []Mark{{Task: task, Award: 2}}),
		"cancel":       AppendCancel(nil, CancelRequest{Request: 1, Task: task, Force: true, Recursive: true}),
		"cancelled":    AppendCancelled(nil, 1, CancelStopped),
		"stream_taken": AppendStreamMark(nil, TypeStreamTaken, task, 5),
		"stream_state": AppendStreamState(nil, &StreamState{Task: task, Produced: 5, Ended: true, Failure: failure}),
		"limits":       AppendLimits(nil, Limits{Halt: true, Inline: 4096}),
		"hello": inVersion1(AppendHello(nil,
			&Hello{Role: RoleDriver, Program: "p", Functions: map[string]string{"main.f": "s"}})),
		"goodbye": AppendBody(nil, TypeGoodbye, &Goodbye{State: JobFailed, Reason: "no"}),
		"context_over": AppendBody(nil, TypeContextOver,
			&ContextOver{Calls: []uint32{1, 4}, Why: model.Fail(model.CodeCancelled, "no")}),
		"class": AppendNumbered(nil, TypeClass, 7, &Class{Function: "main.f", Options: model.DefaultOptions()}),
	}
}

func inVersion1(hello []byte) []byte {
	copy(hello[headerLen+len(helloMagic):], []byte{1, 0, 1, 0})
	return hello
}

// The bytes of version 1 never change: the programs in stored jobs speak them.
func TestGoldenBytes(t *testing.T) {
	for name, b := range samples() {
		path := filepath.Join("testdata", "v1", name+".hex")
		if *update {
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(hex.EncodeToString(b)+"\n"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if got := hex.EncodeToString(b); got != strings.TrimSpace(string(want)) {
			t.Errorf("%s: the bytes changed\n got %s\nwant %s", name, got, want)
		}
	}
}

func TestRoundTrip(t *testing.T) {
	all := samples()
	s, err := ParseSubmit(all["submit"][headerLen:])
	if err != nil || s.Class != 7 || s.Parent != sampleTask() || len(s.Args.List) != 4 || len(s.Args.Nested) != 1 {
		t.Fatalf("submit: %+v, %v", s, err)
	}
	again, err := ParseArgs(s.Args.Raw)
	if err != nil || !reflect.DeepEqual(again.List, s.Args.List) {
		t.Fatalf("args: %+v, %v", again, err)
	}
	e, err := ParseExecute(all["execute"][headerLen:])
	if err != nil || len(e.Values) != 2 || e.Values[1].Value.Offset != 4096 ||
		string(e.Values[0].Value.Bytes) != "abc" {
		t.Fatalf("execute: %+v, %v", e, err)
	}
	r, err := ParseResult(all["result"][headerLen:])
	if err != nil || len(r.Outcomes) != 2 || r.Outcomes[0].Value.Parts != 2 ||
		r.Outcomes[1].Value.Code != model.CodeApp {
		t.Fatalf("result: %+v, %v", r, err)
	}
	st, err := ParseStreamState(all["stream_state"][headerLen:])
	if err != nil || !st.Ended || st.Failure.Kind != ValueFailed {
		t.Fatalf("stream state: %+v, %v", st, err)
	}
}

// behaviour 233
func TestVersionsThatDoNotMeet(t *testing.T) {
	b := AppendHello(nil, &Hello{Role: RoleDriver})[headerLen:]
	b[5], b[6], b[7], b[8] = 0xff, 0x00, 0xff, 0x00 // speaks 255 to 255
	_, _, err := ParseHello(b)
	if err == nil || !strings.Contains(err.Error(), "255") || !strings.Contains(err.Error(), "protocol 2)") {
		t.Fatalf("the refusal does not name both versions: %v", err)
	}
}

// Appended bytes are of a newer minor version and are ignored.
func TestTrailingBytesIgnored(t *testing.T) {
	b := append(samples()["cancel"], 1, 2, 3)
	if r, err := ParseCancel(b[headerLen:]); err != nil || !r.Force {
		t.Fatalf("%+v, %v", r, err)
	}
}

func FuzzParse(f *testing.F) {
	for _, b := range samples() {
		f.Add(b[4], b[headerLen:])
	}
	f.Fuzz(func(t *testing.T, kind byte, p []byte) {
		switch Type(kind) {
		case TypeSubmit:
			if s, err := ParseSubmit(p); err == nil {
				again, err := ParseSubmit(AppendSubmit(nil, &s)[headerLen:])
				if err != nil || !reflect.DeepEqual(again.Args.List, s.Args.List) {
					t.Fatalf("submit does not survive a round trip: %v", err)
				}
			}
		case TypeForget:
			_, _ = ParseForget(p)
		case TypeExecute:
			_, _ = ParseExecute(p)
		case TypeResult:
			if r, err := ParseResult(p); err == nil {
				again, err := ParseResult(AppendResult(nil, &r)[headerLen:])
				if err != nil || !reflect.DeepEqual(again, r) {
					t.Fatalf("result does not survive a round trip: %v", err)
				}
			}
		case TypeYield:
			_, _ = ParseYield(p)
		case TypeReady, TypeAlloced:
			_, _ = ParseAlloced(p)
		case TypePut:
			_, _, _ = ParsePut(p)
		case TypeAlloc:
			_, _, _ = ParseAlloc(p)
		case TypeReplicate:
			_, _, _ = ParseReplicate(p)
		case TypeWant:
			_, _, _ = ParseWant(p)
		case TypeReturned:
			_, _ = ParseReturned(p)
		case TypeStreamState:
			_, _ = ParseStreamState(p)
		case TypeHello:
			_, _, _ = ParseHello(p)
		case TypeClass:
			var c Class
			_, _ = ParseNumbered(p, &c)
		case TypeWelcome:
			_, _ = readWelcome(TypeWelcome, p)
		case TypeCancel:
			_, _ = ParseCancel(p)
		default:
			_, _ = ParseIDs(p)
			_, _ = ParseMark(p)
			_, _, _ = ParseStreamMark(p)
			_, _, _ = ParseCancelled(p)
			_, _ = ParseLimits(p)
		}
	})
}

// What a call belongs to is no argument, and whoever does not look for it does not see it.
func TestSpanOfACall(t *testing.T) {
	in := SpanContext{Trace: [16]byte{1, 15: 2}, Span: [8]byte{3, 7: 4}, Sampled: true}
	plain := AppendArgs(nil, []Arg{{Kind: ArgInline, Bytes: []byte("abc")}}, nil)
	raw := append(AppendSpan([]byte{plain[0] + 1}, &in), plain[1:]...)
	a, err := ParseArgs(raw)
	if err != nil || len(a.List) != 1 || string(a.List[0].Bytes) != "abc" || SpanOf(a.Raw) != in {
		t.Errorf("%+v of %+v, %v", SpanOf(a.Raw), a, err)
	}
	if got := SpanOf(plain); !got.IsZero() {
		t.Errorf("a call without one belongs to %+v", got)
	}
	if _, err := ParseArgs(append(AppendSpan([]byte{3}, &in), raw[1:]...)); !errors.Is(err, ErrFrame) {
		t.Errorf("two in one call: %v", err)
	}
	if AttemptSpan(sampleTask(), 0) == AttemptSpan(sampleTask(), 1) {
		t.Error("two attempts have one span")
	}
}
