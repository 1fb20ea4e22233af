package world

import (
	"fmt"
	"hash/fnv"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/transcript"
)

// trace keeps the last steps for a transcript. It also hashes all steps, to test that runs are
// deterministic.
type trace struct {
	// ring holds the latest entries. Entry number i is at i modulo its length.
	ring []entry

	// n counts all entries so far.
	n int

	// sum is a hash of each step's moment and number of effects, and of each note's text.
	sum uint64
}

// entry is one step of a core, with its event and effects. If note is set, it is a remark of the
// world instead, such as a fault.
type entry struct {
	at   time.Duration
	peer string
	ev   msg.Event
	out  []msg.Effect
	note string
}

func (t *trace) init(size int) { t.ring = make([]entry, size) }

func (t *trace) step(at time.Duration, peer string, ev msg.Event, out []msg.Effect) {
	t.ring[t.n%len(t.ring)] = entry{at: at, peer: peer, ev: ev, out: out}
	t.n++
	t.sum = t.sum*1099511628211 + uint64(at) + uint64(len(out))
}

func (t *trace) note(at time.Duration, format string, args ...any) {
	t.ring[t.n%len(t.ring)] = entry{at: at, note: fmt.Sprintf(format, args...)}
	t.n++
	h := fnv.New64a()
	h.Write([]byte(t.ring[(t.n-1)%len(t.ring)].note))
	t.sum = t.sum*1099511628211 + h.Sum64()
}

// text prints the kept entries, oldest first. If there are words, it prints only entries that
// contain one.
func (t *trace) text(words []string) string {
	var b strings.Builder
	for i := max(0, t.n-len(t.ring)); i < t.n; i++ {
		e := &t.ring[i%len(t.ring)]
		s := e.String()
		if len(words) == 0 || mentions(s, words) {
			b.WriteString(s)
		}
	}
	return b.String()
}

func mentions(s string, words []string) bool {
	for _, word := range words {
		if strings.Contains(s, word) {
			return true
		}
	}
	return false
}

func (e *entry) String() string {
	if e.note != "" {
		return fmt.Sprintf("%10s -- %s\n", e.at, e.note)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%10s %s <- %s\n", e.at, e.peer, show(e.ev))
	for _, x := range e.out {
		fmt.Fprintf(&b, "%10s        %s\n", "", show(x))
	}
	return b.String()
}

// showMost bounds a line of a transcript: some messages name all tasks of a job.
const showMost = 1000

// show prints an event, effect, message or ID in one line.
func show(x any) string {
	text := transcript.Text(x)
	if len(text) > showMost {
		text = fmt.Sprintf("%s… (%d characters more)", text[:showMost], len(text)-showMost)
	}
	return text
}
