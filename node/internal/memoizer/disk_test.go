package memoizer

import (
	"bytes"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/objects"
)

var load = Function{Name: "load", Version: "v1", Source: "/home/ada/train.py"}

func diskIn(dir string, limit int64) *Disk {
	return NewDisk(DiskConfig{Path: dir, Limit: limit, DiskHigh: 2, OthersHigh: 2})
}

func entryOf(call int) Entry { return Entry{User: "ada", Function: load.Key(), Call: Key{byte(call)}} }

func write(d *Disk, user string, f Function, call int, value []byte) error {
	m, err := objects.ManifestOf(bytes.NewReader(value), int64(len(value)))
	if err != nil {
		return err
	}
	return d.Write(user, f, Key{byte(call)}, Value{
		Format: model.FormatRaw, Manifest: m,
		Read: func(b []byte, offset int64) error { copy(b, value[offset:]); return nil },
	})
}

func mustWrite(t *testing.T, d *Disk, call int, value []byte) {
	t.Helper()
	if err := write(d, "ada", load, call, value); err != nil {
		t.Fatal(err)
	}
}

func read(d *Disk, e Entry) (value []byte, err error) {
	r, err := d.Open(e)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for i := range r.Manifest.Digests {
		b, err := r.Block(i)
		if err != nil {
			return nil, err
		}
		value = append(value, b...)
	}
	return value, nil
}

// A later release must find and read these files, which 0.6.0 has written.
func TestTheStoredFormat(t *testing.T) {
	const folder = "c97bf0bc3946cee03896d27280cfc121"
	result := "01" + strings.Repeat("0", 62)
	body, _ := hex.DecodeString("" +
		"c97bf0bc3946cee03896d27280cfc1212f92cb5cf06dfa8e01a4fd7bbfacac5a" + // the folder's hash
		"0100000000000000000000000000000000000000000000000000000000000000" + // the key
		"01" + // the format
		"0500000000000000" + // the size
		"2cf24dba5fb0a30e26e83b2ac5b9e29e1b161e5c1fa7425e73043362938b9824" + // the block's digest
		"a6dfb958" + // the checksum
		"68656c6c6f")
	files := map[string]string{
		"about": `{"user":"ada","function":"load","version":"v1","source":"/home/ada/train.py"}`,
		result:  "raygo result 1\n" + string(body),
	}
	old, fresh := t.TempDir(), t.TempDir()
	mustWrite(t, diskIn(fresh, 1<<20), 1, []byte("hello"))
	os.Mkdir(filepath.Join(old, folder), 0o700)
	for name, content := range files {
		os.WriteFile(filepath.Join(old, folder, name), []byte(content), 0o600)
		if got, err := os.ReadFile(filepath.Join(fresh, folder, name)); string(got) != content {
			t.Errorf("%s is now written as %x: %v", name, got, err)
		}
	}
	if got, err := read(diskIn(old, 1<<20), entryOf(1)); string(got) != "hello" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestResultsOfAnySizeAreFoundByAnotherProcess(t *testing.T) {
	dir := t.TempDir()
	for i, size := range []int{0, 1, 200_000, objects.BlockSize, 2*objects.BlockSize + 1} {
		want := bytes.Repeat([]byte{byte(i)}, size)
		mustWrite(t, diskIn(dir, 1<<30), i, want)
		if got, err := read(diskIn(dir, 1<<30), entryOf(i)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%d of %d bytes: %v", len(got), size, err)
		}
	}
}

func TestNoDamageGivesAValue(t *testing.T) {
	d := diskIn(t.TempDir(), 1<<30)
	mustWrite(t, d, 2, []byte("other"))
	mustWrite(t, d, 1, []byte("hello"))
	path := d.pathOf(entryOf(1))
	whole, _ := os.ReadFile(path)
	other, _ := os.ReadFile(d.pathOf(entryOf(2)))
	damaged := [][]byte{other, append(bytes.Clone(whole), 0)}
	for i := range whole {
		flipped := bytes.Clone(whole)
		flipped[i] ^= 1
		damaged = append(damaged, flipped, whole[:i])
	}
	for _, content := range damaged {
		os.WriteFile(path, content, 0o600)
		if got, err := read(d, entryOf(1)); err == nil {
			t.Fatalf("%x gave %q", content, got)
		}
	}
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the damaged file is still there: %v", err)
	}
	mustWrite(t, d, 1, []byte("hello"))
	if got, err := read(d, entryOf(1)); string(got) != "hello" {
		t.Errorf("written again, it is %q: %v", got, err)
	}
}

func TestResultsThatClearCannotSeeAreNotReused(t *testing.T) {
	d := diskIn(t.TempDir(), 1<<30)
	mustWrite(t, d, 1, nil)
	mustWrite(t, d, 2, nil)
	os.WriteFile(filepath.Join(filepath.Dir(d.pathOf(entryOf(1))), aboutName), []byte("{"), 0o600)
	d.Clear("ada", nil)
	_, first := read(d, entryOf(1))
	mustWrite(t, d, 1, nil)
	if _, second := read(d, entryOf(2)); first == nil || second == nil {
		t.Errorf("a cleared result came back: %v, %v", first, second)
	}
}

func TestProcessesThatShareADirectoryKeepToItsLimit(t *testing.T) {
	const limit = 1 << 20
	dir, began := t.TempDir(), time.Now().Add(-time.Hour)
	disks := []*Disk{diskIn(dir, limit), diskIn(dir, limit)}
	for i := range 200 {
		d := disks[i%2]
		mustWrite(t, d, i, make([]byte, 30_000))
		os.Chtimes(d.pathOf(entryOf(i)), time.Time{}, began.Add(time.Duration(i)*time.Second))
		if _, err := read(d, entryOf(0)); err != nil {
			t.Fatalf("the result that is used all the time is gone after %d others: %v", i, err)
		}
		if rows, _ := d.List("ada", nil); rows[0].Bytes > limit {
			t.Fatalf("%d bytes after %d results", rows[0].Bytes, i)
		}
	}
	if _, err := read(disks[0], entryOf(180)); err != nil {
		t.Errorf("a recent result is gone: %v", err)
	}
	if err := write(disks[0], "ada", load, 1, make([]byte, limit)); err == nil {
		t.Error("a result above the limit was kept")
	}
}

func TestNothingIsWrittenToANearlyFullDisk(t *testing.T) {
	d := NewDisk(DiskConfig{Path: t.TempDir(), Limit: 1 << 30, DiskHigh: 1e-12})
	if err := write(d, "ada", load, 1, nil); err == nil || !strings.Contains(err.Error(), "full") {
		t.Errorf("got %v", err)
	}
}

func TestUsersAndFunctionsAreApart(t *testing.T) {
	d := diskIn(t.TempDir(), 1<<30)
	fit := Function{Name: "main.fit", Version: "v1"}
	if err := errors.Join(write(d, "bob", load, 1, nil), write(d, "ada", fit, 1, nil)); err != nil {
		t.Fatal(err)
	}
	if _, err := read(d, entryOf(1)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("ada looks for bob's result: %v", err)
	}
	mustWrite(t, d, 1, nil)
	if rows, err := d.Clear("ada", []string{"fit"}); len(rows) != 1 || rows[0].Function != "main.fit" {
		t.Errorf("cleared %v: %v", rows, err)
	}
	if rows, err := d.Clear("ada", nil); len(rows) != 1 || rows[0].Function != "load" {
		t.Errorf("cleared %v: %v", rows, err)
	}
	if rows, err := d.List("bob", nil); len(rows) != 1 || rows[0].Results != 1 {
		t.Errorf("bob has %v: %v", rows, err)
	}
}

func TestResultsGiveWayToOtherWrites(t *testing.T) {
	dir := t.TempDir()
	d := diskIn(dir, 1<<30)
	for call := range 8 {
		mustWrite(t, d, call, make([]byte, 100_000))
	}
	for _, step := range []struct {
		what    string
		size    int64
		failed  error
		evicted int64
	}{
		{"a write that fits", 1, nil, 0},
		{"an error that is not about room", 1, syscall.EIO, 0},
		{"a quota that is used up", 1, syscall.EDQUOT, 5},
		{"a write that fills the disk", 1 << 60, nil, 8},
	} {
		if err := d.Yield(dir, step.size, step.failed); err != nil || d.Evicted.Load() != step.evicted {
			t.Errorf("after %s, %d results are evicted, want %d: %v", step.what, d.Evicted.Load(), step.evicted, err)
		}
	}
}

func TestAWriteMendsADescriptionThatAPowerCutHasEmptied(t *testing.T) {
	d := diskIn(t.TempDir(), 1<<20)
	mustWrite(t, d, 1, []byte("old"))
	if err := os.Truncate(filepath.Join(filepath.Dir(d.pathOf(entryOf(1))), aboutName), 0); err != nil {
		t.Fatal(err)
	}
	mustWrite(t, d, 2, []byte("new"))
	if got, err := read(d, entryOf(2)); string(got) != "new" {
		t.Errorf("got %q: %v", got, err)
	}
	if _, err := read(d, entryOf(1)); err == nil {
		t.Error("a result that Clear could not see is reused")
	}
}
