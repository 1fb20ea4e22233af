// Package bench measures raygo's speed. It times each workload alternately with a baseline, called its floor: the
// simplest code that does the same work on the same machine. On a shared machine their ratio says more than either
// figure.
//
// The floor of a call is an echo through the same number of processes and sockets. A driver and a worker encode and
// decode a CBOR body, and a peer between them reads only the header. Other floors are memcpy, a mapped file, a new
// file in memory, and fork and exec of this binary.
//
// The measured peer and the echo run in separate processes. Each is this binary, started with RoleVariable set.
package bench
