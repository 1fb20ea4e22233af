package demo

import (
	"cmp"
	"slices"
)

// Entry is an identifier with the number of its occurrences.
type Entry struct {
	Word  string `json:"identifier"`
	Count int64  `json:"count"`
}

// mostFrequent returns the n most frequent words of an index in descending order, and the number of different words in
// it. n must be at least 1.
func mostFrequent(ix *Index, n int) (best []Entry, distinct int64, err error) {
	r := reader{ix.Words, ix.Counts}
	byCount := func(a, b Entry) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Word, b.Word))
	}
	for {
		e, ok, err := r.next()
		if err != nil {
			return nil, 0, err
		}
		if !ok {
			break
		}
		distinct++
		if len(best) == n && e.count <= best[n-1].Count {
			continue // words are sorted, so the earlier one wins a tie
		}
		x := Entry{string(e.word), e.count}
		at, _ := slices.BinarySearchFunc(best, x, byCount)
		best = slices.Insert(best, at, x)
		if len(best) > n {
			best = best[:n]
		}
	}
	return best, distinct, nil
}
