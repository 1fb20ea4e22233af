package unsaved

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"
)

type format struct {
	marshal   func(any) ([]byte, error)
	unmarshal func([]byte, any) error
}

var gobFormat = format{
	func(v any) ([]byte, error) {
		var b bytes.Buffer
		err := gob.NewEncoder(&b).Encode(v)
		return b.Bytes(), err
	},
	func(b []byte, v any) error { return gob.NewDecoder(bytes.NewReader(b)).Decode(v) },
}

type bank[Account any] struct {
	Name     string
	Accounts map[string]Account
}

type oldAccount struct{ Number, Balance, Legacy int }

var oldBank = bank[oldAccount]{"north", map[string]oldAccount{"ada": {1, 70, 5}, "bob": {2, 30, 5}}}

type tagged struct {
	_ struct{} `raygo:"drop=Legacy"`
}

func loadAs[Account any](f format, b []byte) (any, error) {
	var loaded bank[Account]
	err := f.unmarshal(b, &loaded)
	return loaded, err
}

func convert(f format, b []byte) (any, error) {
	type account struct{ Number, Cents int }
	var old bank[oldAccount]
	err := f.unmarshal(b, &old)
	converted := bank[account]{old.Name, map[string]account{}}
	for name, a := range old.Accounts {
		converted.Accounts[name] = account{a.Number, 100 * a.Balance}
	}
	return converted, err
}

func TestAFieldThatTheNewBuildDoesNotReadIsNamed(t *testing.T) {
	const fails = "the load fails"
	formats := map[string]format{
		"JSON": {json.Marshal, json.Unmarshal}, "CBOR": {cbor.Marshal, cbor.Unmarshal}, "gob": gobFormat,
	}
	for edit, tt := range map[string]struct {
		load func(format, []byte) (any, error)
		want string
	}{
		"none":               {loadAs[oldAccount], ""},
		"added and moved":    {loadAs[struct{ Limit, Legacy, Balance, Number int }], ""},
		"widened":            {loadAs[struct{ Number, Balance, Legacy int64 }], ""},
		"retyped":            {loadAs[struct{ Number, Balance, Legacy string }], fails},
		"renamed":            {loadAs[struct{ Number, Amount, Legacy int }], "Balance"},
		"removed":            {loadAs[struct{ Balance, Legacy int }], "Number"},
		"removed with a tag": {loadAs[struct{ Number, Balance int }], ""},
		"converted":          {convert, ""},
	} {
		for name, f := range formats {
			reload := func(b []byte) (again []byte) {
				if value, err := tt.load(f, b); err == nil {
					again, _ = f.marshal(value)
				}
				return again
			}
			checkpoint, err := f.marshal(oldBank)
			got := fails
			if again := reload(checkpoint); again != nil {
				got = Dropped(reflect.TypeFor[tagged](), checkpoint, again, reload)
			}
			if got != tt.want || err != nil {
				t.Errorf("%s, %s: got %q, want %q: %v", name, edit, got, tt.want, err)
			}
		}
	}
}

func TestARenamedFieldIsNamedBesideANamesakeOrATimestamp(t *testing.T) {
	type order struct{ Total int }
	type account struct{ Number, Total int }
	type renamed struct{ Number, Balance int }
	old := struct {
		Orders   map[int]order
		Accounts map[string]account
	}{map[int]order{1: {5}}, map[string]account{"ada": {1, 70}}}
	for name, f := range map[string]format{"JSON": {json.Marshal, json.Unmarshal}, "gob": gobFormat} {
		for _, tick := range []int{0, 1} {
			now := 0
			reload := func(b []byte) []byte {
				var state struct {
					Orders   map[int]order
					Accounts map[string]renamed
					SavedAt  int
				}
				if err := f.unmarshal(b, &state); err != nil {
					t.Fatal(err)
				}
				now += tick
				state.SavedAt = now
				again, _ := f.marshal(state)
				return again
			}
			checkpoint, _ := f.marshal(old)
			got := Dropped(reflect.TypeFor[tagged](), checkpoint, reload(checkpoint), reload)
			if !strings.HasSuffix(got, "Total") {
				t.Errorf("%s, with a tick of %d: got %q, want Total", name, tick, got)
			}
		}
	}
}

func TestAGobFieldThatMovesToAnotherStructIsNamed(t *testing.T) {
	type state[Order, Account any] struct {
		Orders   map[int]Order
		Accounts map[int]Account
	}
	type account struct{ Number, Total int }
	reload := func(b []byte) (again []byte) {
		var loaded state[struct{ ID, Total int }, struct{ Number, Balance int }]
		if gobFormat.unmarshal(b, &loaded) == nil {
			again, _ = gobFormat.marshal(loaded)
		}
		return again
	}
	checkpoint, _ := gobFormat.marshal(state[struct{ ID int }, account]{Accounts: map[int]account{1: {1, 70}}})
	if got := Dropped(reflect.TypeFor[tagged](), checkpoint, reload(checkpoint), reload); got != "Total" {
		t.Errorf("got %q, want Total", got)
	}
}

func FuzzGobFields(f *testing.F) {
	sample, _ := gobFormat.marshal(oldBank)
	f.Add(sample)
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, field := range gobFields(b) {
			if !bytes.HasPrefix(b[field.at:], []byte(field.name)) {
				t.Errorf("%+v is not in its place", field)
			}
		}
	})
}
