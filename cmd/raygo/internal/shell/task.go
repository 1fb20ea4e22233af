package shell

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// runTask is the remote function that runs one command in a worker, which is this same binary.
//
// Its backpressure limits are so high that it never waits for the driver. A generator that waits
// lends its CPU to the next command, and its remaining output would then wait until that has ended.
// The object store spills to disk what the driver has not fetched yet. Each run yields other
// items, which the driver sees by Piece.Run.
var runTask = raygo.Gen1(runCommand,
	raygo.Name(ipc.CommandName), raygo.Backpressure(1<<20, 1<<50), raygo.AllowChangedItems())

// chunkSize bounds the bytes of files and output in one object.
const chunkSize = 4 << 20

// Call is one command to run. The worker makes a temporary root, and lays the user's files out under
// it at their absolute paths. In Args and Env, rootMark stands for that root.
type Call struct {
	Args []string
	// Env has variables to add to the worker's environment, as NAME=VALUE.
	Env []string
	// Dir is the absolute path of the working directory. It is below the root unless InPlace is
	// set.
	Dir string
	// InPlace says that the command runs in the peer's own Dir, and that no files are copied.
	InPlace bool
	// Discard says that the files which the command writes are not sent back.
	Discard bool
	Files   []File
	// Timeout limits the command's running time. 0 means no limit.
	Timeout time.Duration
	// Retries is how often the command runs again if it fails.
	Retries int
	// Most is how many bytes are kept of each of stdout and stderr. 0 keeps all.
	Most int64

	// Portable says that Args start a shell, and that their last element is code which any sh can
	// run. If the peer lacks that shell, sh runs the code.
	Portable bool
}

// Entry describes a file, directory or symbolic link.
type Entry struct {
	// Path is the absolute path on the user's machine.
	Path     string
	Mode     fs.FileMode
	Modified time.Time
	// Target is what a symbolic link points to.
	Target string
	// Removed says that the file is gone. In a command's outcome, the command has removed it.
	Removed bool
}

// File is an entry that a command is given. Its content is Data, followed by Chunks.
type File struct {
	Entry
	Data   []byte
	Chunks []raygo.Ref[[]byte]
}

// Piece is one item of the stream in which a worker sends a command's output and files.
type Piece struct {
	// Run is a random ID of this run of the command. If the task runs again in the middle of its
	// stream, the driver sees the ID change, and does not mix the pieces of both runs.
	Run   string
	Parts []Part
	// Ended is set in the last piece only.
	Ended *Ended
}

// Part is the next bytes of a command's stdout, its stderr, or a file that it has changed.
type Part struct {
	// Stream says which: streamOut, streamErr, or streamFiles plus the index of the file.
	Stream int
	// Entry describes the file. It is set only in a file's first part.
	Entry *Entry
	Data  []byte
}

const (
	streamOut = iota
	streamErr
	streamFiles
)

// Ended is how a command ended.
type Ended struct {
	// Code is the exit code, as a shell reports it: 128 plus the signal's number after a signal,
	// 127 if the program was not found, and 126 if it could not be started.
	Code int
	// Signal is the number of the signal that ended it, or 0.
	Signal int
	// Why explains a signal or a failure to start, and is empty otherwise.
	Why string
	// Tries counts this run and the earlier ones. Without Call.Retries it is 1.
	Tries int
	// Peer is the ID of the peer that ran it.
	Peer string
	// User is the Unix user ID that it ran as.
	User int
	// Tier names the kind of isolation that the peer applied, or is "" for none.
	Tier  string
	Began time.Time
	Took  time.Duration
	// Cutoff says that it wrote more output than Call.Most allows to keep.
	Cutoff   bool
	TimedOut bool
	// Orphans says that it left processes in the background.
	Orphans bool
}

// runCommand runs one command in a worker, and then yields its output and files. A failed command is
// a normal result, unless it has retries: see retry.go.
func runCommand(ctx context.Context, c Call) iter.Seq2[Piece, error] {
	return func(yield func(Piece, error) bool) {
		s := &sender{yield: yield, piece: Piece{Run: rand.Text()}}
		if err := s.run(ctx, &c); err != nil && !errors.Is(err, errUnwanted) {
			yield(Piece{}, err)
		}
	}
}

// errUnwanted means that yield has returned false, so nothing more may be sent.
var errUnwanted = errors.New("the consumer has stopped")

// sender packs the outcome of a command into pieces.
type sender struct {
	yield func(Piece, error) bool
	// piece is the one being filled, and size estimates its bytes.
	piece Piece
	size  int
	// root is the workspace's temporary root, which send takes out of text.
	root []byte
}

// run lays out the files of a call, runs its command, and sends the outcome.
func (s *sender) run(ctx context.Context, c *Call) error {
	earlier := 0
	if c.Retries > 0 {
		earlier = raygo.Info(ctx).Attempt
	}
	if earlier > c.Retries {
		return errRunsLost
	}
	tmp, err := os.MkdirTemp("", "exec-")
	if err == nil {
		defer removeTree(tmp)
		tmp, err = filepath.EvalSymlinks(tmp) // as pwd and realpath would print it
	}
	if err != nil {
		return fmt.Errorf("make a directory for the command: %w", err)
	}
	w := &workspace{root: filepath.Join(tmp, "root")}
	s.root = []byte(w.root)
	dir := c.Dir
	if !c.InPlace {
		dir = w.root + c.Dir
		if err := w.furnish(ctx, c); err != nil {
			return fmt.Errorf("write the files for the command: %w", err)
		}
	}
	out, errOut := &spool{dir: tmp}, &spool{dir: tmp}
	preempted := watchPreemption()
	ended, err := execute(ctx, c, w.root, dir, out, errOut)
	preempted.settle(&ended)
	if err = errors.Join(err, out.endWrites(), errOut.endWrites()); err != nil {
		return err
	}
	var verdict error
	if c.Retries > 0 && (ended.Code != 0 || ended.TimedOut) {
		verdict = errFailed
	}
	if verdict != nil && earlier < c.Retries {
		return fmt.Errorf("%w with the exit code %d", verdict, ended.Code)
	}
	ended.Tries, ended.Peer, ended.User = earlier+1, raygo.Info(ctx).Peer, os.Getuid()
	ended.Tier = os.Getenv("RAYGO_TASK_ISOLATION")
	for stream, from := range []*spool{streamOut: out, streamErr: errOut} {
		err := from.read([]extent{{0, from.size}}, func(r io.Reader) error { return s.send(stream, nil, r) })
		if err != nil {
			return err
		}
	}
	if !c.InPlace && !c.Discard {
		if err := s.sendChanges(w); err != nil {
			return fmt.Errorf("bring back the command's files: %w", err)
		}
	}
	s.piece.Ended = &ended
	return cmp.Or(s.flush(), verdict)
}

// sendChanges sends each file that the command has made, changed or removed, as a stream of its own.
func (s *sender) sendChanges(w *workspace) error {
	stream := streamFiles - 1
	return w.changes(func(e *Entry) error {
		stream++
		if e.Removed || !e.Mode.IsRegular() {
			return s.send(stream, e, strings.NewReader(""))
		}
		f, err := os.Open(w.root + e.Path)
		if err != nil {
			return err
		}
		defer f.Close()
		return s.send(stream, e, f)
	})
}

// send adds all of r to the outcome as one stream, whose first part carries e. In text it removes
// the temporary root from paths, so that the output of "sha256sum /data/a" names /data/a. Binary
// data stays as it is, because it may record lengths.
func (s *sender) send(stream int, e *Entry, r io.Reader) error {
	var held []byte // the end of the last chunk, where the root may begin
	text := true
	for more := true; more; e = nil {
		chunk := bytes.NewBuffer(held)
		n, err := chunk.ReadFrom(io.LimitReader(r, chunkSize))
		if err != nil {
			return err
		}
		data := chunk.Bytes()
		more, held = n == chunkSize, nil
		text = text && isText(data)
		if text {
			if bytes.Contains(data, s.root) {
				data = bytes.ReplaceAll(data, s.root, nil)
			}
			if more {
				cut := max(len(data)-len(s.root), 0)
				data, held = data[:cut], bytes.Clone(data[cut:])
			}
		}
		if len(data) == 0 && e == nil {
			continue
		}
		s.piece.Parts = append(s.piece.Parts, Part{Stream: stream, Entry: e, Data: data})
		s.size += len(data) + partOverhead
		if s.size > chunkSize/2 {
			if err := s.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// partOverhead is a generous estimate, in bytes, of an encoded Part without its data.
const partOverhead = 512

// flush yields the current piece, and begins the next.
func (s *sender) flush() error {
	if !s.yield(s.piece, nil) {
		return errUnwanted
	}
	s.piece.Parts, s.size = nil, 0
	return nil
}

// isText reports whether data has no control characters but those of terminals.
func isText(data []byte) bool {
	for _, b := range data {
		if b < '\a' || b > '\r' && b < ' ' && b != '\x1b' {
			return false
		}
	}
	return true
}
