package runcmd

import (
	"fmt"
	"io/fs"
	"os"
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
	sub := &submission{workingDir: dir}
	folder, err := sub.commandFolder(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	dirs := folder.Dirs
	left := fmt.Sprint(sub.script.LeftBehind)
	if !slices.Equal(dirs, []string{"empty", "out"}) || !strings.Contains(left, `.gitignore has the pattern "/data"`) {
		t.Errorf("the directories are %q, and left behind is %s", dirs, left)
	}
}
