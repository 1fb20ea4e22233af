package jobfiles

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/node/internal/jobs"
)

// openKey names an Open. A job has two only if its driver is here, and its workers run as a user of their own.
type openKey struct {
	job       *jobs.Job
	elsewhere string
}

// Open is the folder of a job that runs here. It is closed when the job has ended and nobody holds it.
type Open struct {
	// Dir is the job's directory.
	Dir string

	store *Store
	key   openKey
	// running ends with the job.
	running context.Context
	end     context.CancelFunc
	// holds counts those who have yet to call Release. Store.mu guards it.
	holds int
	// kept is closed when the copy that keepBeforeEnd has begun is done.
	kept     chan struct{}
	keepOnce sync.Once
	// syncsAsked counts the calls of beginSync that no sync has covered yet.
	syncsAsked atomic.Int32

	mu     sync.Mutex // guards folder, and is held while its record is written
	folder jobdir.Folder
}

// Hold returns the folder of a job, and makes it if there is none. Its directory is below elsewhere, unless that is
// empty. The caller must release it.
func (s *Store) Hold(j *jobs.Job, elsewhere string) (*Open, error) {
	s.opening.Lock()
	defer s.opening.Unlock()
	key := openKey{j, elsewhere}
	if o := s.holdOpen(func(o *Open) bool { return o.key == key }); o != nil {
		return o, nil
	}
	about := ipc.JobFolder{
		Job: j.ID.String(), JobName: j.Name, BelongsTo: j.BelongsTo, Cluster: s.Cluster,
		Held: ipc.FolderPlace{Peer: s.Self}, Submitted: j.Script != nil, Temporary: s.LastingDir == "",
	}
	if about.Submitted {
		about.Submitter = j.Script.Submitter
	}
	f, err := s.shelves[0].Open(about, elsewhere)
	if err != nil {
		return nil, fmt.Errorf("make the job's directory: %w", err)
	}
	o := &Open{Dir: f.Held.Dir, store: s, key: key, holds: 1, folder: f, kept: make(chan struct{})}
	o.running, o.end = context.WithCancel(s.Loop.Context())
	o.update(func(*jobdir.Folder) {})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[key] = o
	return o, nil
}

// HoldAgain is Hold for the directory of a folder that is held already.
func (s *Store) HoldAgain(dir string) *Open {
	return s.holdOpen(func(o *Open) bool { return o.Dir == dir })
}

func (s *Store) holdOpen(wanted func(*Open) bool) *Open {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.open {
		if wanted(o) {
			o.holds++
			return o
		}
	}
	return nil
}

func (s *Store) allOpen() []*Open {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.open))
}

// update changes the folder's record. On a full disk the job goes on without it.
func (o *Open) update(change func(*jobdir.Folder)) jobdir.Folder {
	o.mu.Lock()
	defer o.mu.Unlock()
	change(&o.folder)
	o.store.put(o.folder)
	o.retrySave(o.folder.Save())
	return o.folder
}

// retrySave has the folder's record written again until that works, if err is not nil.
func (o *Open) retrySave(err error) {
	subject := disk.Subject{
		What: "the record of a job's files", Effect: "the files stay", Job: o.key.job.ID, Tell: disk.TellNever,
	}
	o.store.Disk.Retry(subject, err, func() error {
		o.mu.Lock()
		defer o.mu.Unlock()
		if !o.folder.Exists() {
			return nil
		}
		return o.folder.Save()
	})
}

// Release ends a hold. It does nothing for nil.
func (o *Open) Release() {
	if o == nil {
		return
	}
	o.store.mu.Lock()
	o.holds--
	o.store.mu.Unlock()
	if o.store.Jobs.Find(o.key.job.ID) != o.key.job {
		o.closeUnlessHeld()
	}
}

// EndJob closes the folder of a job that has ended here, once its processes have too. The loop is held.
func (s *Store) EndJob(j *jobs.Job) {
	for _, o := range s.allOpen() {
		if o.key.job == j {
			o.end()
			s.Loop.Go(o.closeUnlessHeld)
		}
	}
}

// Close closes the last folders, when the peer has stopped. It does nothing for nil.
func (s *Store) Close() {
	if s == nil {
		return
	}
	for _, o := range s.allOpen() {
		o.closeUnlessHeld()
	}
}

func (o *Open) closeUnlessHeld() {
	s := o.store
	s.mu.Lock()
	due := o.holds == 0 && s.open[o.key] == o
	if due {
		delete(s.open, o.key)
	}
	s.mu.Unlock()
	if !due {
		return
	}
	o.end()
	o.mu.Lock()
	err := o.folder.Close()
	f := o.folder
	o.mu.Unlock()
	o.retrySave(err)
	if err != nil {
		s.Logger.Warn("clear up the directory of a job", "job", f.Job, "err", err)
	}
	if s.forgetIfGone(&f) {
		return
	}
	s.put(f)
	o.keep()
	if f.Submitted && s.Loop.Context().Err() == nil {
		s.backUp(s.Loop.Context(), f)
	}
}

// sync makes the files of the open folder f survive a loss of power.
func (o *Open) sync(f jobdir.Folder) {
	if err := f.Sync(); err != nil {
		if f.Exists() {
			o.store.Logger.Warn("sync the files of a job", "job", f.Job, "err", err)
		}
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.folder.InUse() {
		o.folder.Synced = max(o.folder.Synced, f.Synced)
		o.retrySave(o.folder.Save())
	}
}

func (o *Open) snapshot() jobdir.Folder {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.folder
}

// beginSync has an open folder synced, because somebody has asked for its files. The end of a program does so, also if
// its job stays for detached actors. One sync may wait behind the one that runs, and covers all further questions.
func (s *Store) beginSync(dir string) {
	for _, o := range s.allOpen() {
		if o.Dir != dir || o.running.Err() != nil || o.syncsAsked.Add(1) > 1 {
			continue
		}
		s.Loop.Go(func() {
			for asked := int32(1); asked > 0 && o.running.Err() == nil; asked = o.syncsAsked.Add(-asked) {
				o.sync(o.snapshot())
			}
		})
	}
}
