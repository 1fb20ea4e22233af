package ipc

import (
	"bytes"
	"reflect"
	"testing"

	raygo "github.com/raygo/raygo"
)

// An owner knows a repeated request for an upgrade by these bytes.
func TestAClassHasOneCanonicalEncoding(t *testing.T) {
	class := Class{Function: "f", Options: raygo.Options{
		Env: map[string]string{"A": "1", "B": "2", "C": "3"}, Custom: map[string]raygo.Quantity{"x": 1, "y": 2},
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
