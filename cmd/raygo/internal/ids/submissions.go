package ids

import (
	"context"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/ipc"
)

// Submitted returns the ID of the job that has a submission ID, or "" if there is none. The registry decides. Lists
// serve while it is out of reach, and for jobs of other users or of release 0.3.0.
func Submitted(ctx context.Context, c *ask.Client, name string) string {
	if c == nil || name == "" || Jobs.IsWhole(name) {
		return ""
	}
	jobs, _ := ask.List[ipc.JobRow](ctx, c, ipc.Query{Op: ipc.QueryJobs, Filters: []string{"name=" + name}})
	newest := slices.IndexFunc(jobs.Rows, func(r ipc.JobRow) bool { return r.Metadata[ipc.SubmissionKey] == name })
	if newest < 0 && isHex(name) { // the beginning of an ID must not wait for the registry
		return ""
	}
	request := &ipc.KeyRequest{Op: ipc.KeyGet, Namespace: ipc.SubmissionNamespace, Key: name}
	taken, _ := ask.One[ipc.KeyAnswer](ctx, c, ipc.Query{Op: ipc.QueryKeys, Keys: request})
	id, _, _ := strings.Cut(string(taken.Value), " ")
	if id == "" && newest >= 0 {
		return jobs.Rows[newest].JobID
	}
	return id
}

func isHex(text string) bool { return strings.Trim(text, "0123456789abcdefABCDEF") == "" }
