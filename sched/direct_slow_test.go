//go:build slow

package sched

import "testing"

func TestAProcessThatNeverReportsLeavesNoListOfItsPuts(t *testing.T) {
	k := newTalk(t)
	k.quick = true
	for range 400_000 {
		k.caller.release(k.caller.put(inline("")))
	}
	if err := k.near.c.Check(); err != nil {
		t.Error(err)
	}
}
