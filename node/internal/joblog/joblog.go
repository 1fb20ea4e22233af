// Package joblog keeps the logs of detached jobs on disk, so that a job survives a restart of all its peers. It
// stores opaque records.
//
// Each job has one file, named for its ID. The file is a line that names the format, followed by records. A record
// is its length (8 bytes), the CRC-32C of that length, the CRC-32C of its bytes, and those bytes. Numbers are
// little-endian.
//
// A crash can leave the last record incomplete. That record was never acknowledged, so Read truncates it. Damage
// anywhere else is an error: a log with a hole must not vote. A log that may have lost unsynced writes in a power
// failure can be used with restrictions: see MayBeShort.
//
// With --job-log write, a log is synced after a few idle seconds, and when its peer stops. If a machine loses power
// before that, its log may lack the last entries, and the peer warns of that at its next start. The peer could then
// help to elect an owner that lacks them too. So until it has caught up, it votes only if it hears from both other
// peers, or after raygo recover. If all copies have lost the same entries, the job continues without them.
package joblog

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/model"
)

// Version is the version of the files' format.
const Version = 1

const (
	kind     = "job log"
	magic    = "raygo job log 1\n"
	headSize = 16
	suffix   = ".log"
	draft    = ".new" // follows suffix until the file is whole
)

// ErrDamaged says that a file is not what was written.
var ErrDamaged = errors.New("damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Dir is a directory of logs. Calls must not overlap, unless they say otherwise.
type Dir struct {
	path   string
	sync   bool
	device disk.Device

	// flaws has the logs whose last write has failed.
	flaws map[model.JobID]flaw

	// unsynced holds, for each log with writes that are not yet synced, when it was last written.
	unsynced map[model.JobID]time.Time
	short    map[model.JobID]bool // see MayBeShort
}

// Open makes the directory if need be, and lists the jobs in it. With sync, Append returns when its
// record would survive a loss of power. Without, it returns when it would survive the end of the process.
func Open(path string, sync bool) (*Dir, []model.JobID, error) { return OpenOn(disk.Real, path, sync) }

// OpenOn is Open for a directory on a given device.
func OpenOn(device disk.Device, path string, sync bool) (*Dir, []model.JobID, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, nil, err
	}
	files, err := os.ReadDir(path)
	if err != nil {
		return nil, nil, err
	}
	d := &Dir{
		path: path, sync: sync, device: device, flaws: map[model.JobID]flaw{},
		unsynced: map[model.JobID]time.Time{}, short: map[model.JobID]bool{},
	}
	var jobs []model.JobID
	for _, f := range files {
		name, isLog := strings.CutSuffix(f.Name(), suffix)
		if job, err := model.ParseJobID(name); isLog && err == nil {
			jobs = append(jobs, job)
		} else if strings.HasSuffix(name, suffix+draft) {
			_ = os.Remove(filepath.Join(path, name)) // if it stays, it only takes room
		}
	}
	return d, jobs, nil
}

func (d *Dir) file(job model.JobID) string { return filepath.Join(d.path, job.String()+suffix) }

// Replace makes record the whole log of a job. After a loss of power there is the old log or the new
// one.
func (d *Dir) Replace(job model.JobID, record []byte) error {
	return d.replace(job, head([]byte(magic), record), record)
}

func (d *Dir) replace(job model.JobID, head, rest []byte) error {
	name := d.file(job)
	if _, err := d.write(name+draft, os.O_CREATE|os.O_TRUNC, true, head, rest); err != nil {
		_ = os.Remove(name + draft) // or the next Open does
		return err
	}
	if err := os.Rename(name+draft, name); err != nil {
		return err
	}
	if err := errors.Join(d.syncPath(d.path), d.syncPath(filepath.Dir(d.path))); err != nil {
		d.flaws[job] = flaw{rewrite: true}
		return err
	}
	delete(d.flaws, job)
	return nil
}

// Append adds a record to a log that Replace has begun. After an error the log has all its earlier records,
// and the call may be repeated.
func (d *Dir) Append(job model.JobID, record []byte) error {
	if !d.sync {
		if err := d.beforeUnsynced(job); err != nil {
			return err
		}
	}
	return d.append(job, record, d.sync)
}

// AppendSynced is Append for a record that must survive a loss of power, with all before it.
func (d *Dir) AppendSynced(job model.JobID, record []byte) error {
	return d.append(job, record, true)
}

func (d *Dir) append(job model.JobID, record []byte, sync bool) error {
	if err := d.mend(job); err != nil {
		return err
	}
	began, err := d.write(d.file(job), os.O_APPEND, sync, head(nil, record), record)
	if err != nil && began > 0 {
		d.flaws[job] = flaw{end: began, rewrite: errors.Is(err, errSync)}
	}
	return err
}

// Has reports whether there is a log of a job, even one that cannot be used.
func (d *Dir) Has(job model.JobID) bool {
	_, err := os.Lstat(d.file(job))
	_, damagedErr := os.Lstat(d.file(job) + disk.Damaged)
	return !errors.Is(err, fs.ErrNotExist) || !errors.Is(damagedErr, fs.ErrNotExist)
}

// Remove deletes the log of a job, if there is one.
func (d *Dir) Remove(job model.JobID) error {
	if err := os.Remove(d.file(job)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.forget(job)
}

// SetAside renames the log of a job to end in ".damaged", if there is one.
func (d *Dir) SetAside(job model.JobID) error {
	if err := disk.SetAside(d.file(job)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.forget(job)
}

// Retire renames a log that is whole to end in a label, if there is one. It is then neither read nor removed.
func (d *Dir) Retire(job model.JobID, label string) error {
	if err := os.Rename(d.file(job), d.file(job)+"."+label); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return d.forget(job)
}

// forget drops what is known of a log whose file has gone.
func (d *Dir) forget(job model.JobID) error {
	delete(d.flaws, job)
	return errors.Join(d.removeSecrets(job), d.syncPath(d.path), d.unmark(job))
}

// Aside lists the jobs of which a log was set aside, and that have no other.
func (d *Dir) Aside() (jobs []model.JobID, err error) {
	files, err := os.ReadDir(d.path)
	for _, f := range files {
		job, notOne := model.ParseJobID(strings.TrimSuffix(f.Name(), suffix+disk.Damaged))
		if notOne != nil {
			continue
		}
		if _, err := os.Lstat(d.file(job)); errors.Is(err, fs.ErrNotExist) {
			jobs = append(jobs, job)
		}
	}
	return jobs, err
}

// Read returns the records of a job, and cuts off one that is unfinished. It renames a damaged file
// to end in ".damaged", and returns ErrDamaged. A file of a later version is left as it is.
func (d *Dir) Read(job model.JobID) ([][]byte, error) {
	return d.ReadIf(job, func([]byte) error { return nil })
}

// ReadIf is Read for a log whose first record is accepted. Any other is left as it is.
func (d *Dir) ReadIf(job model.JobID, accept func(first []byte) error) ([][]byte, error) {
	name := d.file(job)
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	if _, err := format.Body(name, b, kind, Version); err != nil {
		return nil, err
	}
	records, end, ok := parse(b)
	if len(records) > 0 {
		if err := accept(records[0]); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	d.findMark(job)
	// Unsynced pages reach the disk in any order, so a loss of power can leave a hole near the end.
	if len(records) == 0 || (!ok && !d.short[job]) {
		err := fmt.Errorf("%s, byte %d: %w", name, end, ErrDamaged)
		return nil, errors.Join(err, d.SetAside(job))
	}
	if end == len(b) {
		return records, nil
	}
	if !ok { // Or it is damage, and what follows it was synced.
		if err := disk.CopyAside(name); err != nil {
			return nil, err
		}
	}
	return records, errors.Join(os.Truncate(name, int64(end)), d.syncPath(name))
}

// Sync makes a file or directory as durable as the logs are.
func (d *Dir) Sync(path string) error {
	if !d.sync {
		return nil
	}
	return d.syncPath(path)
}

// write opens the file each time, so that a thousand jobs at rest hold no descriptors. It returns the
// offset at which it began to write, or 0 if it did not.
func (d *Dir) write(name string, flag int, sync bool, head, record []byte) (began int64, err error) {
	f, err := os.OpenFile(name, os.O_WRONLY|flag, 0o600)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	began, err = f.Seek(0, io.SeekEnd)
	if err != nil {
		return 0, err
	}
	w := bufio.NewWriter(d.device.Writer(f)) // a small record takes one write, and a large one is not copied
	_, _ = w.Write(head)                     // Flush reports errors
	_, _ = w.Write(record)
	if err := w.Flush(); err != nil || !sync {
		return began, err
	}
	if err := d.device.Sync(f); err != nil {
		return began, fmt.Errorf("%w: %w", errSync, err)
	}
	return began, nil
}

// head appends what goes before a record.
func head(b, record []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(b, uint64(len(record)))
	b = le.AppendUint32(b, crc32.Checksum(b[len(b)-8:], castagnoli))
	return le.AppendUint32(b, crc32.Checksum(record, castagnoli))
}

// parse returns the whole records of a file and where they end. It reports false if what follows is
// more than an unfinished write. Such a write is short, or ends in zeros that the file system left.
func parse(b []byte) (records [][]byte, end int, ok bool) {
	if !bytes.HasPrefix(b, []byte(magic)) {
		return nil, 0, false
	}
	le, written := binary.LittleEndian, len(bytes.TrimRight(b, "\x00"))
	for end = len(magic); len(b)-end >= headSize; {
		head, body := b[end:end+headSize], b[end+headSize:]
		if crc32.Checksum(head[:8], castagnoli) != le.Uint32(head[8:]) {
			return records, end, written < end+headSize
		}
		if le.Uint64(head) > uint64(len(body)) {
			break
		}
		body = body[:le.Uint64(head)]
		if crc32.Checksum(body, castagnoli) != le.Uint32(head[12:]) {
			return records, end, written < end+headSize+len(body)
		}
		records, end = append(records, body), end+headSize+len(body)
	}
	return records, end, true
}
