// Package hangup lets commands respect nohup.
package hangup

import (
	"os"
	"os/signal"
	"syscall"
)

// And returns the signals together with SIGHUP, unless the process was started with that ignored:
// to ask for it would undo nohup, for this process and for its children.
func And(signals ...os.Signal) []os.Signal {
	if signal.Ignored(syscall.SIGHUP) {
		return signals
	}
	return append(signals, syscall.SIGHUP)
}
