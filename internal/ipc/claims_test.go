package ipc

import (
	"encoding/binary"
	"slices"
	"testing"
)

func TestThePeerTakesBackOnlyWhatTheWorkerHasNotClaimed(t *testing.T) {
	worker, peer := spooled(t, sockets)
	var executes Executes
	sendUpTo := func(last uint32) {
		for n := uint32(executes.sent) + 1; n <= last; n++ {
			executes.Add(Mark{Award: n})
		}
	}
	claim := func(n uint64) { binary.NativeEndian.PutUint64(worker.spool[workerClaimAt:], n) }
	expect := func(when string, wantOK bool, want ...uint32) {
		t.Helper()
		marks, ok := executes.TakeBack(peer)
		var got []uint32
		for _, m := range marks {
			got = append(got, m.Award)
		}
		if ok != wantOK || !slices.Equal(got, want) {
			t.Errorf("%s: took %v, %t; want %v, %t", when, got, ok, want, wantOK)
		}
	}
	sendUpTo(4)
	expect("from a worker that makes no claims", false)
	claim(2)
	expect("behind the second", true, 3, 4)
	sendUpTo(5)
	expect("again", true, 5)
	claim(6)
	expect("after a claim of what was never sent", false)
	sendUpTo(7 + maxUnclaimed)
	expect("from a worker that has stopped reading", false)
	if got := binary.NativeEndian.Uint64(worker.spool[peerClaimAt:]); got != 5 {
		t.Errorf("the peer's claim is %d, want 5", got)
	}
	claim(5 + maxUnclaimed)
	expect("once it has caught up", true, 6+maxUnclaimed, 7+maxUnclaimed)
}
