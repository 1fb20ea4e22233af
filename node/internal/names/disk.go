package names

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/node/internal/joblog"
	"github.com/raygo/raygo/node/internal/loop"
)

// The registry has two files in the layout of a job's log, under these IDs. The first record of each begins
// with a line that names the registry's version.
var (
	charterFile = model.JobID{1}
	logFile     = model.JobID{2}
)

const fileKind = "directory"

var filesSubject = disk.Subject{
	What: "the name registry", Effect: "requests that need this peer's replica wait, and lose nothing",
	Tell: disk.TellRepeatedly,
}

// files stores what the registry asks it to, in order and outside the loop. Every write is synced, and one
// that fails is repeated until it works.
type files struct {
	device  disk.Device
	monitor *disk.Monitor
	path    string // "" if nothing is stored
	loop    *loop.Loop
	logger  *slog.Logger

	// queue has the writes that are not done, with the current one first. The loop guards it. One
	// goroutine runs while it is not empty, and only that uses dir. The queue stays
	// short: the log asks for one write at a time, and a new charter or snapshot replaces what it
	// outdates.
	queue []*msg.RegistryWrite
	dir   *joblog.Dir // nil until the folder exists
}

// read adds what is stored to the registry's start. The other peers replace a damaged file. Files that
// cannot be used for another reason stay as they are, and this run stores nothing.
func (d *files) read(start *msg.RegistryStart) {
	if _, err := os.Stat(d.path); errors.Is(err, fs.ErrNotExist) {
		return
	}
	dir, ids, err := joblog.OpenOn(d.device, d.path, true)
	d.dir = dir
	for i := 0; i < len(ids) && err == nil; i++ {
		err = d.readFile(ids[i], start)
		if errors.Is(err, joblog.ErrDamaged) {
			d.logger.Error("a file of the name registry is damaged, and is set aside", "err", err)
			err = nil
		}
	}
	if err != nil {
		d.logger.Error("cannot use the name registry's files; this peer stores no replica of it", "err", err)
		d.path = ""
		start.Records = nil
		start.Unreadable = err.Error()
	}
}

// readFile decodes one of the two files into start.
func (d *files) readFile(id model.JobID, start *msg.RegistryStart) error {
	var first []byte
	records, err := d.dir.ReadIf(id, func(b []byte) (err error) {
		first, err = format.Body(d.path, b, fileKind, msg.RegistryVersion)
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
func (d *files) add(w *msg.RegistryWrite) {
	switch {
	case d.path == "":
		d.loop.Later(&msg.RegistryWritten{Number: w.Number})
		return
	case len(d.queue) == 0:
		d.loop.Go(d.run)
	case w.Charter != nil:
		isCharter := func(w *msg.RegistryWrite) bool { return w.Charter != nil }
		if i := slices.IndexFunc(d.queue[1:], isCharter); i >= 0 {
			d.queue[1+i] = w
			return
		}
	case w.Record != nil && w.Record.Snapshot != nil:
		isOutdated := func(w *msg.RegistryWrite) bool { return w.Charter == nil && !w.Damaged && w.Retired == 0 }
		d.queue = d.queue[:1+len(slices.DeleteFunc(d.queue[1:], isOutdated))]
	}
	d.queue = append(d.queue, w)
}

// run carries out the queued writes in order, and reports each to the core, until the queue is empty.
func (d *files) run() {
	for more := true; more; {
		d.loop.Lock()
		w := d.queue[0]
		d.loop.Unlock()
		if stored := d.store(w); !stored {
			return
		}
		d.loop.Turn(func() {
			d.loop.Step(&msg.RegistryWritten{Number: w.Number})
			d.queue = slices.Delete(d.queue, 0, 1)
			more = len(d.queue) > 0
		})
	}
}

// store carries out a write. It gives up only when the peer stops.
func (d *files) store(w *msg.RegistryWrite) (stored bool) {
	for began := time.Now(); ; {
		err := d.write(w)
		d.monitor.Note(filesSubject, err)
		if err == nil {
			return true
		}
		if time.Since(began) >= disk.Patience {
			d.loop.Do(&msg.RegistryWritten{Number: w.Number, Fails: true})
		}
		if !beat.Sleep(d.loop.Context(), disk.RetryEvery) {
			return false
		}
	}
}

// write appends a record to the log, or replaces the log or the charter. A write with neither removes the log.
func (d *files) write(w *msg.RegistryWrite) (err error) {
	defer d.monitor.Watch()()
	isAppend := w.Record != nil && w.Record.Snapshot == nil
	if d.dir == nil {
		d.dir, _, err = joblog.OpenOn(d.device, d.path, true)
	}
	header := format.Header(fileKind, msg.RegistryVersion)
	switch {
	case err != nil:
		return err
	case isAppend:
		return d.dir.Append(logFile, wire.Encoded(w.Record))
	case w.Charter != nil:
		return d.dir.Replace(charterFile, wire.AppendEncoded(header, w.Charter))
	case w.Record != nil:
		return d.dir.Replace(logFile, wire.AppendEncoded(header, w.Record))
	case w.Damaged:
		return d.dir.SetAside(logFile)
	case w.Retired != 0:
		name := msg.RegistryName(w.Retired)
		d.logger.Info("the log of a replaced name registry is kept under its ID", "folder", d.path, "id", name)
		return d.dir.Retire(logFile, name)
	}
	return d.dir.Remove(logFile)
}
