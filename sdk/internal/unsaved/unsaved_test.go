package unsaved

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"
)

type order struct {
	Price int
	paid  bool
}

type shop struct {
	mu     sync.Mutex
	Orders []*order
	Opened time.Time
	Names  []string
	index  map[string]int // load rebuilds it
	total  int            `raygo:"-"`
	next   int
	notes  []struct{ Text string }
}

func load(checkpoint []byte) any {
	s := &shop{index: map[string]int{}}
	if json.Unmarshal(checkpoint, s) != nil && gob.NewDecoder(bytes.NewReader(checkpoint)).Decode(s) != nil {
		return nil
	}
	for i, name := range s.Names {
		s.index[name] = i
	}
	return s
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestAFieldThatAnEncoderSkipsIsRefusedOnceItHasAValue(t *testing.T) {
	for want, change := range map[string]func(*shop){
		"":                    func(s *shop) { s.Names, s.index, s.total = []string{"a"}, map[string]int{"a": 0}, 1 },
		"field next of shop":  func(s *shop) { s.next = 2 },
		"field notes of shop": func(s *shop) { s.notes = make([]struct{ Text string }, 1) },
	} {
		w, s := New(reflect.TypeFor[*shop](), false, load), &shop{mu: sync.Mutex{}}
		check := func() error {
			b, _ := json.Marshal(s)
			return w.Check(s, b)
		}
		for range 5 {
			wantError(t, check(), "")
		}
		change(s)
		wantError(t, check(), want)
		wantError(t, check(), want)
	}
}

func TestASkippedFieldInsideTheStateIsRefused(t *testing.T) {
	s := &shop{Orders: []*order{{paid: true}}}
	var asGob bytes.Buffer
	if err := gob.NewEncoder(&asGob).Encode(s); err != nil {
		t.Fatal(err)
	}
	asJSON, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	for checkpoint, want := range map[string]string{
		asGob.String():     "field paid of order",
		string(asJSON):     "field paid of order",
		"\x00\x00\x00\x02": "",
	} {
		wantError(t, New(reflect.TypeFor[*shop](), false, load).Check(s, []byte(checkpoint)), want)
	}
}

func TestAStructIsCheckedInTheFirstCheckpointThatHasIt(t *testing.T) {
	type customer struct {
		Name string
		seen map[string]struct{}
	}
	type club struct{ Customers []customer }
	w, s := New(reflect.TypeFor[*club](), false, nil), &club{}
	check := func() error {
		b, _ := json.Marshal(s)
		return w.Check(s, b)
	}
	for range 5 {
		wantError(t, check(), "")
	}
	s.Customers = []customer{{"Ann", map[string]struct{}{"tea": {}}}}
	wantError(t, check(), "field seen of customer")
}

func (*shop) restock(until <-chan struct{}) { <-until }

// startRestocking starts several goroutines. Those of the previous test may end just now, and must not even the count.
func startRestocking(t *testing.T) {
	t.Helper()
	for range 16 {
		go new(shop).restock(t.Context().Done())
	}
}

func TestWhatAnActorDoesToItsProcessIsRefused(t *testing.T) {
	for want, change := range map[string]func(*testing.T){
		"a goroutine":               startRestocking,
		"environment variable SHOP": func(t *testing.T) { t.Setenv("SHOP", "open") },
		"working folder":            func(t *testing.T) { t.Chdir(t.TempDir()) },
	} {
		t.Run(want, func(t *testing.T) {
			w := New(reflect.TypeFor[*shop](), true, load)
			for range 5 {
				wantError(t, w.Check(&shop{}, nil), "")
			}
			change(t)
			for range 2 {
				wantError(t, w.Check(&shop{}, nil), want)
			}
		})
	}
}
