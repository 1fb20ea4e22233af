package ipc

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"time"

	raygo "github.com/raygo/raygo"
)

// FormatMemo is the Format that marks a call's last argument as a MemoCall. The function does not get that argument.
const FormatMemo = 255

// MaxMemoVersion bounds the bytes of a MemoCall's Version.
const MaxMemoVersion = 256

// maxMemoText bounds the bytes of a MemoCall's other texts.
const maxMemoText = 4096

// MemoCall describes a memoized call that has a version, and whose result is therefore kept on disk.
//
//	job · version, function, source (each a uint32 and bytes) · digest (32) · whole uint8 · refs as a counted list
//	since 0.7.0: checked digest (32) · count uint8 · count × offer (a uint32 and bytes)
//
// It is an argument and not an option, so that it stays with the call at peers before 0.6.0 and in their logs. Those
// peers memoize the call by the bytes of all its arguments.
type MemoCall struct {
	// Job is not part of the key. It keeps those older peers from using the result in another job.
	Job raygo.JobID
	// Version is the one that the user has chosen.
	Version  string
	Function string
	// Source is the file that defines the function. A relative path starts at the driver's working directory.
	Source string
	// Digest stands for all that the caller has compared: code, types, options and arguments.
	Digest [32]byte
	// Whole has the peer compare the bytes of all other arguments. Without it, the peer compares only the values
	// of Refs, which must be among the arguments.
	Whole bool
	Refs  []raygo.ObjectID

	// Checked says that the call's worker sends a MemoNote. Peers of 0.6.0 would ignore its conditions, so the digest
	// that they read is mixed with Job, and the real one follows the refs.
	Checked bool
	// Offers has the conditions of cached results. The job's owner adds them. If those of one hold, the worker does
	// not call the function. It returns their SHA-256 digest, as an inline value of FormatMemo.
	Offers [][]byte
}

// Bounds of the conditions of a result, in bytes, and of the parts of a MemoClass. A result beyond the first is not
// cached. An SDK joins the parts beyond the second.
const (
	MaxMemoConditions = 256 << 10
	MaxMemoParts      = 512
)

// MemoClass describes a function whose calls are Checked.
type MemoClass struct {
	// Parts has a short digest of each named part of the function's code and settings. It serves to say what has
	// changed, and tells a worker whether it has its caller's settings.
	Parts map[string]string `cbor:"1,keyasint,omitempty"`
	// Paths has the settings that may name files, and the function's modules, which alone end in ".py". Imports says
	// that all modules count, as when the code imports by computed names. Only workers read these two.
	Paths   [][]byte `cbor:"2,keyasint,omitempty"`
	Imports bool     `cbor:"3,keyasint,omitempty"`
}

// MemoNote comes before the Result of a Checked call. Without one, the result is not cached.
//
//	task (20) · conditions, refusal, changed (each a uint32 and bytes)
type MemoNote struct {
	Task raygo.TaskID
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
	b = append(b, m.Job[:]...)
	for _, text := range [...]string{m.Version, m.Function, m.Source} {
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(text))), text...)
	}
	first := m.Digest
	if m.Checked {
		first = sha256.Sum256(append(m.Job[:], m.Digest[:]...))
	}
	b = append(b, first[:]...)
	whole := byte(0)
	if m.Whole {
		whole = 1
	}
	b = appendIDs(append(b, whole), m.Refs)
	if m.Checked {
		b = append(append(b, m.Digest[:]...), byte(len(m.Offers)))
		for _, offer := range m.Offers {
			b = append(u32(b, uint32(len(offer))), offer...)
		}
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
	copy(m.Job[:], c.take(len(m.Job)))
	m.Version = string(c.bytes())
	m.Function = string(c.bytes())
	m.Source = string(c.bytes())
	copy(m.Digest[:], c.take(len(m.Digest)))
	m.Whole = c.u8() != 0
	m.Refs = c.objects()
	m.Checked = len(c.b) > 0
	if m.Checked {
		copy(m.Digest[:], c.take(len(m.Digest)))
		for range c.u8() {
			m.Offers = append(m.Offers, c.bytes())
		}
	}
	if c.err == nil && (len(m.Version) > MaxMemoVersion || max(len(m.Function), len(m.Source)) > maxMemoText) {
		return m, fmt.Errorf("%w: the version, name or file of a memoized function is too long", ErrFrame)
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
