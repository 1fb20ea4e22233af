package detached

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/network/wire"
)

func TestAMissingAnswerNeitherEndsAWaitNorHidesProgress(t *testing.T) {
	var l Progress
	now := time.Unix(1e9, 0)
	after := func(d time.Duration, a wire.SafeAnswer, isOwners bool) (hopeless bool) {
		now = now.Add(d)
		l.note(&a, isOwners, now)
		return l.isHopeless(&a, now)
	}
	const bytes = 100 * safeRate // they are allowed 100 s
	after(0, wire.SafeAnswer{Objects: 3, Bytes: bytes}, true)
	after(time.Second, wire.SafeAnswer{}, false)
	if after(2*time.Minute, wire.SafeAnswer{}, false) {
		t.Error("the allowance was lost with an answer")
	}
	if after(time.Minute, wire.SafeAnswer{Objects: 2, Bytes: bytes}, true) {
		t.Error("a saved object did not count")
	}
	if !after(3*time.Minute, wire.SafeAnswer{}, false) {
		t.Error("an owner that never answers is waited for without end")
	}
}
