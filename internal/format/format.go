// Package format reads and writes the header line that gives a stored file's kind and version, such as "raygo
// certificate 2". A file without that line is of version 1.
//
// Data that users have stored with any release must open without loss, either directly or through a tested
// migration. Only cached results may be computed again.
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
