package ipc

import "time"

// QueryFolders asks about the folders in which peers keep what jobs have written. Query.Folders has the question,
// and the answer is a FolderAnswer. Peers ask each other with the same two types.
const QueryFolders = "folders"

// JobDirVariable tells a worker the directory of its job at its peer. Package jobdir has the layout.
const JobDirVariable = "RAYGO_JOB_DIR"

// The operations of a FolderAsk.
const (
	// FolderFind asks all peers for the Folders of Job, or of all jobs if that is empty.
	FolderFind = "find"
	// FolderNote asks for a Text that says where the files of Job are. It waits only briefly for other peers.
	// It is repeated while the answer has More: a private peer is then copying them to a lasting place.
	FolderNote = "note"
	// FolderOpen asks for the directory of the running Job at this peer, as Text.
	FolderOpen = "open"

	// FolderList asks Holder for the Entries of a folder that follow the path After.
	FolderList = "list"
	// FolderRead asks Holder for the Data of each of Pieces. Those that do not fit one answer get less, or none.
	FolderRead = "read"
	// FolderHash asks Holder to go on with the SHA-256 of the first Size bytes of one piece's file. Data is the
	// state of the hash up to Offset, in the question and in the answer.
	FolderHash = "hash"
	// FolderRemove asks Holder to delete a folder.
	FolderRemove = "remove"
	// FolderSave has Holder copy all of a folder to the peer that is asked. It is repeated while the answer has More.
	FolderSave = "save"
	// FolderOffer asks a peer to copy the asker's folder Offered. It is repeated while the answer has More.
	FolderOffer = "offer"
	// FolderHave asks a peer which of the folders in AsOf it has whole. The answer is Have.
	FolderHave = "have"
	// FolderRoom asks a peer for its Room, and how much it has Copied of the folder ID.
	FolderRoom = "room"
	// FolderRelease says that the asker wants to delete its copy Offered. It fails unless the original is safe.
	FolderRelease = "release"
)

// FolderAsk is a question about the folders of jobs.
type FolderAsk struct {
	Op  string `cbor:"1,keyasint"`
	Job string `cbor:"2,keyasint,omitempty"`
	// Holder is the peer that is to answer, and ID names one of its folders.
	Holder string `cbor:"3,keyasint,omitempty"`
	ID     string `cbor:"4,keyasint,omitempty"`

	After   string      `cbor:"5,keyasint,omitempty"`
	Pieces  []FilePiece `cbor:"6,keyasint,omitempty"`
	Offered *JobFolder  `cbor:"7,keyasint,omitempty"`
	// Whole lifts MaxJobFiles and MaxJobFileBytes from an offer, because the asker is about to leave.
	Whole bool `cbor:"8,keyasint,omitempty"`
	// AsOf has the JobFolder.AsOf of folders, by their IDs.
	AsOf map[string]int64 `cbor:"9,keyasint,omitempty"`
}

// FolderAnswer answers a FolderAsk.
type FolderAnswer struct {
	Text    string      `cbor:"1,keyasint,omitempty"`
	Folders []JobFolder `cbor:"2,keyasint,omitempty"`
	// Silent are the peers that were asked and did not answer, each with its error. Absent could not be asked.
	Silent []string `cbor:"3,keyasint,omitempty"`
	Absent []string `cbor:"4,keyasint,omitempty"`

	Entries []FileEntry `cbor:"5,keyasint,omitempty"`
	Pieces  []FilePiece `cbor:"6,keyasint,omitempty"`
	// More says that a list goes on, or that a copy is still under way. Copied counts the bytes of that copy so far.
	More   bool  `cbor:"7,keyasint,omitempty"`
	Copied int64 `cbor:"8,keyasint,omitempty"`
	// BelongsTo is the identity of the folder's user. The asking peer checks it against its caller's rights.
	BelongsTo string `cbor:"9,keyasint,omitempty"`
	// Room is how many more bytes the peer takes for a copy.
	Room int64 `cbor:"10,keyasint,omitempty"`
	// Have has IDs of folders.
	Have []string `cbor:"11,keyasint,omitempty"`
}

// JobFolder describes what one job has written at one peer, or a copy of that. It is also stored.
type JobFolder struct {
	// ID is the same for an original and its copies.
	ID        string `cbor:"1,keyasint" json:"folder_id"`
	Job       string `cbor:"2,keyasint" json:"job_id"`
	JobName   string `cbor:"3,keyasint,omitempty" json:"job_name"`
	BelongsTo string `cbor:"4,keyasint,omitempty" json:"-"`
	Cluster   string `cbor:"5,keyasint,omitempty" json:"-"`

	// Written is where the job wrote the files, and Held where this folder is. They differ for a copy.
	Written FolderPlace `cbor:"6,keyasint" json:"written"`
	Held    FolderPlace `cbor:"7,keyasint" json:"held"`

	// Files and Bytes count what the original has. While the job runs, a very large folder is counted in part.
	Files int   `cbor:"8,keyasint,omitempty" json:"files"`
	Bytes int64 `cbor:"9,keyasint,omitempty" json:"bytes"`
	// First is the path of one of the files, to show the user.
	First string `cbor:"10,keyasint,omitempty" json:"-"`
	// Lacks counts the files of the original that a copy does not have.
	Lacks int `cbor:"11,keyasint,omitempty" json:"lacks"`
	// Copied is the size of what a copy has. LastCopy says that it was to be whole, because a holder was leaving.
	Copied   int64 `cbor:"20,keyasint,omitempty" json:"-"`
	LastCopy bool  `cbor:"21,keyasint,omitempty" json:"-"`

	// AsOf is the moment that is described, in Unix nanoseconds by the writer's clock. Of two copies the later counts.
	AsOf int64 `cbor:"12,keyasint,omitempty" json:"-"`
	// Open says that the job could still write there at that moment.
	Open bool `cbor:"13,keyasint,omitempty" json:"open"`
	// Final says that the writer stopped after that moment, so nothing has followed.
	Final bool `cbor:"22,keyasint,omitempty" json:"-"`
	// Expires is when the folder is deleted: Retention after it was closed. It is zero for an original that is open,
	// and if no user has set a time.
	Retention time.Duration `cbor:"23,keyasint,omitempty" json:"-"`
	Expires   time.Time     `cbor:"14,keyasint,omitempty" json:"expires,omitzero"`
	// Temporary says that the system may delete the folder sooner, and that its machine has no better place for it.
	Temporary bool `cbor:"24,keyasint,omitempty" json:"temporary,omitempty"`

	// Boot names the boot of the machine in which the original was opened.
	Boot string `cbor:"25,keyasint,omitempty" json:"-"`
	// Synced is when the holder last synced the folder, in Unix nanoseconds.
	Synced int64 `cbor:"26,keyasint,omitempty" json:"-"`
	// Unsynced counts the files that may be missing or cut short, because the original's machine stopped.
	Unsynced int `cbor:"27,keyasint,omitempty" json:"unsynced,omitempty"`

	// Submitted says that the job is a submitted one, and Submitter is its Manifest.Submitter.
	Submitted bool   `cbor:"15,keyasint,omitempty" json:"-"`
	Submitter string `cbor:"16,keyasint,omitempty" json:"-"`
	// RanScript says that the job's program itself ran there. End is how it last ended, without files.
	RanScript bool      `cbor:"17,keyasint,omitempty" json:"-"`
	End       *Manifest `cbor:"18,keyasint,omitempty" json:"-"`
	// Others are the job's other folders with files at that End, by their IDs. So one that is lost can be named.
	Others map[string]FolderPlace `cbor:"19,keyasint,omitempty" json:"-"`
}

// IsCopy reports whether the job wrote the files elsewhere.
func (f *JobFolder) IsCopy() bool { return f.Held != f.Written }

// FolderPlace is a directory at a peer.
type FolderPlace struct {
	Peer string `cbor:"1,keyasint,omitempty" json:"peer_id"`
	Host string `cbor:"2,keyasint,omitempty" json:"host"`
	Dir  string `cbor:"3,keyasint,omitempty" json:"dir"`
}

// String has the form that scp takes. Of a folder of release 0.3.0 only the peer is known.
func (p FolderPlace) String() string {
	if p.Dir == "" {
		return "peer " + p.Peer
	}
	return p.Host + ":" + p.Dir
}

// FileEntry is one file of a JobFolder.
type FileEntry struct {
	Path       string `cbor:"1,keyasint"` // relative to the folder's directory
	Size       int64  `cbor:"2,keyasint,omitempty"`
	Modified   int64  `cbor:"3,keyasint,omitempty"` // Unix nanoseconds
	Executable bool   `cbor:"4,keyasint,omitempty"`
	// Link is the target of a symbolic link.
	Link string `cbor:"5,keyasint,omitempty"`
	// SHA256 is set if the holder knows it without reading the file.
	SHA256 string `cbor:"6,keyasint,omitempty"`
	// Unreadable says why the holder cannot look at this path.
	Unreadable string `cbor:"7,keyasint,omitempty"`
}

// FilePiece is a part of a file. In the answer to a read, Size and Modified are those of the file after the read.
type FilePiece struct {
	Path       string `cbor:"1,keyasint,omitempty"`
	Offset     int64  `cbor:"2,keyasint,omitempty"`
	Data       []byte `cbor:"3,keyasint,omitempty"`
	Size       int64  `cbor:"4,keyasint,omitempty"`
	Modified   int64  `cbor:"5,keyasint,omitempty"`
	Unreadable string `cbor:"6,keyasint,omitempty"`
	// Deleted says that the job has removed the file since it was listed.
	Deleted bool `cbor:"7,keyasint,omitempty"`
}
