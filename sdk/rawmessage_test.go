package raygo

import (
	"encoding/hex"
	"encoding/json"
	"reflect"
	"testing"
	"unsafe"

	"github.com/raygo/raygo/sdk/internal/govalue"
)

type rawBox[T any] struct{ V T }

func (b rawBox[T]) MarshalBinary() ([]byte, error)  { return json.Marshal(b.V) }
func (b *rawBox[T]) UnmarshalBinary(p []byte) error { return json.Unmarshal(p, &b.V) }

// The wanted texts are those of 0.6.0, built with Go 1.26.
func TestRawMessageHasTheNamesOfEarlierBuilds(t *testing.T) {
	ref, box := reflect.TypeFor[Ref[json.RawMessage]](), reflect.TypeFor[rawBox[json.RawMessage]]()
	plain := []reflect.Type{
		reflect.TypeFor[map[string][]json.RawMessage](), reflect.TypeFor[struct{ Body *json.RawMessage }](),
	}
	if err := govalue.Register(box); err != nil {
		t.Fatal(err)
	}
	values := []any{json.RawMessage("1"), rawBox[json.RawMessage]{json.RawMessage("2")}}
	encoded, err := new(govalue.Encoder).Append(nil, govalue.For(reflect.TypeOf(values)), unsafe.Pointer(&values))
	if err != nil {
		t.Fatal(err)
	}
	for what, c := range map[string][2]string{
		"signature": {signatureOf("task", ref, box), "1e56e50c7c365dc7"},
		"outline":   {hex.EncodeToString(outlineOf("task", ref, box)), "1e56e50c7c365dc7"},
		"instance": {
			instanceOf(nil, ref, plain[:1]),
			"[map[string][]json.RawMessage,raygo.Ref[encoding/json.RawMessage]]",
		},
		"struct": {instanceOf(nil, plain[1], nil), "[struct { Body *json.RawMessage }]"},
		"actor": {
			string(metaOf(box)) + " " + className(box),
			"go:raygo.rawBox[encoding/json.RawMessage] raygo.rawBox[encoding/json.RawMessage]",
		},
		"value": {
			string(encoded),
			"\xff\xb4\x03a\x95\xd2\xe8\xecQ\x03\x01\x80\x0fjson.RawMessage\x021\x01\x80/" +
				"raygo.rawBox[encoding/json.RawMessage] 36392e5b\x01\x022",
		},
		"error": {typeName(box), "github.com/raygo/raygo/sdk.rawBox[encoding/json.RawMessage]"},
	} {
		if c[0] != c[1] {
			t.Errorf("%s: got %q, want %q", what, c[0], c[1])
		}
	}
}
