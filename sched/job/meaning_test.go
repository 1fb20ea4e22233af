package job

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

var logs = flag.Uint64("logs", pinnedLogs, "random logs that TestEntriesKeepTheirMeaning applies")

// pinnedDigest is what the first release makes of pinnedLogs random logs: the results of each entry, and
// the state after every fourth.
const (
	pinnedLogs   = 150
	pinnedDigest = "ba77b88d07e5c67bdd708a41"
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
				digest.Write(encode(s.Snapshot()))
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
