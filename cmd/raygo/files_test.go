package main

import (
	"slices"
	"sync"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// The holder of a copy delivers it to the submitter, whose original has just been removed.
func TestRemoveTakesCopiesThatAreMadeMeanwhile(t *testing.T) {
	original := ipc.FolderPlace{Peer: "submitter", Dir: "/original"}
	at := func(place ipc.FolderPlace) ipc.JobFolder {
		return ipc.JobFolder{ID: "folder", Job: job1, Files: 1, Written: original, Held: place}
	}
	var mu sync.Mutex
	folders := []ipc.JobFolder{at(original), at(ipc.FolderPlace{Peer: "other", Dir: "/copy"})}
	address := fakePeer(t, func(q ipc.Query) (any, *model.Failure) {
		if q.Op != ipc.QueryFolders {
			return ipc.Rows[ipc.JobRow]{}, nil
		}
		mu.Lock()
		defer mu.Unlock()
		if q.Folders.Op == ipc.FolderRemove {
			folders = slices.DeleteFunc(folders, func(f ipc.JobFolder) bool { return f.Held.Peer == q.Folders.Holder })
			if q.Folders.Holder == "other" {
				folders = append(folders, at(ipc.FolderPlace{Peer: "submitter", Dir: "/delivered"}))
			}
		}
		return ipc.FolderAnswer{Folders: slices.Clone(folders)}, nil
	})
	code, _, said := try(t, "--address", address, "files", job1, "--remove")
	mu.Lock()
	defer mu.Unlock()
	if code != 0 || len(folders) > 0 {
		t.Errorf("exit code %d, %q, and left are %v", code, said, folders)
	}
}
