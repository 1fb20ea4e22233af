package jobdir

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// maxListed bounds the files of one folder that are copied, since their list is held in memory.
const maxListed = 2_000_000

// Errors that concern one file, and leave the others to be copied.
var (
	// ErrUnreadable is wrapped by all of them.
	ErrUnreadable = errors.New("it cannot be read")
	// ErrDeleted says that the job has removed the file since it was listed.
	ErrDeleted = fmt.Errorf("%w: the job has deleted it", ErrUnreadable)

	errChanged = fmt.Errorf("%w: it was rewritten or cut short meanwhile", ErrUnreadable)
	errDamaged = fmt.Errorf("%w: the stored copy is damaged", ErrUnreadable)
)

// List returns the entries of a folder. Their paths stay within it. Those beyond maxListed are one unreadable entry.
func (s Source) List(ctx context.Context) (all []ipc.FileEntry, _ error) {
	q := ipc.FolderAsk{Op: ipc.FolderList}
	for len(all) < maxListed {
		a, err := s(ctx, q)
		if err != nil {
			return nil, err
		}
		for _, e := range a.Entries {
			if !filepath.IsLocal(e.Path) || path.Clean(e.Path) != e.Path || e.Size < 0 {
				return nil, fmt.Errorf("the folder's list has the malformed entry %.200q", e.Path)
			}
			q.After = e.Path
		}
		all = append(all, a.Entries...)
		if !a.More || len(a.Entries) == 0 {
			return all, nil
		}
	}
	return append(all, ipc.FileEntry{
		Path: ".", Unreadable: fmt.Sprintf("only the first %d files of a folder are copied", maxListed),
	}), nil
}

// Pieces reads or hashes, and returns a piece for each one that was asked for.
func (s Source) Pieces(ctx context.Context, op string, asked ...ipc.FilePiece) ([]ipc.FilePiece, error) {
	a, err := s(ctx, ipc.FolderAsk{Op: op, Pieces: asked})
	if err != nil {
		return nil, err
	}
	if len(a.Pieces) != len(asked) {
		return nil, fmt.Errorf("the folder's holder gave %d pieces for %d", len(a.Pieces), len(asked))
	}
	return a.Pieces, nil
}

// Hash returns the SHA-256 of the first e.Size bytes of a file in hexadecimal. The file does not travel for that.
func (s Source) Hash(ctx context.Context, e ipc.FileEntry) (string, error) {
	if e.SHA256 != "" {
		return e.SHA256, nil
	}
	piece := ipc.FilePiece{Path: e.Path, Size: e.Size}
	for piece.Offset < e.Size {
		next, err := s.Pieces(ctx, ipc.FolderHash, piece)
		if err != nil {
			return "", err
		}
		if next[0].Offset <= piece.Offset {
			return "", errChanged
		}
		piece = next[0]
	}
	hash, err := resumeHash(piece.Data)
	return hex.EncodeToString(hash.Sum(nil)), err
}

// ReadAll returns the content of a file of at most limit bytes.
func (s Source) ReadAll(ctx context.Context, file string, limit int64) ([]byte, error) {
	first, err := s.Pieces(ctx, ipc.FolderRead, ipc.FilePiece{Path: file})
	if err != nil {
		return nil, err
	}
	if first[0].Size > limit {
		return nil, fmt.Errorf("%s has more than %d bytes", file, limit)
	}
	var content bytes.Buffer
	err = s.read(ctx, &ipc.FileEntry{Path: file}, first[0], &content)
	return content.Bytes(), err
}

// read writes a file as it was when its first piece was read, and makes e describe that version. The job may
// append to the file meanwhile, as to a log. Any other change is an error, so no file is a mix of two versions.
func (s Source) read(ctx context.Context, e *ipc.FileEntry, piece ipc.FilePiece, to io.Writer) error {
	version := *e
	version.Size = piece.Size
	version.Modified = piece.Modified
	hash := sha256.New()
	changed := false
	for offset := int64(0); ; {
		if err := errorOf(&piece); err != nil {
			return err
		}
		data := piece.Data[:min(int64(len(piece.Data)), version.Size-offset)]
		if _, err := io.MultiWriter(to, hash).Write(data); err != nil {
			return err
		}
		offset += int64(len(data))
		if offset == version.Size {
			break
		}
		next, err := s.Pieces(ctx, ipc.FolderRead, ipc.FilePiece{Path: e.Path, Offset: offset})
		if err != nil {
			return err
		}
		piece = next[0]
		if len(piece.Data) == 0 && piece.Unreadable == "" {
			return errChanged
		}
		changed = changed || piece.Size != version.Size || piece.Modified != version.Modified
	}
	sum := hex.EncodeToString(hash.Sum(nil))
	if e.SHA256 != "" && e.SHA256 != sum {
		return errDamaged
	}
	if changed {
		if now, err := s.Hash(ctx, version); err != nil || now != sum {
			return errChanged
		}
	}
	version.SHA256 = sum
	*e = version
	return nil
}

func errorOf(piece *ipc.FilePiece) error {
	switch {
	case piece.Deleted:
		return ErrDeleted
	case piece.Unreadable != "" || piece.Size < 0:
		return fmt.Errorf("%w: %.500s", ErrUnreadable, piece.Unreadable)
	}
	return nil
}

// An Item is a file to copy. Once it is copied, its entry describes the version that has arrived, with its hash.
type Item struct {
	ipc.FileEntry
	// To is its path at the target.
	To string
	// Err is why it was not copied.
	Err error
}

// A Copier copies files from a folder. Each appears whole or not at all, with its time of modification.
type Copier struct {
	From Source
	// OpenDir opens a directory of the target, and makes it if it is missing.
	OpenDir func(dir string) (*os.Root, error)
	// Progress is told of bytes that have arrived. It may be nil.
	Progress func(bytes int)
}

// Within is a Copier's OpenDir that follows no link out of root.
func Within(root *os.Root) func(string) (*os.Root, error) {
	return func(dir string) (*os.Root, error) {
		if err := root.MkdirAll(dir, 0o777); err != nil {
			return nil, err
		}
		return root.OpenRoot(dir)
	}
}

// Copy copies the items in order, and sets the Err of each. Small files share an answer. If the Source fails, all
// items that are left get that error.
func (c *Copier) Copy(ctx context.Context, items []*Item) {
	for len(items) > 0 {
		asked := firstPieces(items)
		pieces, err := c.From.Pieces(ctx, ipc.FolderRead, asked...)
		if err != nil {
			for _, item := range items {
				item.Err = err
			}
			return
		}
		for i, piece := range pieces {
			items[i].Err = c.place(ctx, items[i], piece)
		}
		items = items[len(asked):]
	}
}

// firstPieces asks for the beginnings of as many items as fit one answer.
func firstPieces(items []*Item) (asked []ipc.FilePiece) {
	size := int64(0)
	for _, item := range items[:min(len(items), maxPieces)] {
		if size >= maxAnswer {
			break
		}
		piece := ipc.FilePiece{Path: item.Path}
		if item.Link != "" {
			piece.Path = "" // or the content of its target would travel
		}
		asked = append(asked, piece)
		size += item.Size
	}
	return asked
}

func newDraftName() string { return draftPrefix + rand.Text() }

// place makes one file under a temporary name, and renames it once it is complete.
func (c *Copier) place(ctx context.Context, item *Item, first ipc.FilePiece) error {
	if item.Unreadable != "" {
		return errorOf(&ipc.FilePiece{Unreadable: item.Unreadable})
	}
	dir, err := c.OpenDir(path.Dir(item.To))
	if err != nil {
		return err
	}
	defer dir.Close()
	draft := newDraftName()
	if item.Link != "" {
		err = dir.Symlink(item.Link, draft)
	} else {
		err = c.write(ctx, dir, draft, item, first)
	}
	if err == nil {
		err = dir.Rename(draft, path.Base(item.To))
	}
	if err != nil {
		_ = dir.Remove(draft) // it may not have been made
	}
	return err
}

func (c *Copier) write(ctx context.Context, dir *os.Root, draft string, item *Item, first ipc.FilePiece) error {
	mode := fs.FileMode(0o666)
	if item.Executable {
		mode = 0o777
	}
	f, err := dir.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	err = c.From.read(ctx, &item.FileEntry, first, io.MultiWriter(f, counter(c.Progress)))
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	modified := time.Unix(0, item.Modified)
	return dir.Chtimes(draft, modified, modified)
}

// counter is a writer that only reports how much it is given.
type counter func(bytes int)

func (c counter) Write(b []byte) (int, error) {
	if c != nil {
		c(len(b))
	}
	return len(b), nil
}
