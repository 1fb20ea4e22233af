//go:build slow

package job

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/testmode"
)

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
				results := slices.DeleteFunc(s.Apply(m.next(a), nil), isSchedulingHint)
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

// isSchedulingHint reports whether a result only affects when a generator runs. The releases that the digests are from
// have no such results.
func isSchedulingHint(r Result) bool {
	switch r.(type) {
	case ItemAwaited, ReadersChanged:
		return true
	}
	return false
}
