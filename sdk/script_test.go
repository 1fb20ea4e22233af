package raygo

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/sdk/ipc"
)

func TestAScriptGetsACopyOfItsFolderOnlyWhereThatIsMissing(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	t.Chdir(t.TempDir())
	folder := &ipc.Folder{Files: []ipc.File{{Name: filepath.Join("data", "x"), Content: []byte("1")}}}
	enter := func() string {
		if err := enterFolder(folder); err != nil {
			t.Fatal(err)
		}
		if b, err := os.ReadFile("data/x"); err != nil || string(b) != "1" {
			t.Fatalf("the file has %q: %v", b, err)
		}
		dir, _ := os.Getwd()
		return dir
	}
	if first, second := enter(), enter(); first != second {
		t.Errorf("it left %s, which has the files, for %s", first, second)
	}
}
