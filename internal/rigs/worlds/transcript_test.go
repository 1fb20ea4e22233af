//go:build slow

package worlds_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/world"
	"github.com/raygo/raygo/internal/transcript"
	"github.com/raygo/raygo/sched"
)

// The events of a core are all that it decides by: played again, they lead to the same
// decisions, whatever befell it.
func TestTranscriptsOfWorldsRepeat(t *testing.T) {
	for seed := range uint64(6) {
		type incarnation struct {
			peer string
			text bytes.Buffer
			*transcript.Recorder
		}
		var incarnations []*incarnation
		w := world.Random(seed+1, world.Options{Record: func(peer string, made sched.Config) *transcript.Recorder {
			l := &incarnation{peer: peer}
			l.Recorder = transcript.NewRecorder(&l.text, 64<<20, made)
			incarnations = append(incarnations, l)
			return l.Recorder
		}})
		if err := w.Finish(limit); err != nil {
			t.Fatal(err)
		}
		for i, l := range incarnations {
			if err := l.Err(); err != nil {
				t.Fatal(err)
			}
			var again bytes.Buffer
			if err := transcript.Rewrite(&again, bytes.NewReader(l.text.Bytes())); err != nil {
				t.Fatalf("seed %d, %s (core %d): %v", seed+1, l.peer, i, err)
			}
			if at, was, is := differ(l.text.String(), again.String()); at > 0 {
				t.Errorf("seed %d, %s (core %d), line %d:\nwas %s\nis  %s", seed+1, l.peer, i, at, was, is)
			}
		}
	}
}

// differ finds the first line in which two texts are not the same; 0 if there is none.
func differ(a, b string) (line int, was, is string) {
	if a == b {
		return 0, "", ""
	}
	x, y := strings.Split(a, "\n"), strings.Split(b, "\n")
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return i + 1, x[i], y[i]
		}
	}
	return min(len(x), len(y)) + 1, "", ""
}
