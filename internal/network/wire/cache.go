package wire

import "github.com/raygo/raygo/internal/model"

// OpCache has a CacheAsk as its Body.
const OpCache Op = 40

// MaxCacheKeys bounds CacheAsk.Find.
const MaxCacheKeys = 256

// CacheAsk is about the results of memoized calls that a peer keeps on disk. One of Find, Load and List is set.
type CacheAsk struct {
	// User is whose results are meant, as in JobInfo.User. A client can name only its own.
	User string `cbor:"1,keyasint,omitempty"`
	// Find is answered by a CacheHits.
	Find []CacheKey `cbor:"2,keyasint,omitempty"`
	// List is answered by an ipc.CacheReport.
	List *CacheList `cbor:"4,keyasint,omitempty"`
	// Load has an empty answer. Only the owner of the task's job may ask.
	Load *CacheLoad `cbor:"5,keyasint,omitempty"`
	// Describe asks for CacheHits.Function, about the first key of Find.
	Describe bool `cbor:"7,keyasint,omitempty"`
}

// CacheLoad has a peer read a result into its own store, as that of a task.
type CacheLoad struct {
	Key CacheKey `cbor:"1,keyasint"`
	// CID is that of the CacheHit. Another result may have replaced that one meanwhile.
	CID  string       `cbor:"2,keyasint,omitempty"`
	Task model.TaskID `cbor:"3,keyasint"`
}

// CacheFunction describes a function as it was when a peer last cached a result of it.
type CacheFunction struct {
	// Parts is that of its ipc.MemoClass.
	Parts map[string]string `cbor:"1,keyasint,omitempty"`
}

// CacheKey names the result of a call.
type CacheKey struct {
	Function [32]byte `cbor:"1,keyasint"`
	Call     [32]byte `cbor:"2,keyasint"`
}

// CacheHits has the results that a peer has found.
type CacheHits struct {
	Hits []CacheHit `cbor:"1,keyasint,omitempty"`
	// Rest counts the keys at the end of Find that were not looked up, because the answer is full.
	Rest int `cbor:"2,keyasint,omitempty"`
	// Function is nil if the peer has no results of the function.
	Function *CacheFunction `cbor:"3,keyasint,omitempty"`
}

// CacheHit describes one result.
type CacheHit struct {
	// Index is the position of its key in CacheAsk.Find.
	Index  int          `cbor:"1,keyasint,omitempty"`
	Format model.Format `cbor:"2,keyasint,omitempty"`
	Size   uint64       `cbor:"3,keyasint,omitempty"`
	// A result of up to model.InlineLimit comes in Bytes. Any other has a CID.
	Bytes []byte `cbor:"4,keyasint,omitempty"`
	CID   string `cbor:"5,keyasint,omitempty"`
	// Conditions are those of the result's ipc.MemoNote.
	Conditions []byte `cbor:"6,keyasint,omitempty"`
}

// CacheList asks for the results of some functions, or of all.
type CacheList struct {
	Functions []string `cbor:"1,keyasint,omitempty"`
	// Clear has them removed.
	Clear bool `cbor:"2,keyasint,omitempty"`
}
