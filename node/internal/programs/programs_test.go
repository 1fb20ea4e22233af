package programs

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/objects"
)

func TestKeptProgramsAreBounded(t *testing.T) {
	dir := t.TempDir()
	now := time.Now()
	for i := range maxPrograms + 5 {
		path := filepath.Join(dir, fmt.Sprintf("p%03d", i))
		if err := os.WriteFile(path, nil, 0o500); err != nil {
			t.Fatal(err)
		}
		at := now.Add(time.Duration(i) * time.Second)
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
	}
	for name, age := range map[string]time.Duration{".fetch-old": 2 * fetchLeft, ".fetch-new": 0} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, now, now.Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	if err := prune(dir, now); err != nil {
		t.Fatal(err)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != maxPrograms+1 || left[0].Name() != ".fetch-new" || left[1].Name() != "p005" {
		t.Errorf("%d files are left, the first are %v: %v", len(left), left[:2], err)
	}
}

// Invariant 7: a program whose kept bytes were spoilt is not run; it is fetched anew.
func TestASpoiltProgramIsNotRun(t *testing.T) {
	good := []byte("#!/bin/true\n")
	name := objects.SumBytes(good).String()
	d := &Dir{Path: t.TempDir(), Checked: func(objects.Manifest) {}}
	path := d.File(name)
	if _, err := d.Open(name); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("there is none: %v", err)
	}
	if err := os.WriteFile(path, good, 0o600); err != nil {
		t.Fatal(err)
	}
	prog, err := d.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	_ = prog.Close()
	good[3] ^= 1
	if err := os.WriteFile(path, good, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Open(name); !errors.Is(err, objects.ErrCorrupt) {
		t.Fatalf("spoilt: %v", err)
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Fatalf("it is still there: %v", err)
	}
}

// A power cut can leave a copy of the right size with other bytes. Other peers could never fetch it.
func TestKeepReplacesASpoiltCopy(t *testing.T) {
	good := bytes.Repeat([]byte("program "), 1<<18)
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, good, 0o600); err != nil {
		t.Fatal(err)
	}
	prog, err := launch.OpenFile(path)
	if err != nil {
		t.Fatal(err)
	}
	defer prog.Close()
	var checked string
	d := &Dir{Path: t.TempDir(), Checked: func(m objects.Manifest) { checked = m.CID().String() }}
	name := objects.SumBytes(good).String()
	spoilt := bytes.Clone(good)
	spoilt[len(spoilt)-1] = 0
	if err := os.WriteFile(d.File(name), spoilt, 0o500); err != nil {
		t.Fatal(err)
	}
	if got, err := d.Keep(t.Context(), prog); err != nil || got != name || checked != name {
		t.Fatalf("kept %s and reported %s, want %s: %v", got, checked, name, err)
	}
	if got, err := os.ReadFile(d.File(name)); err != nil || !bytes.Equal(got, good) {
		t.Fatalf("the spoilt copy stays: %v", err)
	}
	mended, _ := os.Stat(d.File(name))
	if _, err := d.Keep(t.Context(), prog); err != nil {
		t.Fatal(err)
	}
	if again, _ := os.Stat(d.File(name)); !os.SameFile(mended, again) {
		t.Error("a sound copy was written again")
	}
}

func TestANeededArchiveOutlastsARestart(t *testing.T) {
	needed := []string{"archive"}
	d := &Dir{Path: t.TempDir(), Needed: func(time.Time) ([]string, error) { return needed, nil }}
	use := func(name string) {
		if err := os.WriteFile(d.File(name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		d.Used(name)
	}
	use("archive")
	for i := range maxPrograms {
		use(fmt.Sprint(i))
	}
	needed = nil
	use("next")
	if _, err := os.Stat(d.File("archive")); err != nil {
		t.Error(err)
	}
}

func TestAllThatWasNeededStaysForAWhileAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var needed []string
		d := &Dir{Path: t.TempDir(), Needed: func(time.Time) ([]string, error) { return needed, nil }}
		use := func(name string) (files int) {
			time.Sleep(2 * time.Minute)
			if err := os.WriteFile(d.File(name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
			d.Used(name)
			left, _ := os.ReadDir(d.Path)
			return len(left)
		}
		for i := range 2 * maxPrograms {
			needed = append(needed, fmt.Sprint(i))
			use(needed[i])
		}
		needed = nil
		d.Resume()
		if files := use("soon"); files != 2*maxPrograms+1 {
			t.Errorf("%d files are left just after the restart", files)
		}
		time.Sleep(resumeWait)
		if files := use("later"); files != maxPrograms {
			t.Errorf("%d files are left in the end", files)
		}
	})
}
