package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node"
)

// Unless the user names a peer, a job may be in three places: in the cluster, at the private peer of a program that
// runs, or in the history that private peers have left. Commands look in that order.

// Dial is DialCluster. Without a cluster, it connects to the private peer of the program that has started last.
func (f *Flags) Dial(cmd *cobra.Command) (*ask.Client, error) {
	c, err := f.DialCluster(cmd)
	if !f.hasNoCluster(cmd.Context(), err) {
		return c, err
	}
	for _, socket := range node.PrivateSockets() {
		if c, err := dialPrivate(cmd.Context(), socket); err == nil {
			return c, nil
		}
	}
	return nil, err
}

// hasNoCluster reports whether DialCluster has failed only because nothing is set up. A cluster that this machine has
// joined and cannot reach is an error, since the user's latest job may be there.
func (f *Flags) hasNoCluster(ctx context.Context, dialErr error) bool {
	if !errors.Is(dialErr, ask.ErrNoPeer) || f.isNamed() {
		return false
	}
	addrs, err := f.elsewhere(ctx)
	return err == nil && len(addrs) == 0
}

func dialPrivate(ctx context.Context, socket string) (*ask.Client, error) {
	c, err := ask.Dial(ctx, socket)
	if err == nil {
		c.Private = true
	}
	return c, err
}

// DialHistory connects to the peer that has what args[0] names: a job, or something in it. Without args it is Dial,
// with the history of private peers as the last resort.
func (f *Flags) DialHistory(cmd *cobra.Command, args []string) (*ask.Client, error) {
	if len(args) > 0 {
		c, _, err := f.dialJob(cmd, args[0])
		return c, err
	}
	c, err := f.Dial(cmd)
	if !f.hasNoCluster(cmd.Context(), err) || !node.HasPast() {
		return c, err
	}
	fmt.Fprintln(cmd.ErrOrStderr(), "raygo: no peer is running, so this is the history of your private peers")
	return dialPast(cmd.Context())
}

// DialJob is DialHistory for a command that defaults to the user's latest job. It also returns args[0], or the ID of
// that job.
func (f *Flags) DialJob(cmd *cobra.Command, args []string) (c *ask.Client, text string, err error) {
	if len(args) > 0 {
		c, err = f.DialHistory(cmd, args)
		return c, args[0], err
	}
	c, job, err := f.dialJob(cmd, "")
	if err != nil {
		return nil, "", err
	}
	if job == nil {
		if job, err = ids.JobMeant(cmd.Context(), c, ""); job == nil {
			return nil, "", errors.Join(cmp.Or(err, ids.ErrNoJobs), c.Close())
		}
	}
	where := ""
	if c.Private { // a cluster that is down may have had a later one
		where = " on a private peer"
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "raygo: your latest job%s is %s (%s)\n", where, job.JobID,
		strings.Map(show.Printable, cmp.Or(job.Name, job.Program)))
	return c, job.JobID, nil
}

// ErrSeveralJobs is wrapped by the error for a beginning of an ID that fits jobs in several places.
var ErrSeveralJobs = errors.New("give more of the ID")

// jobAt is a job, and the peer that has it.
type jobAt struct {
	*ipc.JobRow
	peer *ask.Client
}

// choose returns the job that text stands for, of those that ids.JobMeant has found in each place. A name counts before
// an ID, as in ids.Resolve.
func choose(found []jobAt, text string) (*ask.Client, *ipc.JobRow, error) {
	named := slices.DeleteFunc(slices.Clone(found), func(j jobAt) bool { return text != "" && j.Name != text })
	if len(named) > 0 {
		latest := slices.MaxFunc(named, func(a, b jobAt) int { return a.Started.Compare(b.Started) })
		return latest.peer, latest.JobRow, nil
	}
	first := found[0]
	if i := slices.IndexFunc(found, func(j jobAt) bool { return j.JobID != first.JobID }); i >= 0 {
		return nil, nil, fmt.Errorf("job %q could be %s or %s: %w", text, first.JobID, found[i].JobID, ErrSeveralJobs)
	}
	return first.peer, first.JobRow, nil
}

// dialJob connects to the peer with the job that text stands for: see choose. If there is no such job or no choice, it
// returns the first peer, and no job.
func (f *Flags) dialJob(cmd *cobra.Command, text string) (chosen *ask.Client, job *ipc.JobRow, err error) {
	ctx := cmd.Context()
	cluster, err := f.DialCluster(cmd)
	if f.isNamed() || err != nil && text == "" && !f.hasNoCluster(ctx, err) {
		return cluster, nil, err
	}
	all := privatePeers(ctx)
	if len(all) == 0 {
		return cluster, nil, err
	}
	if err == nil {
		all = append([]*ask.Client{cluster}, all...)
	}
	var found []jobAt
	for _, c := range all {
		row, askErr := ids.JobMeant(ctx, c, text)
		if askErr != nil && c == cluster { // an older job of a private peer must not pass for the latest
			break
		}
		if row != nil {
			found = append(found, jobAt{row, c})
		}
	}
	if len(found) > 0 {
		chosen, job, err = choose(found, text)
	} else if err == nil || !ids.HasJob(text) && f.hasNoCluster(ctx, err) {
		// The text may still be an actor's name, unless it is a job of a cluster that does not answer.
		chosen = all[0]
	}
	for _, c := range all {
		if c != chosen {
			_ = c.Close()
		}
	}
	if chosen == nil {
		return nil, nil, err
	}
	return chosen, job, nil
}

// RunningJobs is ids.Running in all places. It is for commands that must not guess.
func (f *Flags) RunningJobs(cmd *cobra.Command, name string) (jobs []string, err error) {
	ctx := cmd.Context()
	cluster, err := f.DialCluster(cmd)
	switch {
	case err == nil:
		jobs, err = ids.Running(ctx, cluster, name)
		_ = cluster.Close()
	case f.hasNoCluster(ctx, err):
		err = nil
	}
	if err != nil || f.isNamed() {
		return jobs, err
	}
	for _, socket := range node.PrivateSockets() {
		if c, err := dialPrivate(ctx, socket); err == nil {
			more, _ := ids.Running(ctx, c, name) // its program may just have ended
			jobs = append(jobs, more...)
			_ = c.Close()
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(jobs))), nil // a program's bridge lists its cluster's jobs
}

// privatePeers connects to the user's private peers that answer, and last to the history of those that have ended.
func privatePeers(ctx context.Context) (all []*ask.Client) {
	for _, socket := range node.PrivateSockets() {
		if c, err := dialPrivate(ctx, socket); err == nil {
			all = append(all, c)
		}
	}
	if !node.HasPast() {
		return all
	}
	if c, err := dialPast(ctx); err == nil { // it must not keep a command from the cluster; raygo list jobs reports it
		all = append(all, c)
	}
	return all
}
