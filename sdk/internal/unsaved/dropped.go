package unsaved

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// JSON, gob and CBOR skip a field that the new build's type lacks, so an upgrade would lose a renamed one in silence.
// A field is suspect if the checkpoint has it, and a new checkpoint of the loaded state does not. But UnmarshalBinary
// may have converted it. So the checkpoint is loaded once more without the field: if that gives the same state,
// nothing has read it. If equal states give different checkpoints, as with a timestamp, every suspect counts as unread.

// maxSuspects bounds the names that are tried, and the fields of each. Each field costs one load of the state.
const maxSuspects = 16

// suspects has, for the name of each suspect field, what makes a checkpoint without it. Several structs may have a
// field of that name.
type suspects map[string][]func() []byte

// Dropped names a field of a checkpoint that a state does not read. It returns "" if there is none, or if the encoding
// is another. reload loads a checkpoint and saves its state, or returns nil. again is its result for the checkpoint.
func Dropped(state reflect.Type, checkpoint, again []byte, reload func([]byte) []byte) string {
	if bytes.Equal(again, checkpoint) {
		return ""
	}
	found := suspectsInGob(checkpoint, again)
	for _, c := range []codec{{decodeJSON, json.Marshal}, {decodeCBOR, cbor.Marshal}} {
		maps.Copy(found, c.suspects(checkpoint, again))
	}
	for _, name := range meantToDrop(state) {
		delete(found, name)
	}
	names := slices.Sorted(maps.Keys(found))
	for _, name := range names[:min(len(names), maxSuspects)] {
		for _, without := range found[name][:min(len(found[name]), maxSuspects)] {
			if histogram(reload(without())) == histogram(again) {
				return name
			}
		}
	}
	if len(names) > 0 && histogram(reload(checkpoint)) != histogram(again) {
		return strings.Join(names[:min(len(names), maxSuspects)], ",")
	}
	return ""
}

// histogram is equal for checkpoints that differ only in the order of their maps.
func histogram(checkpoint []byte) (counts [256]int) {
	for _, b := range checkpoint {
		counts[b]++
	}
	return counts
}

// meantToDrop lists the names in a state's tags raygo:"drop=A,B".
func meantToDrop(state reflect.Type) (names []string) {
	if state.Kind() != reflect.Struct {
		return nil
	}
	for f := range state.Fields() {
		if list, ok := strings.CutPrefix(f.Tag.Get("raygo"), "drop="); ok {
			names = append(names, strings.Split(list, ",")...)
		}
	}
	return names
}

// codec is an encoding that can be decoded without a type.
type codec struct {
	decode func([]byte, *any) error
	encode func(any) ([]byte, error)
}

func decodeJSON(b []byte, v *any) error {
	d := json.NewDecoder(bytes.NewReader(b))
	d.UseNumber()
	return d.Decode(v)
}

func decodeCBOR(b []byte, v *any) error {
	const most = 1<<31 - 1
	mode, err := cbor.DecOptions{MaxArrayElements: most, MaxMapPairs: most}.DecMode()
	if err != nil {
		return err
	}
	return mode.Unmarshal(b, v)
}

// entry is a key of a decoded map, with its value.
type entry struct{ in, key, value reflect.Value }

func (c codec) suspects(before, after []byte) suspects {
	var old, now any
	if c.decode(before, &old) != nil || c.decode(after, &now) != nil {
		return nil
	}
	missing := map[string][]entry{}
	compare(reflect.ValueOf(old), reflect.ValueOf(now), missing)
	found := suspects{}
	for name, entries := range missing {
		found[name] = append(found[name], func() []byte {
			for _, e := range entries {
				e.in.SetMapIndex(e.key, reflect.Value{})
			}
			b, _ := c.encode(old) // Without bytes the load fails.
			for _, e := range entries {
				e.in.SetMapIndex(e.key, e.value)
			}
			return b
		})
	}
	return found
}

// compare adds to missing the entries of old that have data, and that now lacks.
func compare(old, now reflect.Value, missing map[string][]entry) {
	switch {
	case !old.IsValid() || !now.IsValid() || old.Type() != now.Type():
	case old.Kind() == reflect.Interface:
		compare(old.Elem(), now.Elem(), missing)
	case old.Type() == reflect.TypeFor[[]any]():
		for i := range min(old.Len(), now.Len()) {
			compare(old.Index(i), now.Index(i), missing)
		}
	case old.Kind() == reflect.Map:
		for key, value := range old.Seq2() {
			if other := now.MapIndex(key); other.IsValid() {
				compare(value, other, missing)
			} else if hasData(value.Elem()) {
				name := fmt.Sprint(key)
				missing[name] = append(missing[name], entry{old, key, value})
			}
		}
	}
}

func hasData(v reflect.Value) bool {
	if v.Kind() == reflect.Map || v.Kind() == reflect.Slice {
		return v.Len() > 0
	}
	return v.IsValid() && !v.IsZero() && !v.Equal(reflect.ValueOf(json.Number("0")))
}
