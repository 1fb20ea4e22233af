// Package format owns the line with which a stored file names its kind and version, such as
// "raygo certificate 2". A file without that line is of version 1.
//
// # Changing a format
//
//   - A message or field that may be skipped: add it under a new number.
//   - One that the sender relies on: also add a feature in sched/msg/features.go.
//   - What an existing entry of a job's log does: raise job.Rules, and keep the old rules for old
//     jobs.
//   - A new kind of entry, or a field that old logs lack: the rules stay. Use it only while no older
//     peer could follow the log, and keep such peers away from the log afterwards.
//   - An event or a field of one: raise transcript.Version, once in a release.
//   - Any other file: raise its version, and keep reading the old one.
//
// internal/rigs/compat runs programs and files of every release, and peers of the last one, against the
// checkout.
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
