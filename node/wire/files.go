package wire

import raygo "github.com/raygo/raygo"

// OpFolders has an ipc.FolderAsk as its Body, and is answered by an ipc.FolderAnswer.
const OpFolders Op = 30

// OpFiles is for clients of release 0.3.0. It has a FilesAsk as its Body, and is answered by a FilesAnswer.
const OpFiles Op = 20

// FilesAsk is about the files that a submitted program has left. Without Read it asks for their manifest.
type FilesAsk struct {
	Job raygo.JobID `cbor:"1,keyasint"`
	// Read asks for some of their data from Offset on.
	Read   bool  `cbor:"2,keyasint,omitempty"`
	Offset int64 `cbor:"3,keyasint,omitempty"`
}

// FilesAnswer answers a FilesAsk.
type FilesAnswer struct {
	// Held says that the answering peer has the job's files.
	Held bool `cbor:"1,keyasint,omitempty"`

	// BelongsTo is the identity that submitted the job. The asker checks it against its caller's
	// rights.
	BelongsTo string `cbor:"2,keyasint,omitempty"`

	// Manifest is an encoded ipc.Manifest. Data is set instead in the answer to a Read.
	Manifest []byte `cbor:"3,keyasint,omitempty"`
	Data     []byte `cbor:"4,keyasint,omitempty"`
}
