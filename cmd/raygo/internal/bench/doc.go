// Package bench owns the measurements of raygo's speed. It times each workload in turns with its
// floor: the simplest code that does the same work on the same machine. On a shared machine their
// ratio says more than either figure.
//
// The floors of calls are an echo through as many processes and sockets as a
// call of raygo goes through: a driver and a worker that encode and decode a
// CBOR body, and between them a peer that reads only the header. The others are
// memcpy, a mapped file, a fresh file in memory, and fork and exec of this
// binary.
//
// The peer that is measured is a process of its own, this binary started again
// with RoleVariable set; so are the processes of the echo.
package bench
