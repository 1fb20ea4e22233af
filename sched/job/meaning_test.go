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
)

var logs = flag.Uint64("logs", pinnedLogs, "random logs that TestEntriesKeepTheirMeaning applies")

// pinnedDigest is what the first release makes of pinnedLogs random logs: the results of each entry, and
// the state after every fourth. The messages of failures are left out: no rule depends on their wording.
const (
	pinnedLogs   = 150
	pinnedDigest = "1c44afa78938cd220a5b15a0"
)

// Followers of other releases, and later ones that read a stored log, apply the same entries. If they
// came to another state, nothing would notice. So a change to what an entry does needs new rules.
func TestEntriesKeepTheirMeaning(t *testing.T) {
	digest := sha256.New()
	for seed := range *logs {
		s := replay(t, encode(slices.Values(opening())))
		a := &author{Rand: rand.New(rand.NewPCG(seed, 1)), s: s}
		for i := range 400 {
			results := s.Apply(a.next(), nil)
			fmt.Fprintln(digest, len(results), describe(results))
			if i%4 == 0 {
				digest.Write(withoutMessages(encode(s.Snapshot())))
			}
		}
	}
	got := fmt.Sprintf("%x", digest.Sum(nil)[:12])
	t.Logf("the digest of %d logs is %s", *logs, got)
	if *logs == pinnedLogs && got != pinnedDigest {
		t.Errorf("want %s: an entry does something else than in the first release. If only the test's author "+
			"has changed, take the digest from a run of this test on that release", pinnedDigest)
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
