package launch

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/raygo/raygo/internal/platform"
)

// Program is an executable held open, so that it can be run although its file was replaced or
// deleted. It is reference-counted: the last Close closes it.
type Program struct {
	file *os.File
	name string // the original path, for messages
	refs atomic.Int64
	// copying is held while runnablePath makes its copy.
	copying sync.Mutex
}

// OpenProgram opens the program that the process with this ID runs.
func OpenProgram(pid int) (*Program, error) {
	var f *os.File
	var err error
	if pid == os.Getpid() {
		f, err = platform.OpenSelf()
	} else {
		f, err = platform.OpenProgramOf(pid)
	}
	if err != nil {
		return nil, fmt.Errorf("open the program of process %d: %w", pid, err)
	}
	return newProgram(f, platform.NameOf(f)), nil
}

// ProgramIn returns the program in an open file, which stays the caller's.
func ProgramIn(f *os.File) (*Program, error) {
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, cmp.Or(err, errors.New("it is not a regular file"))
	}
	own, err := platform.Duplicate(f)
	if err != nil {
		return nil, err
	}
	return newProgram(own, platform.NameOf(own)), nil
}

// OpenFile opens the program in a file, such as one that Keep made.
func OpenFile(path string) (*Program, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open program: %w", err)
	}
	return newProgram(f, path), nil
}

func newProgram(f *os.File, name string) *Program {
	p := &Program{file: f, name: name}
	p.refs.Store(1)
	return p
}

// Name is the path that the program had when it was opened.
func (p *Program) Name() string { return p.name }

// Path is a path to the open file, valid in this process even if the original is gone.
func (p *Program) Path() string { return platform.FilePath(int(p.file.Fd())) }

// runnablePath returns a path for systems that cannot execute a descriptor. If the program has lost its name, that
// is a copy in dir. The name comes first, because macOS checks each new executable, and runs its own only in place.
func (p *Program) runnablePath(ctx context.Context, dir string) (string, error) {
	held, err := p.file.Stat()
	if err != nil {
		return "", err
	}
	if named, err := os.Stat(p.name); err == nil && os.SameFile(held, named) {
		return filepath.Abs(p.name)
	}
	p.copying.Lock()
	defer p.copying.Unlock()
	path := filepath.Join(dir, filepath.Base(p.name))
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	return path, p.copyTo(ctx, dir, path)
}

// Hold counts one more user and returns p.
func (p *Program) Hold() *Program {
	if p.refs.Add(1) <= 1 {
		panic("launch: a closed program is held")
	}
	return p
}

// Close gives one reference back.
func (p *Program) Close() error {
	switch n := p.refs.Add(-1); {
	case n == 0:
		return p.file.Close()
	case n < 0:
		panic("launch: a program is closed more often than held")
	}
	return nil
}

// Size is the program's length in bytes.
func (p *Program) Size() int64 {
	st, err := p.file.Stat()
	if err != nil {
		return 0
	}
	return st.Size()
}

// ReadAt reads the program's bytes.
func (p *Program) ReadAt(b []byte, at int64) (int, error) { return p.file.ReadAt(b, at) }

// ID computes the program's content ID with sum.
func (p *Program) ID(sum func(r io.ReaderAt, size int64) (string, error)) (string, error) {
	p.Hold()
	defer p.Close()
	id, err := sum(p.file, p.Size())
	if err != nil {
		return "", fmt.Errorf("sum program %s: %w", p.name, err)
	}
	return id, nil
}

// Keep puts a copy of the program into dir, named by its content ID, and returns ID and path. A
// sound copy that is there already stays. It takes tens of milliseconds: callers run it in the
// background. It is a copy and not a hard link, since a compiler may write into the old file.
func (p *Program) Keep(
	ctx context.Context, dir string, sum func(r io.ReaderAt, size int64) (string, error),
) (id, path string, err error) {
	p.Hold()
	defer p.Close()
	id, err = p.ID(func(r io.ReaderAt, size int64) (string, error) { return sum(untilDone{ctx.Err, r}, size) })
	if err != nil {
		return "", "", err
	}
	path = filepath.Join(dir, id)
	if p.isAt(path) {
		return id, path, nil
	}
	if err := p.copyTo(ctx, dir, path); err != nil {
		return "", "", fmt.Errorf("keep program %s: %w", p.name, err)
	}
	return id, path, nil
}

// isAt reports whether a file has the program's bytes. The size is no proof: copies are not synced,
// so a power cut can leave holes in them.
func (p *Program) isAt(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	ours, theirs := make([]byte, 128<<10), make([]byte, 128<<10)
	for at := int64(0); ; at += int64(len(ours)) {
		n, ourErr := p.file.ReadAt(ours, at)
		k, theirErr := f.ReadAt(theirs, at)
		if !bytes.Equal(ours[:n], theirs[:k]) {
			return false
		}
		if ourErr != nil || theirErr != nil {
			return errors.Is(ourErr, io.EOF) && errors.Is(theirErr, io.EOF)
		}
	}
}

// untilDone reads until a context ends, so that a peer that stops does not wait for a hash.
type untilDone struct {
	err func() error
	r   io.ReaderAt
}

func (u untilDone) ReadAt(b []byte, at int64) (int, error) {
	if err := u.err(); err != nil {
		return 0, err
	}
	return u.r.ReadAt(b, at)
}

func (p *Program) copyTo(ctx context.Context, dir, path string) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".keep-*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()
	const piece = 8 << 20
	for at, size := int64(0), p.Size(); at < size && err == nil; at += piece {
		if err = ctx.Err(); err == nil {
			_, err = io.Copy(f, io.NewSectionReader(p.file, at, min(piece, size-at)))
		}
	}
	if err == nil {
		err = f.Chmod(0o555)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
