package runcmd

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

func TestAFolderTakesItsEmptyDirectoriesAndNamesWhatGitIgnores(t *testing.T) {
	dir := t.TempDir()
	err := os.CopyFS(dir, fstest.MapFS{
		".gitignore": {Data: []byte("/data\nout/*\n")}, "data/a": {}, "out/old": {}, "empty": {Mode: fs.ModeDir},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := exec.Command("git", "init", "-q", dir).Run(); err != nil {
		t.Skip("it needs git: ", err)
	}
	sub := &submission{}
	dirs := sub.leaveIgnored(t.Context(), dir)
	left := fmt.Sprint(sub.script.LeftBehind)
	if !slices.Equal(dirs, []string{"empty", "out"}) || !strings.Contains(left, `.gitignore has the pattern "/data"`) {
		t.Errorf("the directories are %q, and left behind is %s", dirs, left)
	}
}
