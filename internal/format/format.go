// Package format reads and writes the header line that gives a stored file's kind and version, such as "raygo
// certificate 2". A file without that line is of version 1.
//
// Data that users have stored with any release must open without loss, either directly or through a tested
// migration. Only cached results may be computed again.
//
// # Stored files
//
// This lists each file of a data directory, its version if that is not 1, and what a peer does with a newer one.
//
//	detached/JOB.log            has rules 2 (job.Rules) in its first entry; the peer reports the job as unusable
//	detached/JOB.objects/*      the object is left to other peers
//	detached/JOB.secrets        the peer runs no task of the job
//	cache/*/*                   each folder has a description in "about"; the call runs again
//	files/JOB-*/record          version 2, also under kept; the job's files are ignored
//	files/JOB/manifest, data    the files of a job of release 0.3.0; they are ignored
//	directory/CLUSTER/*.log     the layout of a job's log; requests are forwarded to other peers
//	history/*                   the version is in history/format; no history is written to disk
//	past/RUN/history, logs      as history; commands list no jobs of private peers
//	peers.json, listen.json     the values are ignored
//	hidden.json                 the peer warns that it hides fewer paths
//	keys/peer.key               the peer does not start, as with a newer cluster key
//	keys/cluster/certificate    version 2 if it names a token or lasts over 90 days; the peer does not start
//	keys/cluster/*              denied, denied-also, admission and invites; the file is rejected
//	up/HOST/state.json          has a field "version"; raygo up and raygo down reject it
//	up/HOST/drained/N           an empty file that marks SSH host number N as drained
//	ray/PEER.json               has a field "version"; the ray command skips it
//	ray/deleted-jobs            one ID in each line
//
// The name registry has two files: 01….log lists the voters and is on every peer, and 02….log has the names, keys and
// values and is only on voters. A checkpoint in a job's log is a Python pickle, or one byte followed by the output of
// Go's MarshalBinary. A scheduler recording begins with "# raygo recording" and transcript.Version, and a newer one
// cannot be replayed.
//
// # Changing a format
//
//   - A field of a CBOR record: add it under a new key. Never reuse a key. Some types of the protocols are stored
//     too: wire.JobInfo, msg.Charter and ipc.JobRow.
//   - A job's log is positional. Only append fields and kinds of entries: the lines that
//     sched/internal/job/testdata/layout.txt has must not change.
//   - What an existing entry of a job's log does: raise job.Rules, and keep the old rules for old jobs.
//   - An event or a field of one: raise transcript.Version, once in a release, and keep reading what is removed.
//   - Any other file: raise its version, and keep reading the old one.
//
// A stored job contains its SDK, which reads that job's values and checkpoints. So a peer keeps its side of
// internal/ipc for every release, and the start file and variables that it gives to Python workers.
//
// internal/rigs/compat opens the data directories of every release.
package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
)

// ErrNewer is wrapped by the error about a file that a later release wrote.
var ErrNewer = errors.New("written by a newer release of raygo")

// Header is the first line of a file of this kind and version.
func Header(kind string, version int) []byte { return fmt.Appendf(nil, "raygo %s %d\n", kind, version) }

// Body returns the contents b of a file without its header. It refuses a version above newest.
func Body(file string, b []byte, kind string, newest int) ([]byte, error) {
	line, body, _ := bytes.Cut(b, []byte("\n"))
	number, named := bytes.CutPrefix(bytes.TrimSpace(line), []byte("raygo "+kind+" "))
	version, err := strconv.Atoi(string(number))
	switch {
	case !named || err != nil:
		return b, nil // the first line is no header, but a part of the body
	case version > newest:
		return nil, fmt.Errorf("%s was %w: it has version %d, and this release reads up to %d; "+
			"it is left as it is: run the newer release, or move the file away", file, ErrNewer, version, newest)
	}
	return body, nil
}

// CheckJSON refuses the contents b of a JSON file if they are of a version above newest. Version 1 has no
// marker. A later one is an object with a field "version", or begins with a header.
func CheckJSON(file string, b []byte, kind string, newest int) error {
	var later struct{ Version int }
	if json.Unmarshal(b, &later) == nil && later.Version > 0 {
		b = Header(kind, later.Version)
	}
	_, err := Body(file, b, kind, newest)
	return err
}
