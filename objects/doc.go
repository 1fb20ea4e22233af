// Package objects is a peer's object store. It keeps large objects in shared memory, spills them to disk, and
// computes their content IDs (CIDs).
//
// Each job has one arena: a sparse memory file that the job's processes map. The [Store] allocates page-aligned
// ranges of the arena. A range goes through these states:
//
//	Alloc ─► writing ─ Seal ─► in memory ◄─────────┐
//	            │                 │ spill           │ restore, verified
//	          Abort               ▼                 │
//	            │             in memory and on disk ┴─► spilled
//	            ▼                 │ Delete, CloseJob       │
//	          gone ◄──────────────┴────────────────────────┘
//
// # Structure
//
// The Store's methods lock one mutex and call the following components. Each uses only those above it:
//
//	memory      ranges of the arenas, and how much memory they cost
//	spillFiles  where on disk each spilled object is
//	table       the objects, and the order in which they are evicted
//	allocator   the calls that wait for memory
//	hasher      hashes sealed objects while the store is quiet
//	spiller     copies objects to disk and back
//
// # Memory limit
//
// One limit covers the ranges of all jobs. It counts live ranges, which hold objects, and retained ranges, which are
// free but still have resident pages. Retained ranges are reused first, because faulting in a fresh page costs ten
// times as much as copying it. Their pages are released by punching holes: when the limit is reached, after they
// have been idle, and when the job closes.
//
// # Admission
//
// Committed memory is memory that eviction cannot free: objects being written, pinned objects, bytes reserved for
// admitted requests and, without a spill disk, objects that no other peer has. A request that must wait for memory
// is admitted once it fits beside the committed memory, and its bytes are then reserved. Eviction alone can satisfy
// an admitted request, so admitted requests never deadlock.
//
//   - Each job has its own queue, and the job that holds the least memory goes first.
//   - Without a spill disk, a job may hold at most seven times as much as it leaves free.
//   - A Pin is admitted for all its objects at once and holds none before that, so waiting Pins do not evict each
//     other's objects.
//   - Writers go before Pins, because writers are running tasks that release their own pins when they finish.
//
// A request that is not admitted within a second, or never could be, uses its job's overflow file: a file on the
// spill disk that processes map beside the arena. An object stays there until it is deleted.
//
// # Huge pages
//
// While the limit allows it, an arena grows by whole huge pages, in which objects are packed without gaps. The store
// allocates these pages before an object is written, both for its own writes and in Prepare. Package shmem explains
// why.
//
// # Drafts
//
// A task, its retry and a fetch may all produce the same object at once. So each writes a draft with a temporary ID,
// and the draft takes the object's ID when it is sealed.
//
// # Content IDs
//
// The CID of an object of up to BlockSize bytes is the CIDv1 of its bytes (raw, sha2-256). That of a larger object
// is the CIDv1 of its Manifest (dag-cbor). Hashing costs more than sending, so it is deferred until the CID is
// requested or the store is idle. A spilled object becomes visible again only after its checksums are verified.
//
// # Views and copies
//
// A reader maps an object read-only, and unmaps it on release. Writing to a view faults, and so does reading a
// released view, which therefore never shows another object's bytes. Package sdk gives each view a fixed lifetime.
// If it were left to the garbage collector, a program that allocates little could keep objects pinned for a long
// time.
//
// A copy of another peer's object is dropped instead of spilled, and the scheduler is notified afterwards. The peer
// that produced an object keeps it, and so does any peer that the job's owner asks to keep it.
package objects
