package mesh

import (
	"strings"
	"testing"
)

// The dial that should explain a failure may succeed.
func TestAPeerThatAnswersLateIsExplained(t *testing.T) {
	if got := dialFailure(nil); !strings.Contains(got, "try again") {
		t.Errorf("got %q", got)
	}
}
