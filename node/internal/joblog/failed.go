package joblog

import (
	"errors"
	"fmt"
	"os"

	"github.com/raygo/raygo/internal/model"
)

// errSync marks the failure of a sync. The kernel may then have given up any write since the last one, and
// the next sync would not say so.
var errSync = errors.New("not synced")

// flaw is what a failed write has left in a log. It must be mended before the next record follows.
type flaw struct {
	// end is where the last record that was stored ends, if part of another may follow, and else 0.
	end int64
	// rewrite says that a sync has failed, so that the stored records have to be written anew.
	rewrite bool
}

// mend removes a log's flaw, if it has one.
func (d *Dir) mend(job model.JobID) error {
	f, flawed := d.flaws[job]
	if !flawed {
		return nil
	}
	if f.end > 0 {
		if err := os.Truncate(d.file(job), f.end); err != nil {
			return err
		}
	}
	if !f.rewrite {
		delete(d.flaws, job)
		return nil
	}
	b, err := os.ReadFile(d.file(job))
	if err != nil {
		return err
	}
	if _, end, _ := parse(b); end != len(b) {
		return fmt.Errorf("%s is %w at byte %d, and the peer must be restarted", d.file(job), ErrDamaged, end)
	}
	return d.replace(job, nil, b)
}
