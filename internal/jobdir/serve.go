package jobdir

import (
	"context"
	"crypto/sha256"
	"encoding"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/raygo/raygo/internal/ipc"
)

// Bounds of one answer.
const (
	maxAnswer = 1 << 20  // bytes of data, or of entries
	maxPieces = 128      // files that are read
	maxHashed = 64 << 20 // bytes that are hashed
	// entrySize is about what an entry takes beside its texts.
	entrySize = 40
)

// A Source answers ipc.FolderList, ipc.FolderRead and ipc.FolderHash for one folder, wherever that is.
type Source func(ctx context.Context, q ipc.FolderAsk) (*ipc.FolderAnswer, error)

// Through returns the Source of a folder at a peer. ask brings a question to its holder.
func Through(ask func(context.Context, *ipc.FolderAsk) (*ipc.FolderAnswer, error), f *ipc.JobFolder) Source {
	about := *f
	return func(ctx context.Context, q ipc.FolderAsk) (*ipc.FolderAnswer, error) {
		q.Job = about.Job
		q.Holder = about.Held.Peer
		q.ID = about.ID
		return ask(ctx, &q)
	}
}

// Answer is the Source of a folder on this machine. It reads nothing outside the job's directory.
func (f *Folder) Answer(ctx context.Context, q ipc.FolderAsk) (*ipc.FolderAnswer, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if f.isPack() {
		pack, err := f.pack()
		if err != nil {
			return nil, err
		}
		return pack.Answer(q)
	}
	if q.Op == ipc.FolderList {
		return f.list(q.After)
	}
	root, err := os.OpenRoot(f.Held.Dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	if q.Op == ipc.FolderHash && len(q.Pieces) == 1 {
		piece, err := hashPiece(root, q.Pieces[0])
		return &ipc.FolderAnswer{Pieces: []ipc.FilePiece{piece}}, err
	}
	return readPieces(q, func(asked ipc.FilePiece, room int64) (ipc.FilePiece, error) {
		piece, err := readPiece(root, asked, room)
		if err != nil {
			piece = ipc.FilePiece{Unreadable: err.Error(), Deleted: errors.Is(err, fs.ErrNotExist)}
		}
		return piece, nil
	})
}

func (f *Folder) list(after string) (*ipc.FolderAnswer, error) {
	t, err := openTree(f)
	if err != nil {
		return nil, err
	}
	defer t.root.Close()
	a := &ipc.FolderAnswer{}
	size := 0
	for e := range t.entries(after) {
		if size >= maxAnswer {
			a.More = true
			break
		}
		a.Entries = append(a.Entries, e)
		size += entrySize + len(e.Path) + len(e.Link) + len(e.Unreadable)
	}
	return a, nil
}

// readPieces answers ipc.FolderRead. read gives at most room bytes of one piece.
func readPieces(
	q ipc.FolderAsk, read func(asked ipc.FilePiece, room int64) (ipc.FilePiece, error),
) (*ipc.FolderAnswer, error) {
	if q.Op != ipc.FolderRead || len(q.Pieces) > maxPieces {
		return nil, fmt.Errorf("a folder has no operation %.40q for %d files", q.Op, len(q.Pieces))
	}
	a := &ipc.FolderAnswer{}
	room := int64(maxAnswer)
	for _, asked := range q.Pieces {
		if asked.Offset < 0 {
			return nil, fmt.Errorf("read a file from offset %d", asked.Offset)
		}
		piece, err := read(asked, room)
		if err != nil {
			return nil, err
		}
		a.Pieces = append(a.Pieces, piece)
		room -= int64(len(piece.Data))
	}
	return a, nil
}

func readPiece(root *os.Root, asked ipc.FilePiece, room int64) (ipc.FilePiece, error) {
	f, before, err := openRegular(root, asked.Path)
	if err != nil {
		return ipc.FilePiece{}, err
	}
	defer f.Close()
	data := make([]byte, max(0, min(room, before.Size()-asked.Offset)))
	n, err := f.ReadAt(data, asked.Offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return ipc.FilePiece{}, err
	}
	after, err := f.Stat()
	if err != nil {
		return ipc.FilePiece{}, err
	}
	return ipc.FilePiece{Data: data[:n], Size: after.Size(), Modified: after.ModTime().UnixNano()}, nil
}

// resumableHash is what sha256.New returns.
type resumableHash interface {
	io.Writer
	encoding.BinaryMarshaler
	encoding.BinaryUnmarshaler
	Sum([]byte) []byte
}

// resumeHash goes on from the state of a SHA-256, or begins one.
func resumeHash(state []byte) (resumableHash, error) {
	hash := sha256.New().(resumableHash)
	if len(state) == 0 {
		return hash, nil
	}
	return hash, hash.UnmarshalBinary(state)
}

func hashPiece(root *os.Root, piece ipc.FilePiece) (ipc.FilePiece, error) {
	hash, err := resumeHash(piece.Data)
	if err != nil {
		return piece, err
	}
	f, _, err := openRegular(root, piece.Path)
	if err != nil {
		return piece, err
	}
	defer f.Close()
	n, err := io.Copy(hash, io.NewSectionReader(f, piece.Offset, max(0, min(piece.Size-piece.Offset, maxHashed))))
	if err != nil {
		return piece, err
	}
	piece.Offset += n
	piece.Data, err = hash.MarshalBinary()
	return piece, err
}
