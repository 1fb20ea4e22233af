package job

import (
	"errors"
	"testing"
)

func TestLaterRulesAreRefused(t *testing.T) {
	first := Append(nil, &Start{Detached: true, Info: []byte("x")})
	if err := New(jobID).Replay(first); err != nil || RulesOf(first) != 1 {
		t.Errorf("a log of the first rules: version %d, %v", RulesOf(first), err)
	}
	later := Append(nil, &Start{Detached: true, Info: []byte("x"), LaterRules: Rules})
	if err := New(jobID).Replay(later); !errors.Is(err, ErrBadLog) {
		t.Errorf("a log of later rules: %v", err)
	}
	// A later release may also have added a field: one more bit, and its value at the end.
	extended := append([]byte{later[0], later[1] | 0x80, 1}, later[2:]...)
	if got := RulesOf(append(extended, 7)); got != Rules+1 {
		t.Errorf("its version is read as %d", got)
	}
}
