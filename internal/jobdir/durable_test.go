package jobdir

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

func TestWhatARebootLeavesOfAnOpenFolder(t *testing.T) {
	if platform.BootID() == "" {
		t.Skip("this system does not name its boots")
	}
	for name, c := range map[string]struct {
		boot          string
		isSynced      bool
		files, doubts int
	}{
		"only the peer has died": {platform.BootID(), false, 2, 0},
		"after a sync":           {"earlier", true, 2, 0},
		"before a sync":          {"earlier", false, 2, 1},
	} {
		shelf := Shelf{Dir: t.TempDir()}
		f, err := shelf.Open(ipc.JobFolder{Job: model.NewJobID().String()}, "")
		for file, content := range map[string]string{"model": "weights", "empty": ""} {
			err = errors.Join(err, os.WriteFile(filepath.Join(f.Held.Dir, file), []byte(content), 0o600))
		}
		if c.isSynced {
			err = errors.Join(err, f.Sync())
		}
		f.Boot = c.boot
		if err := errors.Join(err, f.Save(), f.lock.Close()); err != nil {
			t.Fatal(err)
		}
		var found []Reachable
		for f := range shelf.Folders() {
			found = append(found, Reachable{f.JobFolder, f.Answer})
		}
		if v := Look(t.Context(), found); len(v.Files) != c.files || len(v.Doubts) != c.doubts || len(v.Gaps) > 0 {
			t.Errorf("%s: %d files, with the doubts %q and the gaps %q", name, len(v.Files), v.Doubts, v.Gaps)
		}
	}
}

func TestAFileThatWasCutShortOnItsWayToARestartIsNoVersion(t *testing.T) {
	first, second := open(newShelf(t)), open(newShelf(t))
	first.write("weights", "model")
	second.write("", "model")
	written := must(os.Stat(first.at("model"))).ModTime()
	must(0, os.Chtimes(second.at("model"), written, written))
	second.Unsynced, second.AsOf = 1, first.AsOf+1
	if versions := look(t, first, second).Files["model"]; len(versions) != 1 || versions[0].Size == 0 {
		t.Errorf("the versions are %+v", versions)
	}
}

func TestAFileThatTheProgramHasEmptiedIsNotRefilled(t *testing.T) {
	whole, cut := open(newShelf(t)), open(newShelf(t))
	whole.write("weights", "model")
	must(backdate(whole.root(t), "model", ""))
	cut.write("", "model")
	cut.ID, cut.Unsynced, cut.AsOf = whole.ID, 1, whole.AsOf+1
	if versions := look(t, whole, cut).Files["model"]; len(versions) != 1 || versions[0].Size != 0 {
		t.Errorf("the versions are %+v", versions)
	}
}

func TestEmptiedInputsAreNoResultsEvenIfTheirListIsLost(t *testing.T) {
	for _, list := range []string{givenByPeer, givenByWorker} {
		f := open(newShelf(t))
		f.write("", "input", "done")
		must(backdate(f.root(t), "input", ""))
		f.write("", list)
		time.Sleep(50 * time.Millisecond)
		f.write("", "copied")
		must(backdate(f.root(t), "copied", ""))
		f.checkAfterReboot()
		wantNames(t, look(t, f), NameOf("copied"), NameOf("done"))
	}
}

func TestARestoredFileStaysDoubtfulUntilItIsWrittenAgain(t *testing.T) {
	cut, next := open(newShelf(t)), open(newShelf(t))
	cut.Unsynced, next.AsOf = 2, cut.AsOf+1
	for _, name := range []string{"restored", "rewritten"} {
		cut.write("", name)
		must(backdate(cut.root(t), name, ""))
		next.write("", name)
	}
	written := must(os.Stat(cut.at("restored"))).ModTime()
	must(0, os.Chtimes(next.at("restored"), written, written))
	must(0, os.Rename(next.at("restored"), next.at("renamed")))
	files := look(t, cut, next).Files
	if !files["renamed"][0].Doubtful || files["rewritten"][0].Doubtful {
		t.Errorf("the files are %+v", files)
	}
}
