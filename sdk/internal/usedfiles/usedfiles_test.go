package usedfiles

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestOnlyTheFilesOfACallCount(t *testing.T) {
	for changed, want := range map[string]string{
		"in/a": "in", "in/new": "in", "out/own": "out/own", "flag.csv": "flag.csv", "absent.txt": "absent.txt",
		"out/other": "", "access.log": "access.log", "unnamed": "",
	} {
		t.Chdir(t.TempDir())
		write := func(content string, paths ...string) {
			for _, path := range paths {
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
		write("1", "in/a", "out/other", "flag.csv", "access.log", "unnamed")
		var s Set
		s.AddArgument(&struct{ Paths []string }{[]string{"in", "out", "absent.txt", "/", "word"}})
		s.AddFlags([]string{"-data=flag.csv", "-in", "access.log"})
		s.Begin()
		write("1", "out/own")
		conditions, err := s.Conditions()
		write("2", changed)
		if got := Changed(conditions); got != want || err != nil {
			t.Errorf("after a change to %s, got %q, want %q: %v", changed, got, want, err)
		}
	}
}

func TestOnlyASettledFileIsReadJustOnce(t *testing.T) {
	for age, isReadAgain := range map[time.Duration]bool{0: true, time.Minute: false} {
		path := filepath.Join(t.TempDir(), "data")
		if err := os.WriteFile(path, []byte("1"), 0o600); err != nil {
			t.Fatal(err)
		}
		info, _ := os.Stat(path)
		now := info.ModTime().Add(age)
		if _, err := digestOf(path, info, now); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		if _, err := digestOf(path, info, now); (err != nil) != isReadAgain {
			t.Errorf("%s after its last change, the second look at a file gives: %v", age, err)
		}
	}
}

func TestInputsCountBesideOutputsAndInTheFolderOfAFlag(t *testing.T) {
	for name, add := range map[string]func(s *Set, folder string){
		"as an argument": func(s *Set, folder string) { s.AddArgument(folder) },
		"as a flag":      func(s *Set, folder string) { s.AddFlags([]string{"-data", folder}) },
	} {
		folder := t.TempDir()
		put := func(file, content string) {
			if err := os.WriteFile(folder+"/"+file, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var s Set
		put("1.txt", "old")
		add(&s, folder)
		s.Begin()
		put("1.out", "its own")
		conditions, err := s.Conditions()
		put("2.out", "another call's")
		if err != nil || Changed(conditions) != "" {
			t.Errorf("%s: %q has changed, %v", name, Changed(conditions), err)
		}
		put("1.txt", "new")
		if Changed(conditions) == "" {
			t.Errorf("%s: an edited input is not noticed", name)
		}
	}
}
