// Package jobdir manages the directories in which jobs run, and the files that remain there afterwards.
//
// A job has one directory at each peer that runs its code. Nothing that it writes there is moved or deleted before
// the directory expires, except in its TMPDIR. A folder is such a directory together with its metadata record, and a
// shelf is the set of folders on one disk. The package does no networking: peers and the raygo command reach a
// folder through a Source.
//
//	layout.go, stamps.go   which files of a directory are the user's
//	walk.go                finding those, and clearing the others away
//	folder.go, shelf.go    folders on a disk, and their expiry
//	durable.go             what survives a power failure
//	serve.go, pack.go      a folder as a Source, also one of release 0.3.0
//	copy.go                copying files from a Source
//	view.go                the files of all folders of a job, as one tree
//	note.go                telling a user where they are
//
// # Where folders are
//
// Folders are in the subdirectory "files" of the peer's data directory, or in DIR/raygo-pUID with --files-dir DIR.
// Private peers, and those of ray start and raygo up, use the subdirectory "kept" of the user's data directory. If
// that is on a shared home, or the user has moved $TMPDIR to another disk, jobs run in $TMPDIR/raygo-pUID. A job
// with a user of its own runs in $TMPDIR/raygo-job-*. In both cases, the folder is copied to the permanent location
// when the job ends.
package jobdir

import (
	"path"
	"slices"
	"strings"
)

// The parts of a job's directory.
const (
	// Tmp is the job's TMPDIR.
	Tmp = "tmp"
	// Work is the working directory of processes that cannot have their driver's, and have no working_dir.
	Work = "run/work"
	// Home is the HOME of workers that cannot use that of the peer's user.
	Home = "home"
	// Session is where Ray's libraries keep logs and the folders of trials.
	Session = "ray_session"
	// Program is where the bundle of a Python program is unpacked, with its working_dir as "work".
	Program = "program"
	// EnvPrefix begins the names of the like directories for a task's own runtime_env.
	EnvPrefix = "files-"

	// Output has the end of what a submitted program has printed.
	Output = ".output"
	// taken has the stamps of the files that a restarted program has got from its earlier runs, by their names.
	taken = ".taken"
	// givenByPeer and givenByWorker have the stamps of the files that raygo has put there, by their paths. They
	// are two because a worker may be another user. Python's _env/_given.py writes the second too.
	givenByPeer   = ".given"
	givenByWorker = Tmp + "/.raygo-given"
	// oldWork is where the Go SDK of release 0.3.0 runs a submitted program.
	oldWork = Tmp + "/folder"
	// draftPrefix begins the name of a file that is being copied.
	draftPrefix = ".raygo-draft-"
)

// A class says what becomes of a path in a job's directory.
type class int

const (
	written  class = iota // It stays, and is listed.
	unlisted              // It stays, but is neither announced nor copied.
	scratch               // It goes with the job.
)

// What raygo makes for itself in a job's directory: whole paths, and the beginnings of names at its top.
var (
	ownPaths    = []string{"program/sdk", "program/go", "program/layout.json", "program/originals"}
	ownPrefixes = []string{".", "start-", "install-", "packages-", "conda-", "draining"}
)

// classOf classifies a path whose parent is of the class written. It knows nothing of the files that were given.
func classOf(file string) class {
	dir, base := path.Split(file)
	begins := func(prefix string) bool { return strings.HasPrefix(base, prefix) }
	switch {
	case file == Output, file == taken, file == oldWork:
		return written
	case dir == Tmp+"/", base == "__pycache__", begins(draftPrefix), slices.Contains(ownPaths, file):
		return scratch
	case dir == "" && (slices.ContainsFunc(ownPrefixes, begins) || path.Ext(base) == ".partial"):
		return scratch
	case file == Session+"/logs", dir == Home+"/" && begins("."): // tools keep their caches there
		return unlisted
	}
	return written
}

// NameOf returns the name by which the user's code knows a file: relative to its working directory, or to the
// folder of its modules. It is empty for the files in which raygo keeps notes.
func NameOf(file string) string {
	if file == Output || file == taken {
		return ""
	}
	if name, ok := strings.CutPrefix(file, oldWork+"/"); ok {
		return name
	}
	top, rest, nested := strings.Cut(file, "/")
	holdsWork := top == Program || top == path.Dir(Work) || strings.HasPrefix(top, EnvPrefix)
	if !nested || !holdsWork {
		return file
	}
	part, name, nested := strings.Cut(rest, "/")
	if nested && slices.Contains([]string{"work", "own", "modules"}, part) {
		return name
	}
	return rest // it was written as ../rest
}

// CanRestore reports whether a file may be put at this path before a restarted program begins. The other
// directories are unpacked later, and only if they do not exist.
func CanRestore(file string) bool {
	return !strings.HasPrefix(file, Tmp+"/") && !strings.HasPrefix(file, EnvPrefix)
}
