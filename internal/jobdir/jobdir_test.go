package jobdir

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newShelf(t *testing.T) Shelf { return Shelf{Dir: t.TempDir(), Retention: time.Hour} }

func open(s Shelf) *Folder {
	f := must(s.Open(ipc.JobFolder{Job: model.NewJobID().String()}, ""))
	return &f
}

func (f *Folder) at(file string) string { return filepath.Join(f.Held.Dir, file) }

func (f *Folder) write(content string, files ...string) {
	for _, file := range files {
		must(0, os.MkdirAll(filepath.Dir(f.at(file)), 0o700))
		must(0, os.WriteFile(f.at(file), []byte(content), 0o600))
	}
}

func (f *Folder) root(t *testing.T) *os.Root {
	root := must(os.OpenRoot(f.Held.Dir))
	t.Cleanup(func() { root.Close() })
	return root
}

func look(t *testing.T, folders ...*Folder) *View {
	var all []Reachable
	for _, f := range folders {
		all = append(all, Reachable{f.JobFolder, f.Answer})
	}
	return Look(t.Context(), all)
}

func wantNames(t *testing.T, v *View, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(v.Files)); !slices.Equal(got, want) || len(v.Gaps) > 0 {
		t.Errorf("the files are %q with the gaps %q, want %q", got, v.Gaps, want)
	}
}

func onShelf(s Shelf) (all []*Folder) {
	for f, err := range s.Folders() {
		all = append(all, must(&f, err))
	}
	return all
}

func TestAVirtualEnvironmentIsNoResultUnlessItHasOtherFiles(t *testing.T) {
	f := open(newShelf(t))
	f.write("x", Work+"/venv/pyvenv.cfg", Work+"/venv/bin/python", Work+"/run/pyvenv.cfg", Work+"/run/model.pt")
	wantNames(t, look(t, f), "run/model.pt", "run/pyvenv.cfg")
}

func TestWhatAJobWroteStaysAndWhatItWasGivenGoes(t *testing.T) {
	f := open(newShelf(t))
	f.write("old", "draft/work/same", "draft/work/edited", "draft/work/dir/moved", "draft/sdk/raygo.py")
	must(0, NoteUnpacked(f.root(t), "draft", Program))
	must(0, os.Rename(f.at("draft"), f.at(Program)))
	must(0, os.Rename(f.at("program/work/dir"), f.at("program/work/done")))
	f.write("new", "program/work/edited", "program/work/caf\xe9", "program/own/lab/cache", "program/above",
		"files-1/work/task", "tmp/scratch", "tmp/folder/scratch", "program/work/__pycache__/a.pyc", Session+"/logs/log")
	must(0, Give(f.Held.Dir, "input", strings.NewReader(""), 0o600))
	must(0, syscall.Mkfifo(f.at("program/work/pipe"), 0o600))
	want := []string{"above", "caf\xe9", "done/moved", "edited", "lab/cache", "task"}
	wantNames(t, look(t, f), want...)
	must(0, f.Close())
	wantNames(t, look(t, f), want...)
	for file, stays := range map[string]bool{Session + "/logs/log": true, Tmp: false, "program/sdk": false} {
		if _, err := os.Stat(f.at(file)); (err == nil) != stays {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func TestAFolderOutlastsItsPeerAndItsRecord(t *testing.T) {
	s := newShelf(t)
	empty, f := open(s), open(s) // as on a full disk, neither has a record
	f.write("weights", Work+"/model", "tmp/scratch")
	for _, found := range onShelf(s) {
		if found.Remove() == nil {
			t.Fatal("a folder in use was removed")
		}
	}
	must(0, errors.Join(empty.Close(), f.lock.Close()))
	left := onShelf(s)
	if len(left) != 1 || left[0].InUse() || left[0].Job != f.Job || left[0].Bytes != 7 || left[0].Expires.IsZero() {
		t.Fatalf("the shelf has %+v", left)
	}
	wantNames(t, look(t, left...), "model")
}

func TestALongListComesWhole(t *testing.T) {
	f := open(newShelf(t))
	deep := strings.Repeat("/"+strings.Repeat("d", 250), 8)
	for i := range 1200 {
		f.write("", fmt.Sprintf("%s/%s%s/%d", Work, []string{"a", "a.b", "a0"}[i%3], deep, i))
	}
	if !must(f.list("")).More {
		t.Fatal("the list fits one answer")
	}
	if got := must(Source(f.Answer).List(t.Context())); len(got) != 1200 || len(look(t, f).Files) != 1200 {
		t.Errorf("it has %d entries", len(got))
	}
}

func TestAFileThatChangesArrivesAsOneVersionOrNotAtAll(t *testing.T) {
	before := strings.Repeat("a", 2*maxAnswer)
	for after, want := range map[string]error{before + "more": nil, "b" + before: errChanged, "a": errChanged} {
		from, to := open(newShelf(t)), open(newShelf(t))
		from.write(before, "log")
		changing := func(ctx context.Context, q ipc.FolderAsk) (*ipc.FolderAnswer, error) {
			defer from.write(after, "log")
			return from.Answer(ctx, q)
		}
		item := &Item{FileEntry: ipc.FileEntry{Path: "log"}, To: "log"}
		(&Copier{From: changing, OpenDir: Within(to.root(t))}).Copy(t.Context(), []*Item{item})
		got, _ := os.ReadFile(to.at("log"))
		if !errors.Is(item.Err, want) || (string(got) == before) != (want == nil) {
			t.Errorf("with %d bytes afterwards: %d arrived, %v", len(after), len(got), item.Err)
		}
	}
}

func TestNothingOutsideAFolderIsRead(t *testing.T) {
	f := open(newShelf(t))
	must(0, errors.Join(f.Save(), os.Symlink("../"+recordName, f.at("link"))))
	for _, file := range []string{"link", "../" + recordName, filepath.Join(f.path, recordName)} {
		if got, err := Source(f.Answer).ReadAll(t.Context(), file, maxAnswer); err == nil {
			t.Errorf("%s gives %q", file, got)
		}
	}
}

func TestOnlyIndependentVersionsConflict(t *testing.T) {
	s := newShelf(t)
	first, second, task := open(s), open(s), open(s)
	first.write("1", Work+"/kept", Work+"/edited", Work+"/deleted")
	for _, versions := range look(t, first).Files {
		item := &Item{FileEntry: versions[0].FileEntry, To: versions[0].Path}
		(&Copier{From: first.Answer, OpenDir: Within(second.root(t))}).Copy(t.Context(), []*Item{item})
		must(0, errors.Join(item.Err, NoteTaken(second.root(t), versions)))
	}
	second.write("22", Work+"/edited", Work+"/equal", Work+"/contested")
	must(0, os.Remove(second.at(Work+"/deleted")))
	task.write("22", Work+"/equal")
	task.write("33", Work+"/contested")
	v := look(t, first, second, task)
	wantNames(t, v, "contested", "edited", "equal", "kept")
	for name, versions := range v.Files {
		if (len(versions) == 2) != (name == "contested") {
			t.Errorf("%s has %d versions", name, len(versions))
		}
	}
}

func TestAnOldPackIsKeptFromNowAndChecked(t *testing.T) {
	s, content := newShelf(t), []byte("weights")
	dir := filepath.Join(s.Dir, model.NewJobID().String())
	m := &ipc.Manifest{
		Job:   ipc.JobRow{Ended: time.Unix(1, 0)},
		Files: []ipc.JobFile{{Name: "out/model", Size: 7, SHA256: fmt.Sprintf("%x", sha256.Sum256(content))}},
	}
	must(0, os.Mkdir(dir, 0o700))
	must(0, os.WriteFile(dir+"/manifest", append(format.Header("job files", 1), ipc.Marshal(m)...), 0o600))
	for data, want := range map[string]error{"weights": nil, "Weights": errDamaged, "wei": errChanged} {
		must(0, os.WriteFile(dir+"/data", []byte(data), 0o600))
		f, to := onShelf(s)[0], open(newShelf(t))
		item := &Item{FileEntry: look(t, f).Files["out/model"][0].FileEntry, To: "model"}
		(&Copier{From: f.Answer, OpenDir: Within(to.root(t))}).Copy(t.Context(), []*Item{item})
		got, err := os.ReadFile(to.at("model"))
		right := bytes.Equal(got, content) || (want != nil && errors.Is(err, fs.ErrNotExist))
		if !errors.Is(item.Err, want) || !right || f.Expires.Before(time.Now()) {
			t.Errorf("%q arrives as %q (%v), and expires %s", data, got, item.Err, f.Expires)
		}
	}
}

// FuzzMessages takes the bytes for a question to a folder, for its answers, and for a manifest.
func FuzzMessages(f *testing.F) {
	f.Add(ipc.Marshal(&ipc.FolderAsk{Op: ipc.FolderHash, Pieces: []ipc.FilePiece{{Path: "a", Size: 3}}}))
	f.Add(ipc.Marshal(&ipc.FolderAnswer{Entries: []ipc.FileEntry{{Path: "../a"}}, Pieces: []ipc.FilePiece{{Size: -1}}}))
	f.Add(ipc.Marshal(&ipc.Manifest{Files: []ipc.JobFile{{Name: "a/b", Size: 3}}}))
	folder := open(Shelf{Dir: f.TempDir()})
	folder.write("abc", "a")
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := ParseManifest(b); err == nil && (m.Size() < 0 || m.Size() > ipc.MaxJobFileBytes+MaxOutput) {
			t.Errorf("a manifest of %d bytes was accepted", m.Size())
		}
		var q ipc.FolderAsk
		if ipc.Unmarshal(b, &q) == nil {
			_, _ = folder.Answer(t.Context(), q)
		}
		holder := Source(func(context.Context, ipc.FolderAsk) (*ipc.FolderAnswer, error) {
			a := &ipc.FolderAnswer{}
			err := ipc.Unmarshal(b, a)
			a.More = false
			return a, err
		})
		entries, _ := holder.List(t.Context())
		if slices.ContainsFunc(entries, func(e ipc.FileEntry) bool { return !filepath.IsLocal(e.Path) }) {
			t.Errorf("%+v was accepted", entries)
		}
		if content, _ := holder.ReadAll(t.Context(), "a", 100); len(content) > 100 {
			t.Errorf("%d bytes were read", len(content))
		}
	})
}

func TestAnEnvironmentThatAnOlderPeerKeptIsNotMissing(t *testing.T) {
	f := open(newShelf(t))
	f.write("x", Work+"/model")
	must(0, f.Close())
	f.write("x", Work+"/venv/pyvenv.cfg")
	f.Files++ // as 0.4.0 counted
	wantNames(t, look(t, f), "model", "venv/pyvenv.cfg")
}
