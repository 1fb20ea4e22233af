package raygo

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
)

func TestAScriptGetsACopyOfItsFolderOnlyWhereThatIsMissing(t *testing.T) {
	jobDir := t.TempDir()
	t.Setenv(ipc.JobDirVariable, jobDir)
	if err := os.Mkdir(filepath.Join(jobDir, "tmp"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	folder := &ipc.Folder{Files: []ipc.File{{Name: filepath.Join("data", "x"), Content: []byte("1")}}}
	enter := func() string {
		if err := enterFolder(t.Context(), folder); err != nil {
			t.Fatal(err)
		}
		if b, err := os.ReadFile("data/x"); err != nil || string(b) != "1" {
			t.Fatalf("the file has %q: %v", b, err)
		}
		dir, _ := os.Getwd()
		return dir
	}
	first, _ := os.Getwd()
	if err := os.CopyFS(first, os.DirFS(enter())); err != nil {
		t.Fatal(err)
	}
	t.Chdir(first)
	if second := enter(); first != second {
		t.Errorf("it left %s, which has the files, for %s", first, second)
	}
}
