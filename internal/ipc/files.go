package ipc

import "time"

// Limits of a Manifest, and of the copy that a peer makes of a job's files while their writer stays.
const (
	MaxJobFiles     = 10_000
	MaxJobFileBytes = 1 << 30
)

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
