// Package link owns the long-lived streams between this peer and others: how they are opened, checked for health, put
// to go idle and closed. A link is idle when it has closed its connection but still counts as up. A peer is kept when
// it is redialled whenever it has no link ([Mesh.Keep]).
//
// Two peers have at most one link. It is a pair of streams that the peer with the lower ID opens
// over whatever connection there is, whoever dialled it: /raygo/ctl/1 for urgent messages and
// /raygo/task/1 for the rest. Objects travel on separate streams, /raygo/obj/1, which the fetching
// peer opens, or on connections of their own: see lane.go.
//
// # Wire
//
// A stream is a sequence of frames: a four-byte big-endian length, then that many bytes, at most
// MaxFrame. If the highest bit of the length is set, the frame is a note: a message of this package
// itself. A note has at most maxNote bytes, and the first gives its kind (note.go). All other
// frames go to the Handler unread.
//
// A link begins with
//
//	opener → acceptor   ctl:  hello     Hello with a session drawn by the opener
//	                    task: session   the same, which ties the streams together
//	acceptor → opener   ctl:  hello     its own, with the opener's session: accepted
//	                       or refuse    why not, in words
//	opener → acceptor   ctl:  confirm   accepted; the link is up on both sides
//	                       or refuse
//
// A dial can succeed even though the other side refuses us. With this handshake, a peer counts as
// reachable only after it has agreed to the link.
//
// # Idle links
//
// A link that neither side needs gives up its connection, and stays up for the Handler (idle.go). The next
// Send or OpenBulk dials the peer again. No frame is lost or overtaken:
//
//	opener → acceptor   both: idle      it sends nothing more, and keeps new frames back
//	acceptor → opener   both: idle      the same; the opener closes the connection
//	                    or ctl: stay    it needs the link, and both go on
//
// The next Hellos name the session that was idle. If they differ, one side has given the link up meanwhile,
// so the other gets Down and Up. An idle link also goes down if its peer cannot be dialled. A link can
// begin at rest, from what others say of a peer ([Mesh.Assume]).
//
// # Flow
//
// Send only appends to a buffer. Flush writes the whole buffer to the stream, so many frames share
// one TLS record. The other end's acknowledgements tell whether a write could block (out.go). If it
// cannot, Flush writes in the caller's goroutine; otherwise it starts a writer goroutine.
package link
