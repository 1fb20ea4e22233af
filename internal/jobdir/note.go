package jobdir

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// maxNoted is how many folders a Note names.
const maxNoted = 4

// Distinct returns the best holder of each folder that has files.
func Distinct(folders []ipc.JobFolder) []ipc.JobFolder {
	folders = slices.Clone(folders)
	slices.SortFunc(folders, func(a, b ipc.JobFolder) int { return Best(&a, &b) })
	folders = slices.CompactFunc(folders, func(a, b ipc.JobFolder) bool { return a.ID == b.ID })
	return slices.DeleteFunc(folders, func(f ipc.JobFolder) bool { return f.Files == 0 })
}

// LastRun returns the folder in which a submitted program has last ended, or nil.
func LastRun(folders []ipc.JobFolder) (last *ipc.JobFolder) {
	for i := range folders {
		f := &folders[i]
		switch {
		case f.End == nil:
		case last == nil, f.End.Attempt > last.End.Attempt:
			last = f
		case f.End.Attempt == last.End.Attempt && Best(f, last) < 0:
			last = f
		}
	}
	return last
}

// Note tells a user where the folders of one job are, and for how long. It is empty if they have no files.
func Note(folders []ipc.JobFolder) string {
	lasts := map[string]bool{}
	for i := range folders {
		f := &folders[i]
		lasts[f.ID] = lasts[f.ID] || (!f.Temporary && f.Lacks == 0)
	}
	folders = Distinct(folders)
	if len(folders) == 0 {
		return ""
	}
	var places strings.Builder
	var expiries []time.Time
	for i := range folders {
		f := &folders[i]
		if !f.Expires.IsZero() {
			expiries = append(expiries, f.Expires)
		} else if f.Retention > 0 {
			expiries = append(expiries, time.Now().Add(f.Retention))
		}
		if i < maxNoted {
			places.WriteString("\n  " + sample(f))
		}
	}
	if len(folders) > maxNoted {
		fmt.Fprintf(&places, "\n  and %d more folders: see 'raygo files %s'", len(folders)-maxNoted, folders[0].Job)
	}
	until := ""
	if slices.ContainsFunc(folders, func(f ipc.JobFolder) bool { return f.Temporary && !lasts[f.ID] }) {
		until = " only in a temporary directory, which a reboot may empty (the peer's home is full or not writable)"
	} else if len(expiries) > 0 {
		until = " until " + slices.MinFunc(expiries, time.Time.Compare).Format(time.DateOnly)
	}
	return fmt.Sprintf("the job's files are kept%s; to copy them here: raygo fetch %s%s",
		until, folders[0].Job, &places)
}

// sample names one file of a folder, and counts the others.
func sample(f *ipc.JobFolder) string {
	if f.First == "" {
		return fmt.Sprintf("%d at peer %s", f.Files, f.Held.Peer)
	}
	text := fmt.Sprintf("%q", path.Join(f.Held.String(), f.First))
	if plain := text[1 : len(text)-1]; !strings.Contains(plain, `\`) {
		text = plain
	}
	switch {
	case f.Open && f.Files == maxCounted:
		return text + " and many more"
	case f.Files > 1:
		return fmt.Sprintf("%s and %d more", text, f.Files-1)
	}
	return text
}
