package wire

import raygo "github.com/raygo/raygo"

// OpCache has a CacheAsk as its Body. It goes only to peers with msg.FeatureCache.
const OpCache Op = 40

// MaxCacheKeys bounds CacheAsk.Find.
const MaxCacheKeys = 256

// CacheAsk is about the results of memoized calls that a peer keeps on disk. One of Find, Read and List is set.
type CacheAsk struct {
	// User is whose results are meant, as in JobInfo.User. A client can name only its own.
	User string `cbor:"1,keyasint,omitempty"`
	// Find is answered by a CacheHits.
	Find []CacheKey `cbor:"2,keyasint,omitempty"`
	// Read is answered by the bytes of the block, without any encoding.
	Read *CacheBlock `cbor:"3,keyasint,omitempty"`
	// List is answered by an ipc.CacheReport.
	List *CacheList `cbor:"4,keyasint,omitempty"`
}

// CacheKey names the result of a call.
type CacheKey struct {
	Function [32]byte `cbor:"1,keyasint"`
	Call     [32]byte `cbor:"2,keyasint"`
}

// CacheHits has the results that a peer has found.
type CacheHits struct {
	Hits []CacheHit `cbor:"1,keyasint,omitempty"`
}

// CacheHit describes one result.
type CacheHit struct {
	// Index is the position of its key in CacheAsk.Find.
	Index  int          `cbor:"1,keyasint,omitempty"`
	Format raygo.Format `cbor:"2,keyasint,omitempty"`
	Size   uint64       `cbor:"3,keyasint,omitempty"`
	// A result of up to msg.SmallLimit comes in Bytes. Any other has a CID, and is read block by block.
	Bytes []byte `cbor:"4,keyasint,omitempty"`
	CID   string `cbor:"5,keyasint,omitempty"`
}

// CacheBlock names one block of a result.
type CacheBlock struct {
	Key CacheKey `cbor:"1,keyasint"`
	// CID is that of the CacheHit. Another result may have replaced that one meanwhile.
	CID   string `cbor:"2,keyasint,omitempty"`
	Index int    `cbor:"3,keyasint,omitempty"`
}

// CacheList asks for the results of some functions, or of all.
type CacheList struct {
	Functions []string `cbor:"1,keyasint,omitempty"`
	// Clear has them removed.
	Clear bool `cbor:"2,keyasint,omitempty"`
}
