// Package saved keeps on disk the objects that a detached job cannot recompute.
//
// Each job has a directory beside the logs, JOB.objects, with one file for each object, named by the object's ID. A
// file is a line that names the format, the object's size (8 bytes), the SHA-256 of each of its blocks, the CRC-32C
// of size and digests, and the object's bytes. Numbers are little-endian.
//
// A file gets its final name only when it is complete and synced, and a block is verified against its digest
// whenever it is read.
//
// The file of a saved object is deleted when the object is freed, or when its peer no longer keeps the log. A job
// has at most 250,000 of these files, and none is written that would fill over 95 % of the disk. The metric
// raygo_detached_saved_bytes has their size.
package saved

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/objects"
)

// MaxFiles bounds the files of one job, so that their list fits one message.
const MaxFiles = 250_000

const (
	dirSuffix   = ".objects"
	draftSuffix = ".new"
)

var errNearlyFull = errors.New("the disk is nearly full")

// Config says where the files are, and how much of the disk they may take.
type Config struct {
	Path string
	// DiskHigh is the share of the disk that no write may fill.
	DiskHigh float64
	// MakeRoom, if set, may free space for a write that would exceed it.
	MakeRoom func(size uint64)
	// Damaged is told of a file that was found damaged and set aside. It must not block.
	Damaged func(id model.ObjectID, err error)
	// Disk is told of writes that fail.
	Disk   *disk.Monitor
	Device disk.Device // default: disk.Real
}

// Dir holds the files of all jobs. It is safe for concurrent use, but the calls that change the files
// of one object must not overlap. A nil Dir has no files.
type Dir struct {
	cfg Config

	mu sync.Mutex // guards all below
	// jobs has the manifest of each object that has a file, by job.
	jobs  map[model.JobID]map[model.ObjectID]objects.Manifest
	newer map[model.ObjectID]error // files that a later release wrote
	// bytes is the total size of the objects in jobs.
	bytes   uint64
	writing uint64 // bytes of the writes under way
}

// New returns a Dir that knows no files yet: see Load.
func New(cfg Config) *Dir {
	cfg.Device = cmp.Or(cfg.Device, disk.Real)
	return &Dir{
		cfg: cfg, jobs: map[model.JobID]map[model.ObjectID]objects.Manifest{}, newer: map[model.ObjectID]error{},
	}
}

func (d *Dir) dirOf(job model.JobID) string { return filepath.Join(d.cfg.Path, job.String()+dirSuffix) }

func (d *Dir) fileOf(id model.ObjectID) string { return filepath.Join(d.dirOf(id.Job()), id.String()) }

// Load finds the files that an earlier run left for a job. It removes those that are unfinished, sets
// damaged ones aside, and goes on after an error.
func (d *Dir) Load(job model.JobID) error {
	entries, err := os.ReadDir(d.dirOf(job))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		path := filepath.Join(d.dirOf(job), e.Name())
		if strings.HasSuffix(path, draftSuffix) {
			err = errors.Join(err, os.Remove(path))
			continue
		}
		id, notOurs := model.ParseObjectID(e.Name())
		if notOurs != nil || id.Job() != job {
			continue
		}
		m, readErr := readManifest(path)
		switch {
		case readErr == nil:
			d.enter(id, m)
		case errors.Is(readErr, format.ErrNewer):
			d.mu.Lock()
			d.newer[id] = readErr
			d.mu.Unlock()
		case errors.Is(readErr, objects.ErrCorrupt):
			err = errors.Join(err, d.setAside(id))
		}
		err = errors.Join(err, readErr)
	}
	return err
}

// Sweep removes the directories of jobs that are not wanted.
func (d *Dir) Sweep(wanted func(model.JobID) bool) error {
	entries, err := os.ReadDir(d.cfg.Path)
	for _, e := range entries {
		name, ours := strings.CutSuffix(e.Name(), dirSuffix)
		if job, bad := model.ParseJobID(name); ours && bad == nil && !wanted(job) {
			err = errors.Join(err, d.RemoveJob(job))
		}
	}
	return err
}

// UnchangedSince lists the jobs of which no file was written or deleted after a time.
func (d *Dir) UnchangedSince(t time.Time) []model.JobID {
	d.mu.Lock()
	jobs := slices.Collect(maps.Keys(d.jobs))
	d.mu.Unlock()
	return slices.DeleteFunc(jobs, func(job model.JobID) bool {
		info, err := os.Stat(d.dirOf(job))
		return err != nil || info.ModTime().After(t)
	})
}

// enter records that an object has a file.
func (d *Dir) enter(id model.ObjectID, m objects.Manifest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	files := d.jobs[id.Job()]
	if files == nil {
		files = map[model.ObjectID]objects.Manifest{}
		d.jobs[id.Job()] = files
	}
	d.bytes += m.Size - files[id].Size
	files[id] = m
}

// Write stores an object. read fills a buffer with the bytes from an offset. Call Sync before relying
// on the file.
func (d *Dir) Write(id model.ObjectID, m objects.Manifest, read func(b []byte, offset int64) error) error {
	var readErr error
	err := d.write(id, m, func(b []byte, offset int64) error {
		readErr = read(b, offset)
		return readErr
	})
	if readErr == nil { // else the disk is not to blame
		d.cfg.Disk.Note(subjectOf(id.Job()), err)
	}
	return err
}

// subjectOf describes the files of a job. Its owner asks again for those that could not be written.
func subjectOf(job model.JobID) disk.Subject {
	return disk.Subject{
		What:   "large values and checkpoints of a detached job",
		Effect: "answers that need this peer's copy wait",
		Job:    job, Tell: disk.TellRepeatedly,
	}
}

func (d *Dir) write(id model.ObjectID, m objects.Manifest, read func(b []byte, offset int64) error) error {
	if err := os.MkdirAll(d.dirOf(id.Job()), 0o700); err != nil {
		return err
	}
	err := d.reserve(id, m.Size)
	if errors.Is(err, errNearlyFull) && d.cfg.MakeRoom != nil {
		d.cfg.MakeRoom(m.Size)
		err = d.reserve(id, m.Size)
	}
	if err != nil {
		return err
	}
	defer func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.writing -= m.Size
	}()
	path := d.fileOf(id)
	err = d.writeFile(path+draftSuffix, m, read)
	if err == nil {
		err = os.Rename(path+draftSuffix, path)
	}
	if err != nil {
		_ = os.Remove(path + draftSuffix) // or the next Load does
		return err
	}
	d.enter(id, m)
	return nil
}

// reserve checks that a file may be written, and counts its bytes as being written.
func (d *Dir) reserve(id model.ObjectID, size uint64) error {
	var stat unix.Statfs_t
	if err := unix.Statfs(d.cfg.Path, &stat); err != nil {
		return fmt.Errorf("size of the disk of %s: %w", d.cfg.Path, err)
	}
	used := float64(stat.Blocks-stat.Bfree) * float64(stat.Bsize)
	total := used + float64(stat.Bavail)*float64(stat.Bsize)
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.newer[id] != nil:
		return d.newer[id]
	case len(d.jobs[id.Job()]) >= MaxFiles:
		return fmt.Errorf(
			"the job has %d objects on disk, the limit: release objects that are no longer needed", MaxFiles)
	case total > 0 && used+float64(d.writing+size) > d.cfg.DiskHigh*total:
		return fmt.Errorf("%w: %d more bytes would fill over %.4g %% of it", errNearlyFull, size, 100*d.cfg.DiskHigh)
	}
	d.writing += size
	return nil
}

// Sync makes the files that were written for a job outlive a loss of power.
func (d *Dir) Sync(job model.JobID) error {
	for _, path := range []string{d.dirOf(job), d.cfg.Path} {
		if err := disk.SyncPath(d.cfg.Device, path); err != nil {
			d.cfg.Disk.Note(subjectOf(job), err)
			return err
		}
	}
	return nil
}

// Manifest describes an object, if it has a file.
func (d *Dir) Manifest(id model.ObjectID) (m objects.Manifest, ok bool) {
	if d == nil {
		return m, false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	m, ok = d.jobs[id.Job()][id]
	return m, ok
}

// Block reads block i of an object into b, and returns its length. It sets a damaged file aside.
func (d *Dir) Block(id model.ObjectID, i int, b []byte) (int, error) {
	m, ok := d.Manifest(id)
	if !ok || i >= len(m.Digests) {
		return 0, objects.ErrNotFound
	}
	n, err := readBlock(d.fileOf(id), m, i, b)
	if errors.Is(err, objects.ErrCorrupt) || errors.Is(err, fs.ErrNotExist) {
		if _, stillListed := d.Manifest(id); stillListed {
			d.cfg.Damaged(id, errors.Join(err, d.setAside(id)))
		}
		return 0, objects.ErrNotFound
	}
	return n, err
}

// List names the objects of a job that have files, in no order.
func (d *Dir) List(job model.JobID) []model.ObjectID {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.jobs[job]))
}

// Remove deletes the file of an object, if there is one.
func (d *Dir) Remove(id model.ObjectID) error {
	if listed := d.unlist(id); !listed {
		return nil
	}
	if err := os.Remove(d.fileOf(id)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// setAside moves a damaged file out of its job's directory, which goes with the job.
func (d *Dir) setAside(id model.ObjectID) error {
	d.unlist(id)
	return os.Rename(d.fileOf(id), disk.AsideName(filepath.Join(d.cfg.Path, id.String())))
}

// unlist undoes enter, and reports whether the object had a file.
func (d *Dir) unlist(id model.ObjectID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	m, ok := d.jobs[id.Job()][id]
	delete(d.jobs[id.Job()], id)
	d.bytes -= m.Size
	return ok
}

// RemoveJob deletes all files of a job.
func (d *Dir) RemoveJob(job model.JobID) error {
	d.mu.Lock()
	for _, m := range d.jobs[job] {
		d.bytes -= m.Size
	}
	delete(d.jobs, job)
	maps.DeleteFunc(d.newer, func(id model.ObjectID, _ error) bool { return id.Job() == job })
	d.mu.Unlock()
	d.cfg.Disk.Note(subjectOf(job), nil)
	return os.RemoveAll(d.dirOf(job))
}

// Bytes is the size of all objects that have files.
func (d *Dir) Bytes() uint64 {
	if d == nil {
		return 0
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.bytes
}
