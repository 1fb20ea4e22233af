package shell

import (
	"bytes"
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

	raygo "github.com/raygo/raygo/sdk"
)

// runTask runs one command in a worker, which is this same binary.
//
// It has no backpressure: a generator that waits lends its CPU to the next command, and then its output
// would wait until that has ended. The object store spills what the driver has not fetched yet.
var runTask = raygo.Gen1(runCommand, raygo.Name("exec"), raygo.Backpressure(1<<20, 1<<50))

// chunkSize bounds the bytes of files and output in one object.
const chunkSize = 4 << 20

// Call is one command to run. The worker makes a temporary root, and lays the user's files out under
// it at their absolute paths. In Args and Env, rootMark stands for that root.
type Call struct {
	Args    []string
	Env     []string
	Dir     string // the working directory
	InPlace bool   // Dir is the peer's own, and no file travels
	Discard bool   // files that the command writes stay behind
	Files   []File
	Timeout time.Duration
	Most    int64 // bytes of each stream that are kept; 0 means all

	// Portable says that Args are a shell and end in its code, and that sh will do where that shell is missing.
	Portable bool
}

// Entry describes a file, directory or symbolic link.
type Entry struct {
	Path     string // absolute, on the user's machine
	Mode     fs.FileMode
	Modified time.Time
	Target   string // of a link
	Removed  bool   // by the command
}

// File is an entry that a command is given. Its content is Data, followed by Chunks.
type File struct {
	Entry
	Data   []byte
	Chunks []raygo.Ref[[]byte]
}

// Piece is a portion of a command's outcome.
type Piece struct {
	Run   string // differs between runs, whose pieces must not be mixed
	Parts []Part
	Ended *Ended // set in the last piece
}

// Part continues a stream or a file. The streams are stdout, stderr, and then one for each entry.
type Part struct {
	Stream int
	Entry  *Entry // set in the first part of an entry's stream
	Data   []byte
}

const (
	streamOut = iota
	streamErr
	streamFiles
)

// Ended is how a command ended.
type Ended struct {
	Code     int // exit code; 128 and the signal's number if a signal ended it
	Signal   int
	Why      string // details of an abnormal end
	Peer     string
	User     int    // the ID that it ran as
	Tier     string // of its isolation; "" for none
	Began    time.Time
	Took     time.Duration
	Cutoff   bool // it wrote more than is kept
	TimedOut bool
	Orphans  bool // it left processes in the background
}

// runCommand runs one command in a worker, and then yields its output and files. A failed command is
// a normal result, so raygo does not retry the task.
func runCommand(ctx context.Context, c Call) iter.Seq2[Piece, error] {
	return func(yield func(Piece, error) bool) {
		s := &sender{yield: yield, piece: Piece{Run: rand.Text()}}
		if err := s.run(ctx, &c); err != nil && !errors.Is(err, errUnwanted) {
			yield(Piece{}, err)
		}
	}
}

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
	ended.Peer, ended.User = raygo.Info(ctx).Peer, os.Getuid()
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
	return s.flush()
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

// send sends one stream. In text, it takes the temporary root off paths, so that the output of
// "sha256sum /data/a" names /data/a. Binary data stays as it is, because it may record lengths.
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

// partOverhead is a generous size of a part without data.
const partOverhead = 512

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
