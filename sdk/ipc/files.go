package ipc

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"time"
)

// QueryFiles asks for the files that the submitted program of the job in Query.ID has written. The answer
// is a JobFiles. It serves the commands of release 0.3.0: later ones use QueryFolders.
const QueryFiles = "files"

// Limits of a Manifest, and of the copy that a peer makes of a job's files while their writer stays.
const (
	MaxJobFiles     = 10_000
	MaxJobFileBytes = 1 << 30
)

// FilesPart turns a QueryFiles into a request for contents: it asks the peer Holder for the
// manifest's data from Offset on.
type FilesPart struct {
	Holder string `cbor:"1,keyasint,omitempty"`
	Offset int64  `cbor:"2,keyasint,omitempty"`
}

// JobFiles answers QueryFiles.
type JobFiles struct {
	// Manifest is nil if none of the peers that answered has the job's files.
	Manifest *Manifest `cbor:"1,keyasint,omitempty"`

	// Holders are the peers that have the files.
	Holders []string `cbor:"2,keyasint,omitempty"`
	// Data is the only field in the answer to a FilesPart. It is empty at the end of the data.
	Data []byte `cbor:"3,keyasint,omitempty"`
}

// Manifest lists what a submitted program has left. Its data is the contents of Output and Files, one
// after the other.
type Manifest struct {
	// Job is the job as the program's peer saw it at the program's end. Its state is UNKNOWN if the program
	// may start again.
	Job JobRow `cbor:"1,keyasint" json:"-"`

	// Attempt is the run of the program that left the files. Of two manifests of one job, the one
	// with the higher counts.
	Attempt uint32 `cbor:"2,keyasint,omitempty" json:"attempt"`

	// Output is the last part of what the program printed, and Files are those that it wrote.
	Output JobFile   `cbor:"3,keyasint" json:"-"`
	Files  []JobFile `cbor:"4,keyasint,omitempty" json:"files"`

	// Omitted says which files are not kept, and why.
	Omitted []string `cbor:"5,keyasint,omitempty" json:"omitted,omitempty"`
	// InPlace is the program's folder, if that was no copy. Its files are still there.
	InPlace string `cbor:"6,keyasint,omitempty" json:"in_place,omitempty"`
	// Submitter is the peer at which the job was submitted, unless that was a client. It gets a copy.
	Submitter string `cbor:"7,keyasint,omitempty" json:"-"`
}

// JobFile is one file of a Manifest.
type JobFile struct {
	Name       string    `cbor:"1,keyasint,omitempty" json:"name"` // relative to the program's folder
	Size       int64     `cbor:"2,keyasint,omitempty" json:"size"`
	SHA256     string    `cbor:"3,keyasint,omitempty" json:"sha256"`
	Executable bool      `cbor:"4,keyasint,omitempty" json:"executable,omitempty"`
	Modified   time.Time `cbor:"5,keyasint,omitempty" json:"modified"`
}

// Size is the length of the manifest's data.
func (m *Manifest) Size() int64 {
	size := m.Output.Size
	for i := range m.Files {
		size += m.Files[i].Size
	}
	return size
}

// FilesReader reads the data of a Manifest, file by file.
type FilesReader struct {
	// Part returns some of the data from an offset on.
	Part func(offset int64) ([]byte, error)

	// offset is where the next byte is in the manifest's data. ahead has the bytes from there on
	// that Part has returned already.
	offset int64
	ahead  []byte
}

// MoveTo sets the offset of the next file.
func (r *FilesReader) MoveTo(offset int64) {
	if offset != r.offset {
		r.offset, r.ahead = offset, nil
	}
}

// Copy writes the next file, and compares it with its hash.
func (r *FilesReader) Copy(to io.Writer, f *JobFile) (err error) {
	hash := sha256.New()
	for end := r.offset + f.Size; r.offset < end; {
		if len(r.ahead) == 0 {
			if r.ahead, err = r.Part(r.offset); err != nil {
				return err
			}
		}
		n := min(int64(len(r.ahead)), end-r.offset)
		if n == 0 {
			return fmt.Errorf("the peer's copy of %q is gone or cut short", f.Name)
		}
		if _, err := io.MultiWriter(to, hash).Write(r.ahead[:n]); err != nil {
			return err
		}
		r.offset, r.ahead = r.offset+n, r.ahead[n:]
	}
	if hex.EncodeToString(hash.Sum(nil)) != f.SHA256 {
		return fmt.Errorf("the peer's copy of %q is damaged", f.Name)
	}
	return nil
}
