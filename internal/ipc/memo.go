package ipc

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// FormatMemo is the Format that marks a call's last argument as a MemoCall. The function does not get that argument.
const FormatMemo = 255

// CachedVariable is set for the Python workers of functions with a MemoClass, which note the files that they read.
// Functions with different values share no worker.
const CachedVariable = "RAYGO_CACHED"

// Bounds in bytes. A result with larger conditions is not cached.
const (
	MaxMemoVersion    = 256
	MaxMemoInputs     = 1 << 20 // all names of one call together
	MaxMemoConditions = 256 << 10
	maxMemoText       = 4096
)

// MaxMemoParts bounds MemoClass.Parts. An SDK joins the parts beyond it.
const MaxMemoParts = 512

// MemoClass describes a memoized function that has a version, and whose results are therefore kept on disk.
type MemoClass struct {
	// Version is the one that the user has chosen.
	Version string `cbor:"1,keyasint,omitempty"`
	// Source is the file that defines the function. A relative path starts at the driver's working directory.
	Source string `cbor:"2,keyasint,omitempty"`
	// Parts has a short digest of each named part of the key. It serves to say what has changed.
	Parts map[string]string `cbor:"3,keyasint,omitempty"`
	// Declared says that the user has declared the function's inputs. Without that, only one job reuses a result.
	Declared bool `cbor:"4,keyasint,omitempty"`
	// Python is for the function's Python workers. Peers pass it on unread.
	Python []byte `cbor:"5,keyasint,omitempty"`
}

// Validate checks the lengths of the texts that a peer stores.
func (m *MemoClass) Validate(function string) error {
	if len(m.Version) > MaxMemoVersion || max(len(function), len(m.Source)) > maxMemoText {
		return errors.New("its version, name or file is too long")
	}
	return nil
}

// MemoCall describes one call of a function that has a MemoClass.
//
//	digest (32) · whole uint8 · refs as a counted list · inputs (a uint32 and bytes, each name ended by a zero byte)
//	batch uint64 · count uint8 · count × offer (a uint32 and bytes)
//
// It is an argument, so that it stays with the call in the job's log.
type MemoCall struct {
	// Digest stands for all that the caller has compared: code, options, arguments and the names of the inputs.
	Digest [32]byte
	// Whole has the peer compare the bytes of all other arguments. Without it, the peer compares only the values
	// of Refs, which must be among the arguments.
	Whole bool
	Refs  []model.ObjectID
	// Inputs has the declared files, folders and globs.
	Inputs []string

	// The job's owner adds the rest.

	// Offers has the conditions of cached results. If those of one hold, the worker does not call the function. It
	// returns their SHA-256 digest, as an inline value of FormatMemo.
	Offers [][]byte
	// Batch is when the owner made the offers, in Unix nanoseconds of its clock. The call was ready to run by then, so
	// any later look at its inputs may confirm one.
	Batch uint64
}

// MemoNote comes before the Result of a call with a MemoCall. Without one, the result is not cached.
//
//	task (20) · conditions, refusal, changed (each a uint32 and bytes)
type MemoNote struct {
	Task model.TaskID
	// Conditions describe the files that the result depends on, in a form that only the SDK reads. A result without
	// any is reused without a worker.
	Conditions []byte
	// Refusal says why the result must not be cached. Changed names what has kept the worker from confirming an
	// offer. Both may be empty.
	Refusal, Changed string
}

// AppendMemoNote writes a MemoNote frame.
func AppendMemoNote(b []byte, n *MemoNote) []byte {
	b, at := Begin(b, TypeMemoNote)
	b = append(b, n.Task[:]...)
	for _, field := range [...]string{string(n.Conditions), n.Refusal, n.Changed} {
		b = append(u32(b, uint32(len(field))), field...)
	}
	return End(b, at)
}

// ParseMemoNote reads a MemoNote payload. The result does not point into it.
func ParseMemoNote(p []byte) (MemoNote, error) {
	c := cursor{b: p}
	text := func() string {
		b := c.bytes()
		return string(b[:min(len(b), maxMemoText)])
	}
	n := MemoNote{Task: c.task(), Conditions: bytes.Clone(c.bytes()), Refusal: text(), Changed: text()}
	return n, c.err
}

// AppendArg appends the description as an argument.
func (m *MemoCall) AppendArg(b []byte) []byte {
	b = append(b, byte(ArgInline), byte(FormatMemo), 0, 0, 0, 0)
	start := len(b)
	b = append(b, m.Digest[:]...)
	whole := byte(0)
	if m.Whole {
		whole = 1
	}
	b = appendIDs(append(b, whole), m.Refs)
	size := 0
	for _, name := range m.Inputs {
		size += len(name) + 1
	}
	b = u32(b, uint32(size))
	for _, name := range m.Inputs {
		b = append(append(b, name...), 0)
	}
	b = append(binary.LittleEndian.AppendUint64(b, m.Batch), byte(len(m.Offers)))
	for _, offer := range m.Offers {
		b = append(u32(b, uint32(len(offer))), offer...)
	}
	binary.LittleEndian.PutUint32(b[start-4:], uint32(len(b)-start))
	return b
}

// ReplaceIn returns a copy of an argument section that ends with a MemoCall, with m in the place of that.
func (m *MemoCall) ReplaceIn(args *Args) []byte {
	const head = 6 // of an inline argument
	_, old := CutMemoCall(args.List)
	nested := appendIDs(nil, args.Nested)
	others := args.Raw[:len(args.Raw)-len(nested)-len(old)-head]
	return append(m.AppendArg(bytes.Clone(others)), nested...)
}

// CutMemoCall splits a call's arguments into those of its function and the encoded MemoCall, which may be nil.
func CutMemoCall(all []Arg) (args []Arg, encoded []byte) {
	if last := len(all) - 1; last >= 0 && all[last].Kind == ArgInline && all[last].Format == FormatMemo {
		return all[:last], all[last].Bytes
	}
	return all, nil
}

// ParseMemoCall reads what CutMemoCall has returned.
func ParseMemoCall(encoded []byte) (m MemoCall, err error) {
	c := cursor{b: encoded}
	copy(m.Digest[:], c.take(len(m.Digest)))
	m.Whole = c.u8() != 0
	m.Refs = c.objects()
	if names := string(c.bytes()); names != "" {
		m.Inputs = strings.Split(strings.TrimSuffix(names, "\x00"), "\x00")
	}
	m.Batch = c.u64()
	for range c.u8() {
		m.Offers = append(m.Offers, c.bytes())
	}
	return m, c.err
}

// These ask about the results of memoized calls that peers keep on disk for the asker's user. Query.Filters may name
// functions, and the answer is a CacheReport.
const (
	QueryCache      = "cache"
	QueryClearCache = "clear-cache" // it removes what it lists
)

// CacheReport lists cached results.
type CacheReport struct {
	Rows []CacheRow `cbor:"1,keyasint,omitempty" json:"rows"`
	// Problems has a line for each peer whose results are missing from Rows, and so were not removed either.
	Problems []string `cbor:"2,keyasint,omitempty" json:"problems"`
}

// CacheRow sums up the results of one version of a function in one directory.
type CacheRow struct {
	Function string    `cbor:"1,keyasint,omitempty" json:"function"`
	Version  string    `cbor:"2,keyasint,omitempty" json:"version"`
	Source   string    `cbor:"3,keyasint,omitempty" json:"source"`
	Results  int       `cbor:"4,keyasint,omitempty" json:"results"`
	Bytes    int64     `cbor:"5,keyasint,omitempty" json:"bytes"` // of the disk
	LastUsed time.Time `cbor:"6,keyasint,omitempty" json:"last_used"`
	Host     string    `cbor:"7,keyasint,omitempty" json:"host"`
	Dir      string    `cbor:"8,keyasint,omitempty" json:"dir"`
}
