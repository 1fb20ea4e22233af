//go:build slow

package swarm

import (
	"fmt"
	"testing"
	"time"
)

// A bad block bans its sender for the object and comes from elsewhere.
func TestALiarIsNotAskedAgain(t *testing.T) {
	for name, lie := range map[string]func(head, []byte) verdict{
		"blocks": onBlocks(func(n int, block []byte) verdict { block[n]++; return pass }),
		"manifest": func(h head, body []byte) verdict {
			if h.typ == typeManifest {
				body[9]++
			}
			return pass
		},
		"short blocks": onBlocks(func(int, []byte) verdict { return shorten }),
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			liar, honest, c := w.join("liar", nil, 128<<20), w.join("honest", nil, 128<<20), w.join("c", nil, 128<<20)
			data := content(1, someBlocks)
			want := honest.put(object(1), data)
			liar.put(object(1), data)
			liar.meddle(lie)
			honest.opens = func() bool { return c.Stats().Totals.Bans > 0 } // the liar is asked first
			want.Holders = from("liar", "honest")
			res := c.mustFetch(want, data)
			if fmt.Sprint(res.From) != "[honest]" {
				t.Errorf("blocks came from %v", res.From)
			}
			st := c.Stats()
			if st.Totals.Bans != 1 || st.Totals.BadBlocks+st.Totals.BadManifests == 0 {
				t.Errorf("%d bans, %d bad blocks, %d bad manifests",
					st.Totals.Bans, st.Totals.BadBlocks, st.Totals.BadManifests)
			}
		})
	}
}

// Frames that are none end the stream; a peer that goes on is banned for a while.
func TestFramesThatAreNone(t *testing.T) {
	for _, v := range []verdict{oversize, cut, babble} {
		w := newWorld(t)
		a, b, c := w.join("a", nil, 128<<20), w.join("b", nil, 128<<20), w.join("c", nil, 128<<20)
		data := content(1, someBlocks)
		want := b.put(object(1), data)
		a.put(object(1), data)
		a.meddle(onBlocks(func(n int, _ []byte) verdict { return v }))
		start := time.Now()
		want.Holders = func() []string { // the honest one only after the other had its chances
			banned := c.Stats().Totals.PeerBans > 0
			if v != cut && !banned || time.Since(start) < 250*time.Millisecond {
				return []string{"a"}
			}
			return []string{"a", "b"}
		}
		c.mustFetch(want, data)
		if st := c.Stats(); v != cut && (st.Totals.PeerBans == 0 || fmt.Sprint(st.BannedNow) != "[a]") {
			t.Errorf("verdict %d: %d bans of peers, banned %v", v, st.Totals.PeerBans, st.BannedNow)
		}
	}
}
