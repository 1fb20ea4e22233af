package main

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/node"
)

func TestAPeerLeavesATimeoutAfterItWasLastNeeded(t *testing.T) {
	for _, reason := range []string{"a task", "short tasks", "its keeper"} {
		synctest.Test(t, func(t *testing.T) {
			start, calls := time.Now(), 0
			by := func(r string) bool { return r == reason && time.Since(start) <= time.Hour }
			activity := func() node.Activity {
				if by("short tasks") {
					calls++
				}
				return node.Activity{Busy: by("a task"), Calls: calls}
			}
			left := waitIdle(t.Context(), time.Minute, activity, func() bool { return by("its keeper") })
			if took := time.Since(start); !left || took != time.Hour+time.Minute {
				t.Errorf("needed for an hour by %s: left is %v after %s", reason, left, took)
			}
		})
	}
}

func TestFlagsOfLeavingAreChecked(t *testing.T) {
	for _, l := range []leaving{{idle: -1}, {keptBy: keptByInput}, {idle: 1, keptBy: "host1"}, {scaledBy: "host1"}} {
		if l.check() == nil {
			t.Errorf("%+v is accepted", l)
		}
	}
}
