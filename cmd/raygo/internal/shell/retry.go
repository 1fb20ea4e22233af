package shell

import (
	"errors"

	raygo "github.com/raygo/raygo/sdk"
)

// The retries of a command are those of its task, so that the scheduler moves them to other peers, and pauses a
// peer at which commands keep failing. Only the last run sends its outcome. If that run has failed, so does the task.
//
// A worker knows only the number of its attempt, which also counts those that were lost with a worker or a peer.
// After such a loss the scheduler may begin one more than the worker expects. That one runs nothing, and the
// driver submits the command anew.

var (
	errFailed   = raygo.RegisterSentinel("exec.failed", errors.New("the command has failed"))
	errRunsLost = raygo.RegisterSentinel("exec.lost", errors.New("its worker or its peer was lost repeatedly"))
)

// retryOptions are the options of a task whose command may run again so many times.
func retryOptions(retries int) []raygo.Option {
	if retries == 0 {
		return nil
	}
	return []raygo.Option{raygo.MaxRetries(retries), raygo.RetryOn(errFailed)}
}

// isLoss reports whether a task has ended because of lost runs, which must not use up the command's retries.
func isLoss(err error, retries int) bool {
	hasCrashed := errors.Is(err, raygo.ErrPeerDied) || errors.Is(err, raygo.ErrWorkerCrashed)
	return errors.Is(err, errMixedRuns) || errors.Is(err, errRunsLost) || retries > 0 && hasCrashed
}
