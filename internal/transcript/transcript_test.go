package transcript

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched"
)

// TestEveryKindHasAName holds the lists of kinds.go against sched's own source.
func TestEveryKindHasAName(t *testing.T) {
	files, err := filepath.Glob("../msg/*.go")
	if err != nil {
		t.Fatal(err)
	}
	marker := regexp.MustCompile(`(?m)^func \(\*([A-Z]\w*)\) (event|message)\(\)`)
	found := 0
	for _, file := range files {
		src, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range marker.FindAllStringSubmatch(string(src), -1) {
			found++
			kinds := map[string]map[string]reflect.Type{"event": events, "message": messages}[m[2]]
			if kinds[kindName(m[1])] == nil {
				t.Errorf("msg.%s is missing in kinds.go", m[1])
			}
		}
	}
	if found != len(events)+len(messages) {
		t.Errorf("%d kinds in the source, %d in kinds.go", found, len(events)+len(messages))
	}
}

// TestTextSaysAll fills every field of every kind, and reads back what was written.
func TestTextSaysAll(t *testing.T) {
	for _, kinds := range []map[string]reflect.Type{events, messages} {
		for name, kind := range kinds {
			v := reflect.New(kind)
			fillAll(v.Elem(), 0)
			text := Text(v.Interface())
			got, err := parseNamed(text, kinds)
			if err != nil {
				t.Errorf("%s: %v", name, err)
				continue
			}
			if again := Text(got.Interface()); again != text {
				t.Errorf("%s:\n%s\nis read as\n%s", name, text, again)
			}
		}
	}
}

// fillAll sets a value and all in it to something that is not empty.
func fillAll(v reflect.Value, depth int) {
	switch v.Interface().(type) {
	case []byte:
		v.SetBytes([]byte("some bytes"))
		return
	case model.Code:
		v.Set(reflect.ValueOf(model.CodeApp))
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if depth < 6 {
			v.Set(reflect.New(v.Type().Elem()))
			fillAll(v.Elem(), depth+1)
		}
	case reflect.Interface:
		v.Set(reflect.ValueOf(&msg.RollCall{Number: 7}))
	case reflect.Struct:
		for i := range v.NumField() {
			fillAll(v.Field(i), depth+1)
		}
	case reflect.Map:
		k, x := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fillAll(k, depth+1)
		fillAll(x, depth+1)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(k, x)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fillAll(v.Index(0), depth+1)
		fillAll(v.Index(1), depth+1)
	case reflect.Array:
		for i := range v.Len() {
			v.Index(i).SetUint(uint64(i + 1))
		}
	case reflect.String:
		v.SetString(`zone = "eu" (1)`)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float64:
		v.SetFloat(0.1)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(3)
	default:
		v.SetInt(1_500_000_001)
	}
}

func TestWhatWasRecordedIsPlayedAgain(t *testing.T) {
	cfg := sched.Config{Self: "self", Seed: 1, Resources: msg.Resources{CPU: 2 * model.Unit, Memory: 1 << 30}}
	var file bytes.Buffer
	r := NewRecorder(&file, 1<<20, cfg)
	core, now := sched.New(cfg), time.Now()
	options := model.DefaultOptions()
	options.Env = map[string]string{"TOKEN": "a secret"}
	var want []string
	job, task := model.JobID{1}, model.NewTaskID(model.JobID{1}, 1, 1)
	for i, ev := range []msg.Event{
		&msg.JobStarted{Job: job, Driver: 1},
		&msg.ClassDefined{Class: 1, Job: job, Function: "main.double", Options: options},
		&msg.Submit{Task: task, Class: 1, Proc: 1, Args: []byte("a secret")},
		&msg.WorkerStarted{Worker: 1, Proc: 2, PID: 3},
		&msg.Result{
			Worker: 1, Task: task, Award: 1, Run: time.Millisecond,
			Outcomes: []msg.Outcome{{Value: msg.Value{Kind: msg.Inline, Bytes: []byte("42")}}},
		},
	} {
		at := now.Add(time.Duration(i/2) * time.Millisecond)
		r.Event(at, ev)
		for _, e := range core.Step(at, ev) {
			want = append(want, reflect.TypeOf(e).Elem().Name())
		}
	}
	if err := r.Err(); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(file.String(), "secret") {
		t.Error("the recording has arguments or variables")
	}
	var got []string
	err := Play(&file, func(s *Step) error {
		for _, e := range s.Effects {
			got = append(got, reflect.TypeOf(e).Elem().Name())
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(want, "Ended") || !slices.Equal(got, want) {
		t.Errorf("played:\n%v\nseen when it was recorded:\n%v", got, want)
	}
}

func TestAGuessOfAVariableCannotBeTestedInAnotherProcess(t *testing.T) {
	written := func(password string) string {
		return Text(&msg.StartWorker{Env: map[string]string{"PASSWORD": password}})
	}
	recorded := written("1234")
	if recorded != written("1234") || recorded == written("1235") {
		t.Error("a replay cannot tell which values are equal")
	}
	ours := sumKey
	t.Cleanup(func() { sumKey = ours })
	sumKey = sync.OnceValue(rand.Text)
	if recorded == written("1234") {
		t.Errorf("every process writes %s", recorded)
	}
}

func TestARecordingIsBounded(t *testing.T) {
	var file bytes.Buffer
	r := NewRecorder(&file, 300, sched.Config{})
	for range 1000 {
		r.Event(time.Now(), &msg.Tick{})
	}
	if err := r.Err(); err != nil || file.Len() > 400 || !strings.HasSuffix(file.String(), "limit\n") {
		t.Errorf("%v: %d bytes that end with %q", err, file.Len(), file.Bytes()[max(0, file.Len()-60):])
	}
}

// FuzzPlay checks that text which is no transcript is refused, and that what is read as an
// event is written in the same way.
func FuzzPlay(f *testing.F) {
	for _, kind := range events {
		v := reflect.New(kind)
		fillAll(v.Elem(), 0)
		f.Add(Text(v.Interface()))
	}
	f.Add("submit task=01/1/1 deps=[01/1/2.0 01/1/3.all] args=#12")
	f.Fuzz(func(t *testing.T, text string) {
		ev, err := parseEvent(text)
		if err != nil {
			return
		}
		once := Text(ev)
		again, err := parseEvent(once)
		if err != nil {
			t.Fatalf("%q was read, its text %q is not: %v", text, once, err)
		}
		if twice := Text(again); twice != once {
			t.Fatalf("%q becomes %q", once, twice)
		}
	})
}

func TestTheEndOfAJobShowsItsPaths(t *testing.T) {
	done := &msg.JobDone{Paths: &msg.Paths{Detours: [msg.Detours]int{7}}}
	if text := Text(done); !strings.Contains(text, "detours=[7 0") {
		t.Error(text)
	}
}
