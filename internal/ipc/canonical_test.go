package ipc

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/raygo/raygo/internal/model"
)

// An owner knows a repeated request for an upgrade by these bytes.
func TestAClassHasOneCanonicalEncoding(t *testing.T) {
	class := Class{Function: "f", Options: model.Options{
		Env: map[string]string{"A": "1", "B": "2", "C": "3"}, Custom: map[string]model.Quantity{"x": 1, "y": 2},
	}}
	first := class.Canonical()
	for range 100 {
		if again := class.Canonical(); !bytes.Equal(first, again) {
			t.Fatalf("it is %x, and then %x", first, again)
		}
	}
	var decoded Class
	if err := Unmarshal(first, &decoded); err != nil || !reflect.DeepEqual(decoded, class) {
		t.Errorf("it decodes as %+v, %v", decoded, err)
	}
}
