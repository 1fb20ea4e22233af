package job

import (
	"flag"
	"reflect"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/testmode"
)

var logs = flag.Uint64("logs", pinnedLogs, "random logs that TestEntriesKeepTheirMeaning applies")

const pinnedLogs = 150

// meanings has what released code makes of pinnedLogs random logs. A digest covers the results of each entry,
// and the state after every fourth. The messages of failures are left out: no rule depends on their wording.
var meanings = []struct {
	name, release, digest string

	opening func() []Entry
	next    func(*author) Entry
}{
	{"tasks", "0.1.0", "1c44afa78938cd220a5b15a0", opening, (*author).next},
	{"actors, groups and names", "0.2.0", "5c990e21a4605b2c1d3bc1f8", openingWithActors, (*author).nextWithActors},
}

func TestMain(m *testing.M) {
	testmode.MostlyComputes()
	m.Run()
}

// withoutMessages copies a log, with an empty Message in each failure.
func withoutMessages(log []byte) (plain []byte) {
	for r := (reader{rest: log}); len(r.rest) > 0; {
		e := r.entry()
		clearMessages(shapes[kindOf[reflect.TypeOf(e)]], reflect.ValueOf(e).Elem())
		plain = Append(plain, e)
	}
	return plain
}

func clearMessages(sh *shape, v reflect.Value) {
	switch {
	case sh.typ == reflect.TypeFor[model.Failure]():
		v.FieldByName("Message").SetString("")
	case sh.kind == reflect.Struct:
		for _, field := range sh.fields {
			clearMessages(field, v.Field(field.index))
		}
	case sh.kind == reflect.Pointer && !v.IsNil():
		clearMessages(sh.elem, v.Elem())
	case sh.kind == reflect.Slice && !sh.bytes:
		for i := range v.Len() {
			clearMessages(sh.elem, v.Index(i))
		}
	}
}
