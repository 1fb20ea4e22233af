package results

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
)

// maxRounds bounds how often RemoveAll looks for new copies.
const maxRounds = 4

// RemoveAll deletes some of the folders, and returns those that it has deleted.
//
// Peers may copy a folder meanwhile, even to a peer that has just deleted it. A copy is listed before it gets its first
// file, so none is left with files once a later list has none.
func (k *Kept) RemoveAll(ctx context.Context, folders []ipc.JobFolder) (removed []ipc.JobFolder, failed error) {
	doomed := map[string]bool{}
	for i := range folders {
		doomed[folders[i].ID] = true
	}
	for round := 1; len(folders) > 0; round++ {
		var left []ipc.JobFolder
		failed = nil
		for _, f := range folders {
			if err := k.remove(ctx, &f); err != nil {
				failed = errors.Join(failed, fmt.Errorf("remove %s: %w", f.Held, err))
				left = append(left, f)
			} else {
				removed = append(removed, f)
			}
		}
		later, err := Find(ctx, k.client, k.job)
		if err != nil {
			return removed, errors.Join(failed, fmt.Errorf("look for copies that were made meanwhile: %w", err))
		}
		known := len(left)
		for _, f := range later.Folders {
			isSame := func(other ipc.JobFolder) bool { return other.Held == f.Held }
			if doomed[f.ID] && !slices.ContainsFunc(left, isSame) {
				left = append(left, f)
			}
		}
		if round == maxRounds {
			if len(left) > known {
				failed = errors.Join(failed, errors.New("peers are still copying the folders: try again"))
			}
			break
		}
		folders = left
	}
	return removed, failed
}

// remove deletes one of the folders.
func (k *Kept) remove(ctx context.Context, f *ipc.JobFolder) error {
	if here := k.shelved[f.Held]; here != nil {
		return here.Remove()
	}
	_, err := k.ask(ctx, &ipc.FolderAsk{Op: ipc.FolderRemove, Job: f.Job, Holder: f.Held.Peer, ID: f.ID})
	return err
}
