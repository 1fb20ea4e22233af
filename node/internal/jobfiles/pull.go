package jobfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
)

const (
	offerWait = time.Second // for a pull, before the offer is answered with "not yet"
	maxPulls  = 8           // further offers get "not yet"
	// leastCopy is what a copy may take of any disk: the output and the smallest results.
	leastCopy = 2 * jobdir.MaxOutput
)

// pull is a copy on its way here. It stays in the table until its result is told, or its place is needed.
type pull struct {
	// asOf and whole are those of its offer.
	asOf  int64
	whole bool

	copied atomic.Int64 // bytes
	done   chan struct{}
	err    error
}

func (p *pull) isDone() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// accept answers an offer. It starts to pull the folder, unless that is here already.
func (s *Store) accept(offered *ipc.JobFolder, whole bool) (*ipc.FolderAnswer, error) {
	if s.isDraining() { // or two peers could leave their files with each other
		return nil, errors.New("it is leaving too")
	}
	if s.isReleasing(offered.ID) {
		time.Sleep(offerWait)
		return &ipc.FolderAnswer{More: true}, nil
	}
	if s.has(offered) {
		return &ipc.FolderAnswer{}, nil
	}
	p := s.startPull(*offered, whole)
	select {
	case <-p.done:
	case <-time.After(offerWait):
		return &ipc.FolderAnswer{More: true, Copied: p.copied.Load()}, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pulling[offered.ID] == p {
		delete(s.pulling, offered.ID)
	}
	if p.asOf < offered.AsOf || (whole && !p.whole) { // it was for an earlier offer
		return &ipc.FolderAnswer{More: true}, nil
	}
	return &ipc.FolderAnswer{}, p.err
}

func (s *Store) isDraining() bool {
	s.Loop.Lock()
	defer s.Loop.Unlock()
	return s.Loop.Draining()
}

// has reports whether an offer would add nothing to what is here.
func (s *Store) has(offered *ipc.JobFolder) bool {
	_, hasOriginal := s.lookUp(s.originals, offered.ID)
	return hasOriginal || s.hasCopy(offered)
}

// hasCopy reports whether a whole copy of a folder is here, which is no older than that description.
func (s *Store) hasCopy(offered *ipc.JobFolder) bool {
	have, ok := s.lookUp(s.copies, offered.ID)
	return ok && have.AsOf >= offered.AsOf && have.Lacks == 0
}

// startPull returns the pull of a folder, and starts one if there is none. If too many are under way, it returns
// one that never ends, so that the peer offers again.
func (s *Store) startPull(offered ipc.JobFolder, whole bool) *pull {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.pulling[offered.ID]; p != nil && (!p.isDone() || p.err != nil) {
		return p
	}
	p := &pull{asOf: offered.AsOf, whole: whole, done: make(chan struct{})}
	if len(s.pulling) >= maxPulls {
		maps.DeleteFunc(s.pulling, func(_ string, p *pull) bool { return p.isDone() })
	}
	if len(s.pulling) >= maxPulls || s.Loop.Context().Err() != nil {
		return p
	}
	s.pulling[offered.ID] = p
	s.Loop.Go(func() {
		defer close(p.done)
		p.err = s.pull(s.Loop.Context(), &offered, p)
	})
	return p
}

// pull brings this peer's copy of a folder up to date. Its record says that files are lacking until they are on
// the disk.
func (s *Store) pull(ctx context.Context, offered *ipc.JobFolder, p *pull) error {
	from := s.sourceOf(offered)
	theirs, err := from.List(ctx)
	if err != nil {
		return err
	}
	f, err := s.copyFor(offered)
	if err != nil {
		return err
	}
	ours, err := jobdir.Source(f.Answer).List(ctx)
	if err != nil {
		return err
	}
	if offered.Unsynced > 0 {
		preferWhole(theirs, ours)
	}
	lacking, surplus := compare(ours, theirs)
	if offered.AsOf < f.AsOf { // an older copy only fills gaps, and what it has may be outdated
		lacking = slices.DeleteFunc(lacking, func(item *jobdir.Item) bool { return surplus[item.Path] })
		_, err := s.fill(ctx, &f, from, s.affordable(&f, lacking, p.whole), p)
		return err
	}
	s.describeCopy(&f, offered)
	f.LastCopy = f.LastCopy || p.whole
	f.Copied = 0
	for _, e := range ours {
		if !surplus[e.Path] {
			f.Copied += e.Size
		}
	}
	if err := s.record(f, offered.Lacks+len(lacking)); err != nil {
		return err
	}
	chosen := s.affordable(&f, lacking, p.whole)
	got, failed := s.fill(ctx, &f, from, chosen, p)
	if p.whole && len(chosen) < len(lacking) {
		failed = fmt.Errorf("its disk has no space for %q", jobdir.NameOf(lacking[len(chosen)].Path))
	}
	lacks := offered.Lacks + len(lacking) - got
	// Until the copy is whole, a checkpoint that the job has deleted may be the latest one here. What a cleaner has
	// taken from the original stays too.
	if files, _ := jobdir.Count(theirs); lacks == 0 && (offered.Open || files >= offered.Files) {
		failed = removeSurplus(&f, surplus, lacking)
	}
	return errors.Join(failed, s.record(f, lacks))
}

// copyFor returns this peer's copy of a folder, which may be new and empty.
func (s *Store) copyFor(offered *ipc.JobFolder) (jobdir.Folder, error) {
	if f, ok := s.lookUp(s.copies, offered.ID); ok {
		return f, nil
	}
	var f jobdir.Folder
	f.Held.Peer = s.Self
	s.describeCopy(&f, offered)
	f.Lacks = max(1, f.Files)
	return s.forCopies.AddCopy(f.JobFolder)
}

// describeCopy gives a copy the description of what it was made from.
func (s *Store) describeCopy(f *jobdir.Folder, offered *ipc.JobFolder) {
	own := f.JobFolder
	f.JobFolder = *offered
	f.Held = own.Held
	f.Copied = own.Copied
	f.Synced = own.Synced
	f.LastCopy = own.LastCopy
	f.Cluster = s.Cluster
	f.Temporary = s.LastingDir == ""
	if f.Expires.IsZero() {
		f.Expires = jobdir.ExpiryAfter(cmp.Or(f.Retention, s.Retention))
	}
}

func (s *Store) record(f jobdir.Folder, lacks int) error {
	f.Lacks = lacks
	if err := f.Save(); err != nil {
		return err
	}
	s.put(f)
	return nil
}

// preferWhole puts our entry in the place of each of theirs that a power cut has shortened.
func preferWhole(theirs, ours []ipc.FileEntry) {
	have := map[string]ipc.FileEntry{}
	for _, e := range ours {
		have[e.Path] = e
	}
	for i := range theirs {
		if own := have[theirs[i].Path]; jobdir.IsCutShort(&theirs[i], &own) {
			theirs[i] = own
		}
	}
}

// compare returns the files of theirs that ours lacks, the smallest first, and the paths of those of ours that theirs
// lacks. Another version of a file is in both.
func compare(ours, theirs []ipc.FileEntry) (lacking []*jobdir.Item, surplus map[string]bool) {
	have := map[ipc.FileEntry]bool{}
	surplus = map[string]bool{}
	for _, e := range ours {
		have[e] = true
		surplus[e.Path] = true
	}
	for _, e := range theirs {
		unhashed := e
		unhashed.SHA256 = ""
		if have[unhashed] {
			delete(surplus, e.Path)
		} else {
			lacking = append(lacking, &jobdir.Item{FileEntry: e, To: e.Path})
		}
	}
	slices.SortStableFunc(lacking, func(a, b *jobdir.Item) int { return cmp.Compare(a.Size, b.Size) })
	return lacking, surplus
}

// affordable returns as many of the first items as the disk has room for. Unless the copy is to be whole, they are
// at most ipc.MaxJobFiles, and the job's copies here stay within ipc.MaxJobFileBytes. It adds their size to f.Copied.
func (s *Store) affordable(f *jobdir.Folder, items []*jobdir.Item, whole bool) []*jobdir.Item {
	bytes := s.room(whole)
	files := math.MaxInt
	if !whole {
		allowed := int64(ipc.MaxJobFileBytes)
		for _, e := range s.entries(f.Job) {
			allowed -= e.Copied
		}
		bytes = min(bytes, allowed)
		files = ipc.MaxJobFiles
	}
	bytes = max(bytes, leastCopy)
	for i, item := range items {
		if i == files || item.Size > bytes {
			return items[:i]
		}
		bytes -= item.Size
		f.Copied += item.Size
	}
	return items
}

// fill copies files into a folder, and counts those that are safe on its disk or were deleted by their job.
func (s *Store) fill(
	ctx context.Context, f *jobdir.Folder, from jobdir.Source, items []*jobdir.Item, p *pull,
) (got int, failed error) {
	root, err := os.OpenRoot(f.Held.Dir)
	if err != nil {
		return 0, err
	}
	defer root.Close()
	copier := jobdir.Copier{From: from, OpenDir: jobdir.Within(root), Progress: func(n int) { p.copied.Add(int64(n)) }}
	copier.Copy(ctx, items)
	for _, item := range items {
		if item.Err == nil || errors.Is(item.Err, jobdir.ErrDeleted) {
			got++
		} else {
			failed = cmp.Or(failed, fmt.Errorf("%q: %w", item.Path, item.Err))
		}
	}
	if err := f.Sync(); err != nil {
		return 0, err
	}
	return got, failed
}

// removeSurplus deletes from a copy what the job has deleted from its original. The copied items stay.
func removeSurplus(f *jobdir.Folder, surplus map[string]bool, copied []*jobdir.Item) (failed error) {
	root, err := os.OpenRoot(f.Held.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	for _, item := range copied {
		delete(surplus, item.Path)
	}
	for file := range surplus {
		failed = cmp.Or(failed, root.Remove(file))
	}
	return failed
}
