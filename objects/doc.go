// Package objects owns the bytes of large objects on one peer: where they are in memory, which of
// them are on disk, and their content IDs (CIDs).
//
// Each job has one arena, a sparse memory file that the job's processes map. The
// Store hands out page-aligned ranges of it. A range goes through these states:
//
//	Alloc ─► writing ─ Seal ─► in memory ◄─────────┐
//	            │                 │ spill           │ restore, verified
//	          Abort               ▼                 │
//	            │             in memory and on disk ┴─► spilled
//	            ▼                 │ Delete, CloseJob       │
//	          gone ◄──────────────┴────────────────────────┘
//
// # Parts
//
// The Store's methods take one mutex and call its parts. Each part uses only those above it:
//
//	memory      ranges of the arenas, and how much memory they cost
//	spillFiles  where on disk each spilled object is
//	table       the objects, and the order in which they are evicted
//	allocator   the calls that wait for memory
//	hasher      hashes sealed objects while the store is quiet
//	spiller     copies objects to disk and back
//
// # Room
//
// The limit covers the ranges of all jobs: live ranges, which hold objects, and retained ranges,
// which are free but have touched pages. Retained ranges are reused first, because touching a fresh
// page costs ten times as much as copying it. They are returned to the system by punching holes:
// when the limit is reached, after they have been idle, and when the job closes.
//
// A request that has to wait for room must first be admitted. That happens when it fits beside the
// committed memory, which cannot be evicted: objects being written, pinned objects, bytes promised
// to earlier requests and, without a disk, objects that no other peer has. An admitted request is
// promised its bytes. Eviction alone can free them, so admitted requests never deadlock. Each job
// has its own queue, and the job that holds least goes first. Without a disk, a job may hold seven
// times what it leaves free. A Pin is admitted as a whole and holds nothing until then, so waiting
// Pins do not evict each other's objects. Writers go before Pins, because they are running tasks
// that will release their own pins when they finish.
//
// A request that is not admitted within a second, or never could be, turns to its job's overflow: a file
// on the spill disk that processes map beside the arena. An object stays there until it is deleted.
//
// # Pages
//
// An arena grows by whole huge pages while the limit has room for that, and objects lie in them without gaps. The
// store makes those pages before an object is written, for its own writes and in Prepare. Package shmem says why.
//
// # Drafts
//
// Several writers may produce the same object at once: a task, its next attempt, and a fetch. So
// each writes a draft with a temporary ID, which gets the object's ID when it is sealed.
//
// # Names
//
// An object of up to BlockSize bytes is named by the CIDv1 of its bytes (raw, sha2-256), a larger
// one by that of its Manifest (dag-cbor). Hashing costs more than sending, so it waits until somebody
// asks for the name, or the store is quiet. A spilled object becomes visible again only after it has
// been compared with its checksums.
//
// # Views and copies
//
// A reader maps an object read-only, and unmaps it when it lets go. Writing to a view faults, and
// so does reading a released one: it never shows another object's bytes. A view's lifetime is a
// fixed rule (package sdk) and not left to the garbage collector, which could keep the store pinned
// for long in a program that allocates little.
//
// A copy of another peer's object is dropped instead of spilled, and the core is told afterwards.
// The peer that made an object keeps it, and so does any peer that the owner asks to.
package objects
