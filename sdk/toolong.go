package raygo

import (
	"fmt"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// A peer hangs up on a process that sends a frame above ipc.MaxFrame. Large values go through the store, so only the
// refs inside values, and the text of an error, can make one.

const (
	// maxOutcomes is the most bytes of the outcomes in a frame. The rest is for its header and a checkpoint.
	maxOutcomes = ipc.MaxFrame - model.InlineLimit - 1<<10
	// maxNested is the most refs inside one value.
	maxNested = maxOutcomes / len(model.ObjectID{})
)

// checkNested returns an error if a value has too many refs inside for a frame.
func checkNested(refs int) error {
	if refs > maxNested {
		return fmt.Errorf("it has %d refs inside, and the limit is %d", refs, maxNested)
	}
	return nil
}

// failIfTooLong replaces a result or an error that does not fit a frame by a failure that says so.
func (out *outbound) failIfTooLong() {
	size := out.res.Size()
	if size <= maxOutcomes {
		return
	}
	what := "its results have too many refs inside"
	if out.res.Status != ipc.StatusOK {
		what = "it has failed with an error that is too long"
	}
	out.fail(out.r.failure(model.CodeApp, fmt.Sprintf("%s: %d bytes, and the limit is %d", what, size, maxOutcomes)))
}
