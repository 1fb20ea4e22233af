package raygo

import (
	"fmt"
	"hash/maphash"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/raygo/raygo/internal/model"
)

// HintsEnv names the environment variable that silences hints when it is "off".
const HintsEnv = "RAYGO_HINTS"

const hintPrefix = "(raygo hint) "

// Thresholds for hints.
const (
	hintWaits = 50                   // calls waited for one by one
	hintRun   = 5 * time.Millisecond // minimum time of each such call
	hintSame  = 10                   // calls with one large value
)

// hints detects common performance mistakes. Each hint is printed once per session, on stderr. The
// checks run only on paths that are slow anyway.
type hints struct {
	mu sync.Mutex
	// told has the subjects of the hints that were printed.
	told map[string]bool

	last uint32 // sequence number of the last call that was waited for
	// waits counts the calls in a row that were each waited for before the next was made. since is
	// when the first of those waits began.
	waits int
	since time.Time

	method atomic.Uint32 // sequence number of the last call of an actor, which may well be waited for at once

	// data, size and sum identify the last large argument: its address, which is never
	// dereferenced, its length in bytes, and a hash of samples, to notice a refilled buffer.
	data uintptr
	size int
	sum  uint64
	// times counts the calls in a row that have carried that argument.
	times int
}

var hintSeed = maphash.MakeSeed()

// sample is a hash of the ends and the middle of b.
func sample(b []byte) uint64 {
	const n = 1 << 10
	var h maphash.Hash
	h.SetSeed(hintSeed)
	for _, at := range []int{0, len(b) / 2, len(b) - n} {
		_, _ = h.Write(b[max(at, 0):min(at+n, len(b))])
	}
	return h.Sum64()
}

// tell prints a hint once. mu is held.
func (h *hints) tell(about, format string, args ...any) {
	if h.told[about] || os.Getenv(HintsEnv) == "off" {
		return
	}
	if h.told == nil {
		h.told = map[string]bool{}
	}
	h.told[about] = true
	writeStderr(fmt.Sprintf(hintPrefix+strings.TrimSpace(format)+"\n", args...))
}

// isRepeated reports whether a line of a worker's output is a hint that another worker has printed before.
func (h *hints) isRepeated(line string) bool {
	if !strings.HasPrefix(line, hintPrefix) {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	wasTold := h.told[line]
	if h.told == nil {
		h.told = map[string]bool{}
	}
	if len(h.told) < maxValueHints {
		h.told[line] = true
	}
	return wasTold
}

// waiting records that a Get starts to wait for id. next is the sequence number of the next call.
func (h *hints) waiting(id model.ObjectID, own model.ProcID, next uint32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := id.Task()
	seq := t.Seq()
	switch {
	case t.Proc() != own || seq+1 != next || seq != h.last+1 || seq == h.method.Load():
		h.waits = 0
	default:
		h.waits++
		if h.waits == 1 {
			h.since = time.Now()
		}
	}
	h.last = seq
	if h.waits < hintWaits {
		return
	}
	if each := time.Since(h.since) / time.Duration(h.waits); each >= hintRun {
		h.tell("waits", "the last %d calls were each waited for before the next was made, so they ran one after the "+
			"other: make all calls, then Get", h.waits)
	}
	h.waits = 0
}

// large notes that a call carries b by value.
func (h *hints) large(function string, b []byte) {
	at, sum := uintptr(unsafe.Pointer(unsafe.SliceData(b))), sample(b)
	h.mu.Lock()
	defer h.mu.Unlock()
	if at != h.data || len(b) != h.size || sum != h.sum {
		h.data, h.size, h.sum, h.times = at, len(b), sum, 0
	}
	h.times++
	if h.times == hintSame {
		h.tell("large", "%d calls of %s carried the same %d bytes, which are copied and compared each time: "+
			"Put the value once and pass the ref", h.times, shortFunction(function), len(b))
	}
}

// leaked notes that a ref was encoded by other means than raygo's calls.
func (h *hints) leaked(id model.ObjectID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tell("leaked", "ref %s was encoded outside of raygo's calls: raygo cannot track its use, "+
		"so its object stays until Release or the end of the job; pass refs as arguments and results", id)
}

// manyAtOnce warns if a GetAll of n values with size bytes is large for the machine.
func (h *hints) manyAtOnce(n int, size, budget uint64) {
	if size <= budget {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tell("many", "%d values (%d MiB in total) are fetched at once, and most of them are copied: "+
		"get them in batches, or use AsCompleted", n, size>>20)
}
