// Package transcript records the events of a scheduler core as text, one event per line, and replays them.
//
//	core self=p0 seed=1 resources={cpu=2}
//	0s jobStarted job=01 driver=1
//	5ms submit task=01/1/1 class=1 proc=1
//	  startWorker worker=1 job=01
//
// An event begins with its time since the first line, which is left out if it is that of the event before. The
// core's effects follow, indented. Fields are named as in Go, and those that are empty are left out. A task is
// written as job/process/number, an object as task.index, and the zeros at the end of a job's ID are left out. Bytes
// that the core only passes on are written as their length and a checksum: #12:5f1c9a3e. So a transcript contains
// names and failure messages, but only a four-byte checksum of each argument and result. For environment variables,
// it reveals only which values are equal.
//
// The entries of a job's log are abbreviated in the same way. A follower needs their content, so a recording of a
// follower cannot be replayed. A transcript that is written as a test can give them in full: 0x1f03.
package transcript
