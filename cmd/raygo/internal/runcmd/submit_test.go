package runcmd

import (
	"os"
	"strings"
	"testing"
)

func TestAFolderTravelsWithoutSourcesAndIgnoredFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"main.go", ".rayignore", "data.txt"} { // each has its own name
		if err := os.WriteFile(name, []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	folder, err := (&submission{args: []string{"."}}).programFolder(t.Context(), t.TempDir())
	if err != nil || len(folder.Files) != 1 || string(folder.Files[0].Content) != "data.txt" {
		t.Errorf("%v: %v", err, folder)
	}
}

func TestACommandIsToldFromAPackage(t *testing.T) {
	t.Chdir("../..") // the test data is the command's
	for line, want := range map[string]programKind{
		"train.py": pythonScript, ".": goPackage, "-- ./testdata/prog": goPackage, "main.go": goPackage,
		"-- example.com/mine/train": goPackage, "mine/train": goPackage, "./misspelt": goPackage,
		"sh": anyCommand, "testdata/submitted/data.txt": anyCommand, "-- only-there": anyCommand,
		"-- /opt/only/there": anyCommand, "-- ./in-working-dir.sh": anyCommand,
	} {
		if got := kindOf(strings.CutPrefix(line, "-- ")); got != want {
			t.Errorf("%s is of kind %d, not %d", line, got, want)
		}
	}
}
