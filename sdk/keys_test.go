package raygo

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/raygo/raygo/sdk/ipc"
)

var registeredZone = RegisterZone(time.FixedZone("registered", 9*3600))

func TestTimesStayEqualAsKeys(t *testing.T) {
	zones := []*time.Location{time.UTC, time.Local, registeredZone, time.FixedZone("", 3600)}
	for _, zone := range zones {
		for _, who := range []readers{thisBuild, anyBuild} {
			when := time.Unix(1e9, 0).In(zone)
			list, _, _ := send(who, []time.Time{when})
			table, said, err := send(who, map[time.Time]bool{when: true})
			if err != nil || said != "" || !table[list[0]] || !table[when] {
				t.Errorf("zone %q, readers %d: %v is not in %v: %q, %v", zone, who, list, table, said, err)
			}
		}
	}
}

// Another process has made the zone, so this one knows it only from the bytes.
func TestKeysInAForeignZoneEqualEachOther(t *testing.T) {
	sent := map[time.Time]int{time.Unix(1e9, 0).In(time.FixedZone("native", 60)): 1}
	_, b, _ := encodeFor(thisBuild, reflect.ValueOf(&sent).Elem())
	b = []byte(strings.Replace(string(b), "native", "abroad", 1))
	merged := map[time.Time]int{}
	for range 3 {
		var part map[time.Time]int
		if err := codecOf[map[time.Time]int]().decode(unsafe.Pointer(&part), ipc.FormatGo, b, false); err != nil {
			t.Fatal(err)
		}
		for day, n := range part {
			merged[day] += n
		}
	}
	if _, said, err := send(thisBuild, merged); len(merged) != 1 || !strings.Contains(said, "RegisterZone") {
		t.Errorf("merged into %v; warned %q, %v", merged, said, err)
	}
}

func TestAMapThatWouldShrinkIsAnError(t *testing.T) {
	type key struct {
		Name   string
		Serial int `cbor:"-"`
	}
	for _, who := range []readers{thisBuild, anyBuild} {
		_, _, err := send(who, map[key]int{{"a", 1}: 1, {"a", 2}: 2})
		if err == nil || !strings.Contains(err.Error(), "lose 1 of its 2 entries") {
			t.Errorf("readers %d: %v", who, err)
		}
	}
}

// jsonList is built like the containers of popular modules.
type jsonList[T any] struct{ items []T }

func (l *jsonList[T]) MarshalJSON() ([]byte, error) { return json.Marshal(l.items) }
func (l *jsonList[T]) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &l.items) }

type firstLetter struct{ text string }

func (f *firstLetter) MarshalText() ([]byte, error) { return []byte(f.text), nil }

func (f *firstLetter) UnmarshalText(b []byte) error {
	f.text = string(b[:1])
	return nil
}

func TestJSONMethodsChangeNothingInSilence(t *testing.T) {
	arrivesWhole(t, &jsonList[int64]{[]int64{1<<53 + 1}})
	type number any
	if _, said, err := send(thisBuild, &jsonList[number]{[]number{1}}); !strings.Contains(said, "arrive changed") {
		t.Errorf("an int that becomes a float64: warned %q, %v", said, err)
	}
	if _, said, err := send(thisBuild, &firstLetter{"word"}); !strings.Contains(said, "arrives changed") {
		t.Errorf("a decoder that loses something: warned %q, %v", said, err)
	}
	unreadable := &jsonList[error]{[]error{&CountMismatchError{}}}
	if _, _, err := encodeFor(thisBuild, reflect.ValueOf(&unreadable).Elem()); err == nil {
		t.Error("a value was sent that its receiver cannot read")
	}
}
