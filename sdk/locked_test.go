package raygo

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"sync"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
)

// The methods of these types hide the entry "busy", which stands for a write under way. So it shows without a race
// when anything else has read their fields.
type (
	lockedByJSON struct {
		mu sync.Mutex
		of map[string]int
	}
	lockedByGob struct {
		mu sync.Mutex
		Of map[string]int
	}
	lockedByCodec struct {
		mu *sync.Mutex
		Of map[string]int
	}
)

func settledEntries(mu *sync.Mutex, of map[string]int) map[string]int {
	mu.Lock()
	defer mu.Unlock()
	of = maps.Clone(of)
	delete(of, "busy")
	return of
}

func (l *lockedByJSON) MarshalJSON() ([]byte, error) {
	return json.Marshal(settledEntries(&l.mu, l.of))
}
func (l *lockedByJSON) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &l.of) }
func (l *lockedByGob) GobEncode() ([]byte, error)    { return json.Marshal(settledEntries(&l.mu, l.Of)) }
func (l *lockedByGob) GobDecode(b []byte) error      { return json.Unmarshal(b, &l.Of) }

var _ = RegisterCodec(
	func(l *lockedByCodec) (map[string]int, error) { return settledEntries(l.mu, l.Of), nil },
	func(of map[string]int) (*lockedByCodec, error) { return &lockedByCodec{new(sync.Mutex), of}, nil })

func TestTheTrialOfJSONMethodsReadsNoField(t *testing.T) {
	nested := map[string][]*lockedByJSON{"sets": {{of: map[string]int{"a": 1, "busy": 1}}}}
	for _, who := range []readers{thisBuild, anyBuild} {
		got, err := send(who, nested)
		if err != nil || len(got["sets"][0].of) != 1 {
			t.Errorf("readers %d: got %v, %v", who, got, err)
		}
	}
}

func TestTheCBOROfALockedValueComesFromItsMethods(t *testing.T) {
	entries := map[string]int{"a": 1, "busy": 1}
	byGob, byCodec := &lockedByGob{Of: entries}, &lockedByCodec{new(sync.Mutex), entries}
	for _, list := range []any{&[]*lockedByGob{byGob}, &[]*lockedByCodec{byCodec}, &[]any{byCodec}, &[]any{byGob}} {
		for _, who := range []readers{anyBuild, olderBuild, pythonCode} {
			format, b, err := encodeFor(who, reflect.ValueOf(list).Elem())
			if err != nil {
				t.Fatal(err)
			}
			inCBOR, _ := ipc.SplitPair(format, b)
			var got []struct{ Of map[string]int }
			if err := decMode.Unmarshal(inCBOR, &got); err != nil || len(got[0].Of) != 1 {
				t.Errorf("%T, readers %d: got %v, %v", list, who, got, err)
			}
		}
	}
}

func init() { RegisterType[lockedByGob]() }

func TestAValueWithoutExportedFieldsIsNotCopiedForCBOR(t *testing.T) {
	if codecFor(reflect.TypeFor[*lockedByJSON]()).plan.Survey().Locked {
		t.Error("it would be decoded at its sender")
	}
}

func TestACycleBesideALockedValueIsAnError(t *testing.T) {
	type node struct {
		Counts *lockedByGob
		Next   any
	}
	RegisterType[node]()
	n := &node{Counts: &lockedByGob{}}
	n.Next = n
	if _, _, err := encodeFor(thisBuild, reflect.ValueOf(&[]any{n}).Elem()); err == nil {
		t.Error("it was sent")
	}
}

func TestALockedValueInsideUnregisteredTypesIsReadByItsMethods(t *testing.T) {
	type report struct {
		Counts *lockedByGob
		Extra  any
	}
	counts := &lockedByGob{Of: map[string]int{"a": 1, "busy": 1}}
	for _, value := range []any{report{counts, 1}, report{nil, map[string]any{"inner": []report{{Counts: counts}}}}} {
		_, b, err := encodeFor(pythonCode, reflect.ValueOf(&value).Elem())
		if err != nil || bytes.Contains(b, []byte("busy")) || !bytes.Contains(b, []byte("Of")) {
			t.Errorf("%q, %v", b, err)
		}
	}
}

type lockedBag struct {
	Mu sync.Mutex
	Of map[string]any
}

var _ = RegisterCodec(
	func(b *lockedBag) (map[string]any, error) { return b.Of, nil },
	func(of map[string]any) (*lockedBag, error) { return &lockedBag{Of: of}, nil })

func TestACycleThroughALockedValueIsAnError(t *testing.T) {
	type parent struct{ Left, Right any }
	RegisterType[parent]()
	bag := &lockedBag{Of: map[string]any{}}
	bag.Of["parent"] = &parent{bag, bag}
	if _, _, err := encodeFor(thisBuild, reflect.ValueOf(&bag).Elem()); err == nil {
		t.Error("it was sent")
	}
}

type openLog struct {
	Path   string
	Labels []string
	File   *os.File
}

var _ = RegisterCodec(
	func(l *openLog) (string, error) { return l.Path, nil },
	func(path string) (*openLog, error) { return &openLog{Path: path}, nil })

func TestAMutexInsideALibraryIsNoReasonToRunADecoder(t *testing.T) {
	if codecFor(reflect.TypeFor[*openLog]()).plan.Survey().Locked {
		t.Error("it would be decoded at its sender")
	}
}
