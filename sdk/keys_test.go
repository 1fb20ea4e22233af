package raygo

import (
	"crypto/rand"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

var registeredZone = RegisterZone(time.FixedZone("registered", 9*3600))

func TestTimesStayEqualAsKeys(t *testing.T) {
	zones := []*time.Location{time.UTC, time.Local, registeredZone, time.FixedZone("", 3600)}
	for _, zone := range zones {
		for _, who := range []readers{thisBuild, anyBuild} {
			when := time.Unix(1e9, 0).In(zone)
			list, _ := send(who, []time.Time{when})
			table, err := send(who, map[time.Time]bool{when: true})
			if err != nil || !table[list[0]] || !table[when] {
				t.Errorf("zone %q, readers %d: %v is not in %v: %v", zone, who, list, table, err)
			}
		}
	}
}

// Another process has made the zone, so this one knows it only from the bytes.
func TestKeysInAForeignZoneNeedItsRegistration(t *testing.T) {
	name := rand.Text()[:len("native")] // The table of zones outlives a run of the test.
	sent := map[time.Time]int{time.Unix(1e9, 0).In(time.FixedZone("native", 60)): 1}
	_, b, _ := encodeFor(thisBuild, reflect.ValueOf(&sent).Elem())
	b = []byte(strings.Replace(string(b), "native", name, 1))
	_, err := decodeAs[map[time.Time]int](b, byte(ipc.FormatGo))
	if err == nil || !strings.Contains(err.Error(), "RegisterZone") {
		t.Errorf("before the registration: %v", err)
	}
	zone := RegisterZone(time.FixedZone(name, 60))
	if got, err := decodeAs[map[time.Time]int](b, byte(ipc.FormatGo)); got[time.Unix(1e9, 0).In(zone)] != 1 {
		t.Errorf("after the registration: %v, %v", got, err)
	}
}

func TestATimeInAnUnknownZoneIsAnError(t *testing.T) {
	sent := time.Unix(1e9, 0).In(must(time.LoadLocation("Europe/Berlin")))
	_, b, _ := encodeFor(thisBuild, reflect.ValueOf(&sent).Elem())
	b = []byte(strings.Replace(string(b), "Berlin", "Absent", 1))
	if _, err := decodeAs[time.Time](b, byte(ipc.FormatGo)); err == nil || !strings.Contains(err.Error(), "Absent") {
		t.Errorf("got the error %v", err)
	}
}

func TestAMapThatWouldShrinkIsAnError(t *testing.T) {
	type key struct {
		Name   string
		Serial int `cbor:"-"`
	}
	for _, who := range []readers{thisBuild, anyBuild} {
		_, err := send(who, map[key]int{{"a", 1}: 1, {"a", 2}: 2})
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
	arrivesWhole(t, &jsonList[number]{[]number{1.5, "text"}})
	isRefused(t, &jsonList[number]{[]number{1}}, "would change the value")
	isRefused(t, &firstLetter{"word"}, "would change the value")
	unreadable := &jsonList[error]{[]error{&CountMismatchError{}}}
	if _, _, err := encodeFor(thisBuild, reflect.ValueOf(&unreadable).Elem()); err == nil {
		t.Error("a value was sent that its receiver cannot read")
	}
}
