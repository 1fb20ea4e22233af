package job

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	raygo "github.com/raygo/raygo"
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

// Followers of other releases, and later ones that read a stored log, apply the same entries. If they
// came to another state, nothing would notice. So a change to what an entry does needs new rules.
func TestEntriesKeepTheirMeaning(t *testing.T) {
	if testmode.Reduced() {
		t.Skip("the digests need all logs")
	}
	for _, m := range meanings {
		digest := sha256.New()
		for seed := range *logs {
			s := replay(t, encode(slices.Values(m.opening())))
			a := &author{Rand: rand.New(rand.NewPCG(seed, 1)), s: s}
			for i := range 400 {
				results := s.Apply(m.next(a), nil)
				fmt.Fprintln(digest, len(results), describe(results))
				if i%4 == 0 {
					digest.Write(withoutMessages(encode(s.Snapshot())))
				}
			}
		}
		got := fmt.Sprintf("%x", digest.Sum(nil)[:12])
		t.Logf("the digest of %d logs of %s is %s", *logs, m.name, got)
		if *logs == pinnedLogs && got != m.digest {
			t.Errorf("want %s: an entry does something else than in the release %s. If only the test's author "+
				"has changed, take the digest from a run of this test on that release", m.digest, m.release)
		}
	}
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
	case sh.typ == reflect.TypeFor[raygo.Failure]():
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
