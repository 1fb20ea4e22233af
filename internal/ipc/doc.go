// Package ipc implements the protocol between a peer and the programs on its machine: drivers, workers and the
// command line. An SDK in another language can be written from this comment and the comments of message.go,
// object.go, mark.go, actor.go and longlived.go alone.
//
// # Transport
//
// A Unix stream socket. A driver or a command connects to the peer's socket file; a worker inherits one end of a
// socket pair as the descriptor that $RAYGO_WORKER_FD names. Only the socket file's owner can connect (mode 0600).
//
// # Frames
//
// Everything is little-endian. A frame is
//
//	length  uint32   bytes that follow, 1 to MaxFrame
//	type    uint8    one of the Type constants
//	payload
//
// A frame above MaxFrame, of length 0, or whose payload does not parse ends the connection with a Refused frame that
// gives the reason; other connections are not affected. Frames of unknown type are skipped, so new types can be
// added within a version.
//
// The values in an Execute can add up to more than MaxFrame. A worker that sets Hello.Parts then gets Part frames
// before it: their payloads and that of the Execute, in order, are the whole payload, of at most MaxJoined bytes.
// Any other worker gets failures in place of the values.
//
// # Handshake
//
// The process first sends Hello. Its payload begins with a fixed part that never changes between versions (the magic
// "raygo", the lowest and highest version spoken as uint16 each) and continues with a CBOR Hello. The peer answers
// Welcome (CBOR), which carries the version it chose, or Refused (CBOR model.Failure) and closes. The Welcome of a
// driver or worker carries one descriptor (SCM_RIGHTS): the job's arena, a sparse memory file that holds the job's
// large values. With Welcome.Overflow, the next descriptor is a file on disk that holds the offsets from ArenaSize
// on. A worker that sets Hello.Spool may get another, its spool, and one that sets Hello.Dumps a last one (see
// Stack). No other frame carries a descriptor.
//
// # Routing by header
//
// Messages on the path of a task (Submit, Execute, Result, Yield, Ready, Put, Release …) are a binary layout that
// the peer can route by. Values inside them are opaque to the peer: a format byte and bytes that only the two ends
// decode.
//
// # Values
//
//	kind uint8
//	  ValueInline     format uint8, length uint32, bytes
//	  ValueStored     format uint8, object ID (24), offset uint64, length uint64: bytes of the arena
//	  ValueFailed     code uint8, length uint32, CBOR model.Failure
//	  ValueComposite  parts uint32: the value is made of the objects 1..parts of the same task
//	  ValueElsewhere  format uint8, length uint64: it exists; ask with Want to have it.
//	                  The format's top bit is set if only other machines have the bytes
//
// Formats: FormatCBOR; FormatRaw, the memory of a []byte or of a slice of fixed-size numbers in little-endian order;
// FormatGo, for which see govalues.go.
//
// Values above model.InlineLimit never travel in frames: the process asks for room (Alloc), writes into the arena,
// and sends the value as ValueStored; a reader maps the range read-only. A task writes its results one after
// another. Each Alloc means that the previous result is complete and may be spilled. Replicate (object ID 24, copies
// uint32) asks for copies of a Put value on several peers.
//
// # Life of a task
//
// A driver defines a Class (function and options) once per connection, then sends Submit with an ID it made itself.
// Arguments are inline values, refs, gathered refs or streams. The peer sends Execute to a worker of the same
// program: the argument section of Submit verbatim, then the values of the refs in it. The worker answers Result, or
// Yield for each item of a generator and then Result. The peer sends the submitter Ready for each object: with the
// value when it is at most PushLimit bytes or was asked for by Want, with ValueElsewhere otherwise.
//
// A worker may be sent several tasks of one class ahead; it runs them one at a time in order. Recall asks it to give
// back those that it has not begun, and it answers Returned. Every Execute has an award, a number that identifies
// this placement of the task on a worker. A Result, Yield or Returned whose award is not the current one is ignored.
//
// When a worker dies, the peer attributes the crash to its first task without a Result. So a worker must not begin a
// task while a crash could lose the last Result. It can send that first. Or it can copy all that it has not sent to
// its spool, which saves a system call for each task. A spool is the first 64 KiB of a memory file:
//
//	head   uint64 in the machine's byte order, written last and at once:
//	       position<<16 | length
//	bytes  length bytes of the worker's side of the connection, from that position on
//
// When the connection ends, the peer reads from the spool what it has not received.
//
// The next 20 bytes of that file are the author: the task under which the peer files the worker's output. Before a
// task begins, the worker waits until its stdout and stderr pipes are empty, and then writes the task's ID there.
// The peer reads the author while bytes are in a pipe, before it takes them. Without an author, and in an actor,
// output is filed under the first task without a Result.
//
// Two uint64 in the machine's byte order follow, the worker's claim and the peer's. They are for a worker that
// cannot always answer a Recall at once. Both sides number the Executes from 1, and touch the claims only with a
// POSIX lock on the file. Before the worker begins or returns a task, it writes that one's number as its claim. But
// it drops the task silently if the peer's claim is as high. Once the worker's claim is not 0, the peer may write
// the last number as its own, and so takes back all tasks after the worker's claim.
//
// A worker sends Blocked when its function waits in Get, in Wait, on a stream, or more than a few milliseconds for
// an Alloc that is not Granted. It then drops every Execute that it has not begun, and any that arrive before
// Resume. The peer places those again. When the wait is over, the worker sends Unblocked and waits for Resume.
//
// A call can carry a SpanContext before its arguments. The worker passes it on to the task's own calls. If
// Welcome.Spans is set, it replaces the span ID with the task's (AttemptSpan).
//
// A driver's last frame is Goodbye, which says how its job ended. A connection that ends without it was lost: the
// process was killed or crashed.
//
// When the context of some calls ends, the process sends ContextOver. It lists the calls that may be unfinished, and
// the peer cancels them.
//
// # Limits
//
// The peer limits the memory that it spends on a job, and tells processes with a Limits frame. While Halt is set, a
// process must send no Submit; other frames are allowed. A task that waits for this reason sends Blocked. Values
// above Limits.Inline should go to the store. If the store is full, those that fit in a frame may still be sent
// inline.
//
// If a driver ignores Halt and sends twice MaxUnread bytes of Submits, the peer stops reading from it until the job
// has room. Calls beyond the limits fail.
//
// # Counting refs
//
// A process holds each object that it submitted or put until it sends Release. Refs that reach it inside a value are
// reported with Borrow before the object that contained them is released, and count until Release. Counts add up:
// two Borrows need two Releases. A process that ends releases everything. ValueStored in a Ready pins the bytes for
// the process until Unpin; in an Execute, until that task's Result. A read lock on a value's range of the arena's
// file extends its pin, even beyond the end of the job. A process takes those for a child that it forks.
//
// A process sends Argument before the Put of a value that it passes to a call. It then names that object only as an
// ArgRef of its Submit, and in one Release. The peer may use an earlier object with equal bytes in its place.
//
// A detached job (the Welcome says so) goes on without the processes that made its objects, and others ask for them
// by ID. So a process that gives an object's ID away sends Keep: the job itself holds the object then, until
// somebody sends LetGo for it or the job ends. Each object is kept once, whoever asks and however often.
//
// # Streams
//
// A generator's item i is the object with index i. The object model.StreamIndex stands for the stream, and the
// submitter holds it. When the last holder sends Release or StreamClose, the producer is stopped and unread items
// are freed.
//
// A consumer other than the submitter first sends StreamOpen. Consumers get StreamState whenever the stream grows or
// ends, and Ready for items up to PushLimit. To keep an item, a consumer sends Borrow before the StreamTaken that
// covers it. Credit tells the producer how many items were taken. A consumer that waits for the first item borrows
// and releases it, which moves the generator up in its queue.
//
// A failure ends the stream at its position. StreamState carries it, and the object with that index fails with it.
// The object model.CompletedIndex is the CBOR array of the items' refs; hold it with Borrow and ask for it with
// Want.
//
// Before the Execute of a retry, the worker gets a StreamState with the number of items that exist already. It
// generates those again, but does not send them. digest.go says how they are compared.
//
// # Versions
//
//	1  up to 0.7.0
//	2  the same frames, but a process assumes that its peer supports all of them
//
// A process speaks one version. version.go defines the processes from which a peer accepts earlier versions.
package ipc
