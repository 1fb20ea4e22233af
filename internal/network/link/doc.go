// Package link manages the long-lived streams between this peer and others: it opens them, checks their health, and
// closes them. A peer that was passed to [Mesh.Keep] is redialled whenever it has no link.
//
// Two peers have at most one link. A link is a pair of streams: /raygo/ctl/1 for urgent messages and /raygo/task/1
// for all others. The peer with the lower ID opens both, over any existing connection, regardless of which side
// dialled it. Objects use separate streams, /raygo/obj/1, which the fetching peer opens, or separate connections
// (lane.go).
//
// # Wire format
//
// A stream is a sequence of frames: a four-byte big-endian length, then that many bytes, at most MaxFrame. If the
// highest bit of the length is set, the frame is a note: a control message of this package. A note has at most
// maxNote bytes, of which the first is its kind (note.go). All other frames are passed to the Handler unparsed.
//
// A link begins with this handshake:
//
//	opener → acceptor   ctl:  hello     Hello, with a session ID that the opener generates
//	                    task: session   the same ID, which pairs the two streams
//	acceptor → opener   ctl:  hello     its own Hello, with the opener's session ID: accepted
//	                       or refuse    the reason, as text
//	opener → acceptor   ctl:  confirm   accepted; the link is up on both sides
//	                       or refuse
//
// A dial can succeed even though the other side refuses this peer. With the handshake, a peer counts as reachable
// only after it has accepted the link.
//
// # Idle links
//
// A link that neither side needs goes idle: it closes its connection, but stays up for the Handler (idle.go). The
// next Send or OpenBulk dials the peer again. No frame is lost or reordered:
//
//	opener → acceptor   both: idle      the opener stops sending, and buffers new frames
//	acceptor → opener   both: idle      the same; the opener closes the connection
//	                    or ctl: stay    the acceptor needs the link, and both continue
//
// On reconnection, each Hello names the session that went idle. If the two differ, one side has dropped the link in
// the meantime, and the other side's Handler gets Down and then Up. An idle link also goes down if its peer cannot
// be dialled. [Mesh.Assume] creates a link in the idle state, for a peer that is known only through others.
//
// # Flow control
//
// Send only appends to a buffer. Flush writes the whole buffer to the stream, so that many frames share one TLS
// record. The receiver's acknowledgements show whether a write could block (out.go). If it cannot, Flush writes in
// the caller's goroutine. Otherwise it starts a writer goroutine.
package link
