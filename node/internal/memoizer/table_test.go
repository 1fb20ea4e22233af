package memoizer

import (
	"context"
	"errors"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/objects"
)

func inlineArg(s string) ipc.Arg { return ipc.Arg{Kind: ipc.ArgInline, Bytes: []byte(s)} }

// memoStore is a store that has these objects.
func memoStore(t *testing.T, job model.JobID, content ...string) (*objects.Store, []msg.Resolved) {
	t.Helper()
	store, err := objects.Open(objects.Config{Limit: 8 << 20})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- store.Run(ctx) }()
	t.Cleanup(func() { cancel(); <-ended })
	if _, _, err := store.OpenJob(job); err != nil {
		t.Fatal(err)
	}
	var values []msg.Resolved
	for i, s := range content {
		id := model.NewTaskID(job, 1, uint32(i+1)).Object(0)
		_, allocErr := store.Alloc(t.Context(), id, uint64(len(s)))
		_, writeErr := store.WriteUnsealed(id, []byte(s), 0)
		if err := errors.Join(allocErr, writeErr, store.Seal(id)); err != nil {
			t.Fatal(err)
		}
		values = append(values, msg.Resolved{
			ID: id, Value: msg.Value{Kind: msg.Stored, Size: uint64(len(s)), Store: id},
		})
	}
	return store, values
}

// What a key follows from, and what it does not.
func TestMemoKeys(t *testing.T) {
	j := model.NewJobID()
	store, stored := memoStore(t, j, "large", "other", "large")
	small := msg.Resolved{
		ID: model.NewTaskID(j, 1, 9).Object(0), Value: msg.Value{Kind: msg.Inline, Bytes: []byte("large")},
	}
	values := append(stored, small)
	ref := func(i int) ipc.Arg { return ipc.Arg{Kind: ipc.ArgRef, Refs: []model.ObjectID{values[i].ID}} }
	f := &ipc.Class{Function: "f", Signature: "s"}
	key := func(job model.JobID, cl *ipc.Class, list ...ipc.Arg) Key {
		t.Helper()
		k, ok := (&Call{Job: job, Class: cl, Args: list, Values: values}).Key(t.Context(), store)
		if !ok {
			t.Fatal("there is no key")
		}
		return k
	}
	base := key(j, f, ref(0), inlineArg("x"))
	for name, same := range map[string]Key{
		"the same content in the call":              key(j, f, inlineArg("large"), inlineArg("x")),
		"an object with the same content":           key(j, f, ref(2), inlineArg("x")),
		"the same content that is not in the store": key(j, f, ref(3), inlineArg("x")),
	} {
		if same != base {
			t.Errorf("%s makes another key", name)
		}
	}
	env := &ipc.Class{Function: "f", Signature: "s", Options: model.Options{Env: map[string]string{"A": "1"}}}
	for name, other := range map[string]Key{
		"other content":             key(j, f, ref(1), inlineArg("x")),
		"another argument":          key(j, f, ref(0), inlineArg("y")),
		"arguments split elsewhere": key(j, f, ref(0), inlineArg("x"), inlineArg("")),
		"another function": key(j, &ipc.Class{Function: "g", Signature: "s"}, ref(0),
			inlineArg("x")),
		"another signature": key(j, &ipc.Class{Function: "f", Signature: "r"}, ref(0),
			inlineArg("x")),
		"another environment": key(j, env, ref(0), inlineArg("x")),
		"another job":         key(model.NewJobID(), f, ref(0), inlineArg("x")),
	} {
		if other == base {
			t.Errorf("%s makes the same key", name)
		}
	}
	for name, list := range map[string][]ipc.Arg{
		"a stream":            {{Kind: ipc.ArgStream}},
		"a ref without value": {{Kind: ipc.ArgRef, Refs: []model.ObjectID{{1}}}},
	} {
		if _, ok := (&Call{Job: j, Class: f, Args: list, Values: values}).Key(t.Context(), store); ok {
			t.Errorf("%s has a key", name)
		}
	}
}

func TestMemosAreBounded(t *testing.T) {
	m := NewTable()
	job := model.NewJobID()
	ask := func(i int, k byte) msg.Value {
		return m.Find(model.NewTaskID(job, 1, uint32(i)), Key{k, byte(i), byte(i >> 8)}, nil)
	}
	big := make([]byte, 1<<20)
	for i := range 100 {
		if v := ask(i, 1); v.Kind != msg.None {
			t.Fatalf("result %d is known before it was made", i)
		}
		m.Keep(model.NewTaskID(job, 1, uint32(i)), msg.Value{Kind: msg.Inline, Bytes: big})
		if ask(0, 1).Kind != msg.Inline {
			t.Fatalf("what is used most was dropped at %d", i)
		}
	}
	if m.bytes > maxMemoBytes || ask(1, 1).Kind != msg.None || ask(99, 1).Kind != msg.Inline {
		t.Errorf("%d bytes are kept, or not what was used last", m.bytes)
	}
	for i := range 6 * maxMemos { // tasks that never have a result
		ask(i, 2)
		m.Sweep(func(model.TaskID) bool { return true })
	}
	if len(m.asked) > 2*maxMemos {
		t.Errorf("%d questions are remembered", len(m.asked))
	}
	m.EndJob(job)
	if len(m.asked) != 0 {
		t.Errorf("%d questions of a job that ended", len(m.asked))
	}
}

func TestWaitingCallsPushOutNoOther(t *testing.T) {
	const count = 5 * maxMemos
	m, job := NewTable(), model.NewJobID()
	task := func(i int) model.TaskID { return model.NewTaskID(job, 1, uint32(i)) }
	key := func(i int) Key { return Key{byte(i), byte(i >> 8)} }
	for i := range count {
		m.Find(task(i), key(i), nil)
		m.Sweep(func(model.TaskID) bool { return false })
	}
	for i := range 100 {
		m.Keep(task(i), msg.Value{Kind: msg.Inline})
		if m.Find(task(count+i), key(i), nil).Kind != msg.Inline {
			t.Fatalf("result %d was not kept", i)
		}
	}
}

func TestAResultHoldsForOneJob(t *testing.T) {
	m, job, key := NewTable(), model.NewJobID(), Key{1}
	value := msg.Value{Kind: msg.Inline, Bytes: []byte("x")}
	running := model.NewTaskID(job, 1, 1)
	m.Learn(running, key, msg.Value{})
	m.Keep(running, value) // it ends after this peer has taken the job over
	if v := m.Find(model.NewTaskID(job, 1, 2), key, nil); string(v.Bytes) != "x" {
		t.Errorf("its own job finds %v", v)
	}
	if v := m.Find(model.NewTaskID(model.NewJobID(), 1, 1), key, nil); v.Kind != msg.None {
		t.Errorf("another job finds %v", v)
	}
}
