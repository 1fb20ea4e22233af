package ipc

import (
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
}

// AppendArg appends the description as an argument.
func (m *MemoCall) AppendArg(b []byte) []byte {
	b = append(b, byte(ArgInline), byte(FormatMemo), 0, 0, 0, 0)
	start := len(b)
	b = append(b, m.Job[:]...)
	for _, text := range [...]string{m.Version, m.Function, m.Source} {
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(text))), text...)
	}
	b = append(b, m.Digest[:]...)
	whole := byte(0)
	if m.Whole {
		whole = 1
	}
	b = appendIDs(append(b, whole), m.Refs)
	binary.LittleEndian.PutUint32(b[start-4:], uint32(len(b)-start))
	return b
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
