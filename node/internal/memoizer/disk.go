package memoizer

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/saved"
	"github.com/raygo/raygo/objects"
)

// The results of calls with a version are files, and nothing else knows of them: there is no index that could be
// lost or disagree. So several peers can use one directory at once, as a user's private peers do.
//
//	usage            an upper bound of the bytes in use: see room.go
//	FOLDER/about     the user, and the name, version, source and latest parts of the function, in JSON
//	FOLDER/KEY       a result, in the format of package saved
//
// FOLDER is a hash of about without the parts. A result's label is its folder's hash, its key and the format of its
// value, so a file under another name counts as damaged. A file's time of modification is that of its last use.
//
// A result with conditions is of another kind. Its label begins with their length as a uint32, and the conditions.
//
// Results are not synced. One that a power cut has damaged fails its checksums, and the call runs again.

const (
	resultKind  = "result"
	checkedKind = "checked-result"
	aboutName   = "about"
	draftSuffix = ".new"
	labelSize   = 2*sha256.Size + 1
	// touchEvery is how exact the time of a result's last use is. It spares most writes to the disk.
	touchEvery = time.Second
)

// Function is one version of a memoized function.
type Function struct {
	Name    string `json:"function"`
	Version string `json:"version"`
	// Source is the file that defines it.
	Source string `json:"source"`
}

// NewFunction returns a Function whose texts are valid UTF-8, as the file about needs them.
func NewFunction(name, version, source string) Function {
	valid := func(text string) string {
		if utf8.ValidString(text) {
			return text
		}
		return strconv.Quote(text)
	}
	return Function{Name: valid(name), Version: valid(version), Source: valid(source)}
}

// Key hashes all three fields.
func (f Function) Key() Key { return keyOf(f.Name, f.Version, f.Source) }

func keyOf(texts ...string) Key {
	var b []byte
	for _, text := range texts {
		b = append(binary.LittleEndian.AppendUint64(b, uint64(len(text))), text...)
	}
	return sha256.Sum256(b)
}

// Entry names a result on disk.
type Entry struct {
	User     string
	Function Key
	Call     Key
}

func (e Entry) folder() Key { return keyOf(e.User, string(e.Function[:])) }

// label returns the label of the entry's file, without the last byte.
func (e Entry) label() []byte {
	folder := e.folder()
	return append(folder[:], e.Call[:]...)
}

// DiskConfig says where results are kept, and how much of the disk they may take.
type DiskConfig struct {
	// Path is made when the first result is written.
	Path string
	// Limit is in bytes. At the limit, the results that were used least recently are removed.
	Limit int64
	// DiskHigh is the share of the disk that no result may fill, and OthersHigh is the same for other writes.
	DiskHigh, OthersHigh float64
}

// Disk keeps results in a directory. It is safe for concurrent use, also beside other processes.
type Disk struct {
	cfg DiskConfig

	// Damaged and Evicted count the results that this process has removed, for either reason.
	Damaged, Evicted atomic.Int64
	// Used is the content of the usage file when this process last changed it.
	Used atomic.Int64
	// Swept counts the steps of evictions, which shows that a long one makes progress.
	Swept atomic.Int64
	// LastEvicted is when the result that was evicted last had been used, in Unix nanoseconds.
	LastEvicted atomic.Int64

	abouts aboutCache

	mu sync.Mutex // guards the rest, and is held while room is made
	// credit is the part of the usage file's count that this process has not used yet.
	credit int64
	// tooMuch is a number of bytes that no eviction could free since the last write, or 0. It spares counting again.
	tooMuch int64
}

// NewDisk returns a Disk. It reads and writes nothing yet.
func NewDisk(cfg DiskConfig) *Disk { return &Disk{cfg: cfg} }

func (d *Disk) pathOf(e Entry) string {
	folder := e.folder()
	return filepath.Join(d.cfg.Path, hex.EncodeToString(folder[:16]), hex.EncodeToString(e.Call[:]))
}

// Value is a result that is to be written.
type Value struct {
	Format   model.Format
	Manifest objects.Manifest
	// Read fills a buffer with the bytes from an offset.
	Read func(b []byte, offset int64) error
	// Conditions are kept with the result, and Parts with its function. Both may be empty.
	Conditions []byte
	Parts      map[string]string
}

// Write keeps the result of a call.
func (d *Disk) Write(user string, f Function, call Key, v Value) error {
	err := d.write(user, f, call, v)
	if lacksRoom(err) && d.Yield(d.cfg.Path, int64(v.Manifest.Size), err) == nil {
		return d.write(user, f, call, v)
	}
	return err
}

func (d *Disk) write(user string, f Function, call Key, v Value) error {
	e := Entry{User: user, Function: f.Key(), Call: call}
	head := &saved.Head{Kind: resultKind, Label: append(e.label(), byte(v.Format)), Manifest: v.Manifest}
	if len(v.Conditions) > 0 {
		length := binary.LittleEndian.AppendUint32(nil, uint32(len(v.Conditions)))
		head.Kind, head.Label = checkedKind, slices.Concat(length, v.Conditions, head.Label)
	}
	if err := d.reserve(onDisk(head.FileSize())); err != nil {
		return err
	}
	path := d.pathOf(e)
	if err := d.describe(filepath.Dir(path), about{User: user, Function: f, Parts: v.Parts}); err != nil {
		return err
	}
	draft := path + "." + rand.Text() + draftSuffix
	file, err := os.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	err = errors.Join(head.WriteFile(file, v.Read), file.Close())
	if err == nil {
		err = os.Rename(draft, path)
	}
	if err != nil {
		_ = os.Remove(draft) // or it is evicted in its turn
	}
	return err
}

// Result is an open file of a result. It stays readable if the entry is removed or replaced.
type Result struct {
	Format     model.Format
	Manifest   objects.Manifest
	Conditions []byte

	disk *Disk
	file *os.File
	head *saved.Head
}

// Open opens a result, and notes its use. It removes a damaged one. The error wraps fs.ErrNotExist if there is none.
func (d *Disk) Open(e Entry) (*Result, error) {
	file, err := os.Open(d.pathOf(e))
	if err != nil {
		return nil, err
	}
	head, conditions, err := readHead(file)
	if err == nil && !bytes.HasPrefix(head.Label[len(head.Label)-labelSize:], e.label()) {
		err = fmt.Errorf("%s is the result of another call: %w", file.Name(), objects.ErrCorrupt)
	}
	if err == nil {
		err = d.checkAbout(filepath.Dir(file.Name()), e)
	}
	if err != nil {
		d.removeIfDamaged(file.Name(), err)
		return nil, errors.Join(err, file.Close())
	}
	if info, err := file.Stat(); err == nil && time.Since(info.ModTime()).Abs() > touchEvery {
		_ = os.Chtimes(file.Name(), time.Time{}, time.Now()) // it is only evicted earlier without this
	}
	return &Result{
		Format: model.Format(head.Label[len(head.Label)-1]), Manifest: head.Manifest, Conditions: conditions,
		disk: d, file: file, head: head,
	}, nil
}

// readHead reads the head of a result of either kind.
func readHead(file *os.File) (head *saved.Head, conditions []byte, err error) {
	const lengthSize = 4
	line := format.Header(checkedKind, saved.Version)
	start := make([]byte, len(line)+lengthSize)
	if _, err := file.ReadAt(start, 0); err != nil || !bytes.Contains(start, []byte(checkedKind)) {
		head, err = saved.ReadHead(file, resultKind, labelSize)
		return head, nil, err
	}
	length := int(min(binary.LittleEndian.Uint32(start[len(line):]), ipc.MaxMemoConditions))
	head, err = saved.ReadHead(file, checkedKind, lengthSize+length+labelSize)
	if err != nil {
		return nil, nil, err
	}
	return head, head.Label[lengthSize:][:length], nil
}

// removeIfDamaged removes a result that could not be read, unless the reason may pass or another release can read it.
func (d *Disk) removeIfDamaged(path string, why error) {
	if _, isSystems := errors.AsType[*fs.PathError](why); isSystems || errors.Is(why, format.ErrNewer) {
		return
	}
	if os.Remove(path) == nil {
		d.Damaged.Add(1)
	}
}

// Block returns block i of the value. It removes the result if the block is damaged.
func (r *Result) Block(i int) ([]byte, error) {
	if i < 0 || i >= len(r.Manifest.Digests) {
		return nil, fmt.Errorf("%s has no block %d", r.file.Name(), i)
	}
	b := make([]byte, r.head.BlockLen(i))
	if _, err := r.head.ReadBlock(r.file, i, b); err != nil {
		r.disk.removeIfDamaged(r.file.Name(), err)
		return nil, err
	}
	return b, nil
}

// Close closes the file.
func (r *Result) Close() { _ = r.file.Close() }
