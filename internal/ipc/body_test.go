package ipc

import (
	"reflect"
	"strings"
	"testing"
)

// Fields are only appended: two with one number would both be lost, without an error.
func TestFieldsHaveNumbersOfTheirOwn(t *testing.T) {
	for _, v := range []any{
		Hello{}, Welcome{}, Class{}, Note{}, Goodbye{}, Log{}, Query{}, Answer{}, ReplaySpec{}, JobRow{},
		TaskRow{}, NodeRow{},
	} {
		typ := reflect.TypeOf(v)
		names := map[string]string{}
		for f := range typ.Fields() {
			number, _, _ := strings.Cut(f.Tag.Get("cbor"), ",")
			if other := names[number]; other != "" || number == "" {
				t.Errorf("%s: %s has the number %q, as %q has", typ.Name(), f.Name, number, other)
			}
			names[number] = f.Name
		}
	}
}
