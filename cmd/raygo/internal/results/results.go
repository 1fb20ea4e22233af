// Package results finds the files that jobs have written, at the peers and on this machine's disks, and downloads
// them.
package results

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
)

// Kept has the folders of one job, or of all.
type Kept struct {
	// FolderAnswer has the folders, and the peers that could not say.
	ipc.FolderAnswer

	client *ask.Client
	job    string // or "" for all jobs
	// sources has the way to each folder, and shelved those that are read from this machine's disk, by their places.
	sources map[ipc.FolderPlace]jobdir.Source
	shelved map[ipc.FolderPlace]*jobdir.Folder
}

// Find asks the cluster for the folders of the job with that ID, or of all jobs if it is empty. With a nil client it
// finds none.
func Find(ctx context.Context, c *ask.Client, job string) (*Kept, error) {
	k := &Kept{
		client: c, job: job,
		sources: map[ipc.FolderPlace]jobdir.Source{}, shelved: map[ipc.FolderPlace]*jobdir.Folder{},
	}
	if c == nil {
		return k, nil
	}
	found, err := k.ask(ctx, &ipc.FolderAsk{Op: ipc.FolderFind, Job: job})
	if err != nil {
		return k, err
	}
	k.FolderAnswer = *found
	for i := range k.Folders {
		k.sources[k.Folders[i].Held] = jobdir.Through(k.ask, &k.Folders[i])
	}
	return k, nil
}

func (k *Kept) ask(ctx context.Context, q *ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	a, err := ask.One[ipc.FolderAnswer](ctx, k.client, ipc.Query{Op: ipc.QueryFolders, Folders: q})
	return &a, err
}

// Shelved returns the folders on shelves of this machine whose job's ID begins with prefix. They need no peer, so they
// include those of private peers and of clusters that have ended. The error is about those that cannot be read.
func Shelved(shelves []string, prefix string) (all []jobdir.Folder, unread error) {
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(shelves))) {
		for f, err := range (jobdir.Shelf{Dir: dir}).Folders() {
			unread = errors.Join(unread, err)
			if err != nil || !strings.HasPrefix(f.Job, strings.ToLower(prefix)) || !f.Exists() {
				continue
			}
			f.Recount()
			if f.Files > 0 || !f.InUse() {
				all = append(all, f)
			}
		}
	}
	return all, unread
}

// Add adds folders of this machine, unless a peer has listed them.
func (k *Kept) Add(folders []jobdir.Folder) {
	listed := map[[2]string]bool{}
	for i := range k.Folders {
		listed[[2]string{k.Folders[i].ID, k.Folders[i].Held.Dir}] = true
	}
	for i := range folders {
		if f := &folders[i]; !listed[[2]string{f.ID, f.Held.Dir}] {
			k.Folders = append(k.Folders, f.JobFolder)
			k.sources[f.Held] = f.Answer
			k.shelved[f.Held] = f
		}
	}
}

// InUse reports whether a process of a job may still write in one of the folders.
func (k *Kept) InUse() bool {
	return slices.ContainsFunc(k.Folders, func(f ipc.JobFolder) bool { return f.Open && !f.IsCopy() })
}

// End returns how the job's submitted program has ended, or nil if no folder says so.
func (k *Kept) End() *ipc.Manifest {
	if last := jobdir.LastRun(k.Folders); last != nil {
		return last.End
	}
	return nil
}

// ReadOutput returns the end of what that program printed.
func (k *Kept) ReadOutput(ctx context.Context) (string, error) {
	last := jobdir.LastRun(k.Folders)
	if last == nil {
		return "", nil
	}
	text, err := k.sources[last.Held].ReadAll(ctx, jobdir.Output, jobdir.MaxOutput)
	return string(text), err
}

// Look lists the job's files, and what is missing of them.
func (k *Kept) Look(ctx context.Context) *jobdir.View {
	var folders []jobdir.Reachable
	for i := range k.Folders {
		folders = append(folders, jobdir.Reachable{JobFolder: k.Folders[i], Source: k.sources[k.Folders[i].Held]})
	}
	v := jobdir.Look(ctx, folders)
	v.Gaps = append(v.Gaps, k.lost()...)
	v.Doubts = append(v.Doubts, k.Unasked()...)
	return v
}

// lost names the folders that the job had when its program ended, and that nobody has listed now.
func (k *Kept) lost() (gaps []string) {
	last := jobdir.LastRun(k.Folders)
	if last == nil {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(last.Others)) {
		if !slices.ContainsFunc(k.Folders, func(f ipc.JobFolder) bool { return f.ID == id }) {
			gaps = append(gaps, fmt.Sprintf("no reachable peer has the files that were in %s", last.Others[id]))
		}
	}
	return gaps
}

// maxUnasked is how many peers a sentence of Unasked names.
const maxUnasked = 10

// Unasked says which peers may have further folders.
func (k *Kept) Unasked() (doubts []string) {
	peers := slices.Concat(k.Silent, k.Absent)
	if more := len(peers) - maxUnasked; more > 0 {
		peers = append(peers[:maxUnasked], fmt.Sprintf("and %d more", more))
	}
	if len(peers) > 0 {
		doubts = append(doubts, "these peers cannot be reached, and may have files: "+strings.Join(peers, ", "))
	}
	if k.More {
		doubts = append(doubts, "there are more folders than one list holds, and the older ones are left out")
	}
	return doubts
}

// SaveAtPeer has the client's peer copy one of the folders whole.
func (k *Kept) SaveAtPeer(ctx context.Context, f *ipc.JobFolder, p *Progress) error {
	q := &ipc.FolderAsk{Op: ipc.FolderSave, Job: f.Job, Holder: f.Held.Peer, ID: f.ID, Offered: f}
	for told := int64(0); ; {
		a, err := k.ask(ctx, q)
		if err != nil || !a.More {
			p.add(max(0, f.Bytes-told), time.Now())
			return err
		}
		p.add(max(0, a.Copied-told), time.Now())
		told = max(told, a.Copied)
	}
}
