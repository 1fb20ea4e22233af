package names

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/joblog"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/replica"
)

// The directory has two files in the layout of a job's log, under these IDs. The first record of each begins
// with a line that names the directory's version.
var (
	charterFile = raygo.JobID{1}
	logFile     = raygo.JobID{2}
)

const fileKind = "directory"

// disk stores what the directory asks it to, in order and outside the loop. Every write is synced.
type disk struct {
	path   string // "" if nothing is stored
	loop   *loop.Loop
	logger *slog.Logger

	// queue has the writes that are not done, with the current one first. The loop guards it. One
	// goroutine runs while it is not empty, and only that uses dir and failed. The queue stays
	// short: the log asks for one write at a time, and a new charter replaces one that is still
	// queued.
	queue []*msg.DirectoryWrite
	dir   *joblog.Dir // nil until the folder exists
	// failed says that a write of the log has failed. Appends are then skipped, and the log lives
	// in memory until its next snapshot starts a new file.
	failed bool
}

// read adds what is stored to the directory's start. The other peers replace a damaged file. Files that
// cannot be used for another reason stay as they are, and this run stores nothing.
func (d *disk) read(start *msg.DirectoryStart) {
	if _, err := os.Stat(d.path); errors.Is(err, fs.ErrNotExist) {
		return
	}
	dir, files, err := joblog.Open(d.path, true)
	d.dir = dir
	for i := 0; i < len(files) && err == nil; i++ {
		err = d.readFile(files[i], start)
		if errors.Is(err, joblog.ErrDamaged) {
			d.logger.Error("a file of the directory is damaged, and is set aside", "err", err)
			err = nil
		}
	}
	if err != nil {
		d.logger.Error("cannot use the directory's files; this peer keeps its part in memory", "err", err)
		d.path, start.Records = "", nil
	}
}

// readFile decodes one of the two files into start.
func (d *disk) readFile(id raygo.JobID, start *msg.DirectoryStart) error {
	var first []byte
	records, err := d.dir.ReadIf(id, func(b []byte) (err error) {
		first, err = format.Body(d.path, b, fileKind, msg.DirectoryVersion)
		return err
	})
	if err != nil || len(records) == 0 {
		return err
	}
	if id == charterFile {
		return wire.Decoded(first, &start.Charter)
	}
	records[0], start.Records = first, make([]replica.Record, len(records))
	for i := 0; i < len(records) && err == nil; i++ {
		err = wire.Decoded(records[i], &start.Records[i])
	}
	return err
}

// add queues a write. The loop is held.
func (d *disk) add(w *msg.DirectoryWrite) {
	switch {
	case d.path == "":
		d.loop.Later(&msg.DirectoryWritten{Number: w.Number})
		return
	case len(d.queue) == 0:
		d.loop.Go(d.run)
	case w.Charter != nil:
		isCharter := func(w *msg.DirectoryWrite) bool { return w.Charter != nil }
		if i := slices.IndexFunc(d.queue[1:], isCharter); i >= 0 {
			d.queue[1+i] = w
			return
		}
	}
	d.queue = append(d.queue, w)
}

// run carries out the queued writes in order, and reports each to the core, until the queue is empty.
func (d *disk) run() {
	for more := true; more; {
		d.loop.Lock()
		w := d.queue[0]
		d.loop.Unlock()
		goesOn := d.store(w)
		d.loop.Turn(func() {
			if goesOn {
				d.loop.Step(&msg.DirectoryWritten{Number: w.Number})
			}
			d.queue = slices.Delete(d.queue, 0, 1)
			more = len(d.queue) > 0
		})
	}
}

// store carries out a write, and reports whether the directory may go on. After a failure the log's file has to
// go, since a restart without a log is safe and one with a stale log is not.
func (d *disk) store(w *msg.DirectoryWrite) bool {
	err := d.write(w)
	if err == nil {
		return true
	}
	d.logger.Error("cannot write a file of the directory; continuing in memory", "err", err)
	if w.Charter != nil {
		return true
	}
	d.failed = true
	if d.dir == nil {
		return true
	}
	if err := d.dir.Remove(logFile); err != nil {
		d.logger.Error("cannot remove the directory's log; this copy has stopped", "err", err)
		return false
	}
	return true
}

// write appends a record to the log, or replaces the log or the charter. A write with neither removes the log.
func (d *disk) write(w *msg.DirectoryWrite) (err error) {
	isAppend := w.Record != nil && w.Record.Snapshot == nil
	if isAppend && d.failed {
		return nil
	}
	if d.dir == nil {
		d.dir, _, err = joblog.Open(d.path, true)
	}
	header := format.Header(fileKind, msg.DirectoryVersion)
	switch {
	case err != nil:
		return err
	case isAppend:
		return d.dir.Append(logFile, wire.Encoded(w.Record))
	case w.Charter != nil:
		return d.dir.Replace(charterFile, wire.AppendEncoded(header, w.Charter))
	case w.Record != nil:
		d.failed = false
		return d.dir.Replace(logFile, wire.AppendEncoded(header, w.Record))
	}
	return d.dir.Remove(logFile)
}
