// Package transcript writes what happens to a core as text, a line an event, and steps a
// core through it again.
//
//	core self=p0 seed=1 resources={cpu=2}
//	0s jobStarted job=01 driver=1
//	5ms submit task=01/1/1 class=1 proc=1
//	  startWorker worker=1 job=01
//
// An event begins with its time since the first line, which is left out if it is that of
// the event before. Under it, indented, stands what the core decided. Fields are named as
// in Go, and those that are empty are left out. A task is written as job/process/number, an
// object as task.index, and the zeros at the end of a job's ID are left out. Bytes that the
// core only passes on are written as their length and a sum: #12:5f1c9a3e. So a transcript
// has names and messages of failures, but of arguments and results no more than what a sum
// of four bytes tells. Of the values of environment variables it tells only which are equal.
//
// The entries of a job's log are such bytes too, but a follower reads them. So a recording of a
// follower does not play. A story that is written by hand can spell them out: 0x1f03.
package transcript
