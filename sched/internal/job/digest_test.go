package job

import (
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/msg"
)

func TestTheDigestOfAStreamSurvivesItsOwner(t *testing.T) {
	const digest = 1<<63 + 5
	task := taskID(1)
	entries := append(opening(), submit(1, generator), &Give{Task: task, Peer: "b"})
	award := replay(t, encode(slices.Values(entries))).Task(task).Award
	item := &msg.Yielded{Task: task, Award: award, Outcome: msg.Outcome{Value: inline("v")}, Digest: digest}
	fromLog := replay(t, encode(slices.Values(append(entries, NewYield("b", item)))))
	fromSnapshot := replay(t, encode(fromLog.Snapshot()))
	for name, s := range map[string]*State{"log": fromLog, "snapshot": fromSnapshot} {
		if got := s.Task(task).DigestOf(0); got != digest {
			t.Errorf("from the %s: %x", name, got)
		}
	}
}
