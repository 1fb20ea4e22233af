package lookcmd

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
)

func TestLogsOnlyCountTheMachinesThatHaveLeft(t *testing.T) {
	var out strings.Builder
	noteMissingLines(&out, []string{"p1", "p2"}, []ipc.NodeRow{{PeerID: "p1", State: "LEFT"}})
	if got := out.String(); !strings.Contains(got, "1 peer that left") || !strings.Contains(got, "not answer: p2\n") {
		t.Error(got)
	}
}
