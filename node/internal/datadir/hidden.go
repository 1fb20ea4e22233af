package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/internal/rawjson"
	"github.com/raygo/raygo/internal/raytoken"
)

// Each peer notes its secret paths in one file, so that the user's other peers can hide them from
// their tasks. The file is in the default data directory, which no task can reach. A note outlives
// its peer, because the keys do.

// The file of notes: its name, the version of its format, and its limits.
const (
	notesName    = "hidden.json"
	notesLock    = "hidden.lock"
	NotesVersion = 1 // of the file's format
	// maxNotes bounds the file, and so the mounts of a job. A peer that finds it full adds nothing.
	maxNotes = 256
	// A peer waits this long for another one to finish writing. That one may be frozen.
	notesWait = 5 * time.Second
)

// errNotesLost says that addNotes has replaced a damaged file.
var errNotesLost = errors.New("the file was replaced, so other peers are hidden only once they start again")

// note is one path to hide.
type note struct {
	Path rawjson.String `json:"path"`
	// While names a file inside Path. Without that file the directory is no longer a peer's.
	While string `json:"while,omitempty"`
}

// stale reports whether the secret is gone. A directory that is merely closed may be opened again.
func (n note) stale() bool {
	_, err := os.Lstat(filepath.Join(string(n.Path), n.While))
	return !filepath.IsAbs(string(n.Path)) || err != nil && !errors.Is(err, fs.ErrPermission)
}

// notesDir is the directory of the file. Paths mean something on one host only, so hosts that share a
// home have one each.
func notesDir() (string, error) {
	base, err := Default()
	if here := siteOf(base); err == nil && here.network {
		return here.choose(base), nil
	}
	return base, err
}

// readNotes returns the notes that are not stale.
func readNotes() ([]note, error) {
	dir, err := notesDir()
	if err != nil {
		return nil, nil // a user without a home has no notes
	}
	path := filepath.Join(dir, notesName)
	if base, _ := Default(); dir != base && !exists(path) { // earlier releases had one for all hosts
		path = filepath.Join(base, notesName)
	}
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.ENOTDIR) {
		return nil, nil // nor could the user's other peers write any
	}
	if err := format.CheckJSON(path, b, "hidden", NotesVersion); err != nil {
		return nil, err
	}
	var notes []note
	if err == nil {
		err = json.Unmarshal(b, &notes)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return slices.DeleteFunc(notes[:min(len(notes), maxNotes)], note.stale), nil
}

// addNotes adds notes to the file, and drops the stale ones from it.
func addNotes(more []note) error {
	if len(more) == 0 {
		return nil
	}
	dir, err := notesDir()
	if err == nil {
		err = makeInHome(dir)
	}
	if err != nil {
		return err
	}
	lock, err := lockNotes(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	notes, unread := readNotes()
	if errors.Is(unread, format.ErrNewer) {
		return unread
	}
	for _, n := range more {
		// Note where links lead, because a task could change them.
		target, err := filepath.EvalSymlinks(Absolute(string(n.Path)))
		n.Path = rawjson.String(target)
		if err == nil && !slices.Contains(notes, n) {
			notes = append(notes, n)
		}
	}
	path := filepath.Join(dir, notesName)
	if len(notes) > maxNotes {
		return fmt.Errorf("%s would have more than %d paths: remove the directories of old peers", path, maxNotes)
	}
	b, err := json.MarshalIndent(notes, "", "\t")
	if err != nil {
		return err
	}
	if err := atomicfile.WriteSynced(path, b); err != nil || unread == nil {
		return err
	}
	return fmt.Errorf("%w: %w", errNotesLost, unread)
}

// lockNotes keeps other writers out until the result is closed. It cannot lock dir itself, because a
// running peer may hold that lock (lockdir.Spare).
func lockNotes(dir string) (*os.File, error) {
	f, err := os.OpenFile(filepath.Join(dir, notesLock), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	for end := time.Now().Add(notesWait); ; time.Sleep(time.Millisecond) {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil || lockdir.Unsupported(err) {
			return f, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || time.Now().After(end) {
			return nil, errors.Join(fmt.Errorf("lock %s: %w", dir, err), f.Close())
		}
	}
}

// OthersSecrets lists the paths of this user's other peers and commands to hide from tasks.
func (d *Dir) OthersSecrets(log *slog.Logger) []string {
	hide := append(d.user.prepare(log), raytoken.Files()...)
	notes, err := readNotes()
	if err != nil {
		log.Warn("the files of this user's other peers cannot be hidden from tasks", "err", err)
	}
	for _, note := range notes {
		hide = append(hide, string(note.Path))
	}
	return hide
}

// NoteSecrets tells this user's other peers what to hide of this one. The paths must be there.
func (d *Dir) NoteSecrets(paths []string, log *slog.Logger) {
	if !d.Private {
		paths = append(paths, filepath.Dir(ipc.DefaultSocket())) // the others may have another default
	}
	var notes []note
	for _, path := range paths {
		switch {
		case strings.HasPrefix(Absolute(path), d.Path+"/"):
		case path != d.Path:
			notes = append(notes, note{Path: rawjson.String(path)})
		case !d.Private || d.named: // otherwise it is in one of the userDirs
			notes = append(notes, note{Path: rawjson.String(path), While: filepath.Join(keysDir, keyName)})
		}
	}
	switch err := addNotes(notes); {
	case errors.Is(err, errNotesLost), errors.Is(err, format.ErrNewer):
		log.Warn("the list of paths to hide from tasks", "err", err)
	case err != nil:
		log.Info("this user's other peers cannot hide this one's files from their tasks", "err", err)
	}
}
