package jobdir

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// Reachable is a folder with the way to it.
type Reachable struct {
	ipc.JobFolder
	Source Source
}

// File is one version of a file that a job has written.
type File struct {
	ipc.FileEntry
	Name string
	// In is the folder that has it.
	In *Reachable
	// Doubtful says that a power cut has hit that folder, or the one from which a restarted program got the file.
	Doubtful bool

	sum string // see Hash
}

// Hash returns the SHA-256 of the file in hexadecimal. It asks the holder only once.
func (f *File) Hash(ctx context.Context) (_ string, err error) {
	if f.sum == "" {
		f.sum, err = f.In.Source.Hash(ctx, f.FileEntry)
	}
	return f.sum, err
}

func (f *File) stamp() stamp { return stampOf(f.Name, f.Size, f.Modified) }

// A View has the files of several folders of one job as one tree.
type View struct {
	// Files has the versions of each name, the latest first. There are several if folders disagree on its content.
	Files map[string][]File
	// Gaps says, in sentences, which files are known to be missing. Doubts says which may be.
	Gaps   []string
	Doubts []string
	// Interrupted says that a gap comes from a holder that has stopped answering.
	Interrupted bool
}

// Best sorts the folders of each ID by how much they can be trusted to have: the latest first, then the fullest. An
// original that a job still writes is later than all its copies.
func Best(a, b *ipc.JobFolder) int {
	rank := func(f *ipc.JobFolder) int {
		if f.IsCopy() {
			return f.Lacks + 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(b.AsOf, a.AsOf), cmp.Compare(rank(a), rank(b)))
}

// Look lists folders and joins their files. It reads an original where it can, and otherwise its copies.
func Look(ctx context.Context, folders []Reachable) *View {
	folders = slices.Clone(folders)
	slices.SortStableFunc(folders, func(a, b Reachable) int { return Best(&a.JobFolder, &b.JobFolder) })
	byID := map[string][]*Reachable{}
	for i := range folders {
		byID[folders[i].ID] = append(byID[folders[i].ID], &folders[i])
	}
	v := &View{Files: map[string][]File{}}
	var all []File
	outdated := stamps{}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		files, whole := v.list(ctx, byID[id])
		if best := byID[id][0]; best.Unsynced > 0 {
			v.Doubts = append(v.Doubts, fmt.Sprintf("the machine stopped while the job wrote to %s: "+
				"up to %d of its newest files may be empty, outdated or cut short", best.Written, best.Unsynced))
		}
		if whole {
			maps.Copy(outdated, replaced(ctx, files))
		}
		all = slices.AppendSeq(all, maps.Values(files))
	}
	slices.SortFunc(all, func(a, b File) int {
		return cmp.Or(cmp.Compare(b.Modified, a.Modified), cmp.Compare(b.Size, a.Size),
			cmp.Compare(b.In.AsOf, a.In.AsOf), cmp.Compare(a.Path, b.Path))
	})
	markDoubtful(all)
	emptied := outdated.withoutSizes()
	for _, f := range all {
		isOutdated := outdated[f.stamp()] || f.In.Unsynced > 0 && emptied[f.stamp()]
		if f.Name != "" && !isOutdated {
			v.add(ctx, f)
		}
	}
	return v
}

// markDoubtful goes by size and time, since a restarted program may have renamed a file.
func markDoubtful(files []File) {
	hit := stamps{}
	for _, f := range files {
		if f.In.Unsynced > 0 {
			hit[stampOf("", f.Size, f.Modified)] = true
		}
	}
	if len(hit) == 0 {
		return
	}
	for i, f := range files {
		files[i].Doubtful = hit[stampOf("", f.Size, f.Modified)]
	}
}

// list returns the files of one folder by their paths, from the best of its holders that answer.
func (v *View) list(ctx context.Context, holders []*Reachable) (files map[string]File, whole bool) {
	files = map[string]File{}
	gap := ""
	interrupted := false
	found := 0 // without the files in which raygo keeps notes
	for _, in := range holders {
		entries, err := in.Source.List(ctx)
		if err != nil {
			gap = cmp.Or(gap, fmt.Sprintf("the files in %s cannot be listed: %v", in.Held, err))
			interrupted = true
			continue
		}
		for _, e := range entries {
			if _, known := files[e.Path]; !known {
				files[e.Path] = File{FileEntry: e, Name: NameOf(e.Path), In: in}
				if NameOf(e.Path) != "" {
					found++
				}
			}
		}
		if in.Lacks > 0 {
			gap = cmp.Or(gap, fmt.Sprintf("%d of the %d files in %s have no copy, and that peer is unreachable",
				in.Lacks, in.Files, in.Written))
			continue
		}
		if missing := in.Files - found; missing > 0 && !in.Open {
			gap = cmp.Or(gap, fmt.Sprintf("%d of the %d files in %s are missing: something else has deleted them",
				missing, in.Files, in.Held))
			continue
		}
		if in.Unsynced > 0 {
			refill(ctx, files, holders)
		}
		if in.Open && in.IsCopy() && !in.Final {
			v.Doubts = append(v.Doubts, fmt.Sprintf("%s is unreachable, and its copy has what was written until %s",
				in.Written, time.Unix(0, in.AsOf).Format(time.DateTime)))
		}
		if gap == "" || in.AsOf == holders[0].AsOf {
			return files, true
		}
		break
	}
	v.Gaps = append(v.Gaps, gap)
	v.Interrupted = v.Interrupted || interrupted
	return files, false
}

// refill replaces files that a power cut has shortened by their whole copies.
func refill(ctx context.Context, files map[string]File, holders []*Reachable) {
	for _, in := range holders {
		entries, _ := in.Source.List(ctx) // the view has its doubt in any case
		for _, e := range entries {
			if have, ok := files[e.Path]; ok && IsCutShort(&have.FileEntry, &e) {
				files[e.Path] = File{FileEntry: e, Name: have.Name, In: in}
			}
		}
	}
}

// IsCutShort reports whether a file of a folder with Unsynced ones is only a part of another copy of that
// version. One with another time is another version, even if it is empty: programs empty their journals.
func IsCutShort(file, earlier *ipc.FileEntry) bool {
	return file.Size < earlier.Size && file.Modified == earlier.Modified
}

// replaced returns the versions that a folder has got from earlier runs of its program, and has changed or deleted.
func replaced(ctx context.Context, files map[string]File) stamps {
	versions := stamps{}
	if list, ok := files[taken]; ok {
		text, _ := list.In.Source.ReadAll(ctx, taken, maxStamps) // without it, the earlier versions are shown too
		versions.addList(text)
	}
	for _, f := range files {
		delete(versions, f.stamp())
	}
	return versions
}

// add enters a version, unless one with the same content is there, or the one of which a power cut has left a part.
func (v *View) add(ctx context.Context, f File) {
	versions := v.Files[f.Name]
	for i := range versions {
		isPart := f.In.Unsynced > 0 && IsCutShort(&f.FileEntry, &versions[i].FileEntry)
		if isPart || isSame(ctx, &versions[i], &f) {
			return
		}
	}
	v.Files[f.Name] = append(versions, f)
}

// isSame compares the contents of two files. In doubt they differ.
func isSame(ctx context.Context, a, b *File) bool {
	if a.Size != b.Size || a.Link != b.Link || a.Unreadable != b.Unreadable {
		return false
	}
	sumA, errA := a.Hash(ctx)
	sumB, errB := b.Hash(ctx)
	return errA == nil && errB == nil && sumA == sumB
}
