package node

import (
	"testing"

	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// The core and the programs' protocol do not import each other. This package converts between
// their enumerations by number.
func TestTheCoreAndTheProtocolNumberAlike(t *testing.T) {
	for sent, want := range map[ipc.Status]msg.Status{
		ipc.StatusOK: msg.StatusOK, ipc.StatusFailed: msg.StatusFailed, ipc.StatusRetry: msg.StatusRetry,
		ipc.StatusNotStarted: msg.StatusNotStarted, ipc.StatusCancelled: msg.StatusCancelled,
	} {
		if msg.Status(sent) != want {
			t.Errorf("status %d of the protocol is %d in the core", sent, want)
		}
	}
	for decided, want := range map[msg.CancelOutcome]ipc.CancelOutcome{
		msg.NeverStarted: ipc.CancelNeverStarted, msg.Stopped: ipc.CancelStopped,
		msg.AlreadyDone: ipc.CancelAlreadyDone, msg.Unreachable: ipc.CancelUnreachable,
	} {
		if ipc.CancelOutcome(decided) != want {
			t.Errorf("outcome %d of the core is %d in the protocol", decided, want)
		}
	}
}
