package unsaved

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"reflect"
	"slices"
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
	byName map[string]*order
	total  int `raygo:"-"`
	next   int
}

func TestFieldsThatAnEncoderSkips(t *testing.T) {
	s := &shop{mu: sync.Mutex{}, Orders: []*order{{paid: true}}, byName: nil, total: 1, next: 2}
	var asGob bytes.Buffer
	if err := gob.NewEncoder(&asGob).Encode(s); err != nil {
		t.Fatal(err)
	}
	asJSON, err := json.Marshal(s)
	if err != nil {
		t.Fatal(err)
	}
	for checkpoint, want := range map[string][]string{
		asGob.String():           {"shop.next", "order.paid"},
		string(asJSON):           {"shop.next", "order.paid"},
		`{"Orders":[],"Next":2}`: nil,
		"\x00\x00\x00\x02":       nil,
	} {
		if got := skippedFields(reflect.TypeFor[shop](), []byte(checkpoint)); !slices.Equal(got, want) {
			t.Errorf("%q lacks %v, want %v", checkpoint, got, want)
		}
	}
}

func (*shop) restock(until <-chan struct{}) { <-until }

func TestWhatAnActorDoesToItsProcessIsNamedOnce(t *testing.T) {
	w := New(reflect.TypeFor[*shop](), true)
	if got := w.Check(nil); got != nil {
		t.Fatalf("before any change: %q", got)
	}
	go new(shop).restock(t.Context().Done())
	t.Setenv("SHOP", "open")
	t.Chdir(t.TempDir())
	var got []string
	for range 20 {
		got = append(got, w.Check(nil)...)
	}
	for _, want := range []string{"a goroutine", "environment variable", "working folder"} {
		if strings.Count(strings.Join(got, "\n"), want) != 1 {
			t.Errorf("want %q once in %q", want, got)
		}
	}
}
