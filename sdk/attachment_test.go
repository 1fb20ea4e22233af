package raygo

import (
	"errors"
	"strings"
	"testing"
)

// Between the move of a session's refs and that of its calls, a call in the lost attachment meets a ref
// of the living one. Only the error of the lost one makes the program wait or try again.
func TestARefOfAnotherAttachmentIsRefusedWithTheCause(t *testing.T) {
	for _, cause := range []error{ErrPeerDied, ErrNotKnownYet} {
		lost, living := &attachment{dead: cause}, &attachment{}
		if err := lost.foreign(&entry{s: living}); !errors.Is(err, cause) {
			t.Errorf("a ref that has moved on: %v, want %v", err, cause)
		}
		if err := living.foreign(&entry{s: lost}); !errors.Is(err, cause) {
			t.Errorf("a ref that was left behind: %v, want %v", err, cause)
		}
	}
	err := (&attachment{}).foreign(&entry{s: &attachment{}})
	if err == nil || !strings.Contains(err.Error(), "another session") {
		t.Errorf("a ref of another session: %v", err)
	}
}
