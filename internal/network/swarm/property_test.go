package swarm

import (
	"sync"

	"pgregory.net/rapid"
)

// mischief is what a holder does with the answers it sends: one verdict each, in
// turn, and which of them it falsifies.
type mischief struct {
	Verdicts []verdict
	Falsify  []bool
	Has      bool // it has the object at all
}

func drawMischief(t *rapid.T, label string) mischief {
	// Mostly harmless, so that many fetches come to a good end in spite of it.
	kinds := []verdict{pass, pass, pass, pass, pass, pass, swallow, hang, cut, oversize, shorten, babble}
	return mischief{
		Verdicts: rapid.SliceOfN(rapid.SampledFrom(kinds), 1, 8).Draw(t, label+" verdicts"),
		Falsify: rapid.SliceOfN(rapid.Custom(func(t *rapid.T) bool {
			return rapid.IntRange(0, 5).Draw(t, "falsify") == 0
		}), 1, 8).Draw(t, label+" falsifies"),
		Has: rapid.IntRange(0, 4).Draw(t, label+" has") > 0,
	}
}

func (m mischief) judge() func(head, []byte) verdict {
	var mu sync.Mutex
	n := 0
	return func(h head, body []byte) verdict {
		mu.Lock()
		defer mu.Unlock()
		v := m.Verdicts[n%len(m.Verdicts)]
		if m.Falsify[n%len(m.Falsify)] && len(body) > 0 {
			body[n%len(body)] ^= 0x40
		}
		n++
		return v
	}
}
