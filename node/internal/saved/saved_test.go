package saved

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/objects"
)

var (
	job   = model.JobID{1}
	id    = model.NewTaskID(job, 1, 1).Object(0)
	value = bytes.Repeat([]byte("0123456"), objects.BlockSize/5)
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(d *Dir) error {
	m := objects.Manifest{Size: uint64(len(value))}
	for block := range slices.Chunk(value, objects.BlockSize) {
		m.Digests = append(m.Digests, sha256.Sum256(block))
	}
	return d.Write(id, m, func(b []byte, offset int64) error { copy(b, value[offset:]); return nil })
}

func read(d *Dir) (all []byte, err error) {
	block := make([]byte, objects.BlockSize)
	for i := 0; len(all) < len(value); i++ {
		n, err := d.Block(id, i, block)
		if err != nil {
			return nil, err
		}
		all = append(all, block[:n]...)
	}
	return all, nil
}

// written returns the configuration of a directory with one object, and the object's file.
func written(t *testing.T) (cfg Config, path string, file []byte) {
	cfg = Config{Path: t.TempDir(), DiskHigh: 1, Damaged: func(model.ObjectID, error) {}}
	d := New(cfg)
	must(t, errors.Join(write(d), d.Sync(job)))
	file, err := os.ReadFile(d.fileOf(id))
	must(t, err)
	return cfg, d.fileOf(id), file
}

func TestAnObjectOutlivesItsPeerButNotItsLog(t *testing.T) {
	cfg, _, _ := written(t)
	d := New(cfg)
	must(t, d.Load(job))
	if got, err := read(d); err != nil || !bytes.Equal(got, value) || d.Bytes() != uint64(len(value)) {
		t.Fatalf("%d bytes, %d counted, %v", len(got), d.Bytes(), err)
	}
	must(t, d.Sweep(func(model.JobID) bool { return false }))
	if left, _ := os.ReadDir(cfg.Path); len(left) > 0 || d.Bytes() > 0 || len(d.List(job)) > 0 {
		t.Errorf("left: %v, %d bytes", left, d.Bytes())
	}
}

func TestDamageIsNeverRead(t *testing.T) {
	cfg, path, file := written(t)
	head := len(file) - len(value)
	spoiled := [][]byte{nil, file[:5], file[:head], file[:len(file)-1], append(slices.Clone(file), 0)}
	for _, at := range []int{0, 16, 20, 30, head - 1, head, len(file) - 1} {
		b := slices.Clone(file)
		b[at] ^= 0x40
		spoiled = append(spoiled, b)
	}
	for i, b := range spoiled {
		must(t, os.WriteFile(path, b, 0o600))
		told := false
		cfg.Damaged = func(model.ObjectID, error) { told = true }
		d := New(cfg)
		loadErr := d.Load(job)
		_, err := read(d)
		_, statErr := os.Stat(path)
		if !errors.Is(err, objects.ErrNotFound) || loadErr == nil && !told || statErr == nil {
			t.Errorf("file %d: load %v, read %v, told %v, stat %v", i, loadErr, err, told, statErr)
		}
	}
}

func TestANewerFileIsLeftAlone(t *testing.T) {
	cfg, path, _ := written(t)
	newer := append(format.Header(objectKind, Version+1), "anything"...)
	must(t, os.WriteFile(path, newer, 0o600))
	d := New(cfg)
	for _, err := range []error{d.Load(job), write(d)} {
		if !errors.Is(err, format.ErrNewer) {
			t.Errorf("got %v", err)
		}
	}
	must(t, d.Remove(id))
	if b, _ := os.ReadFile(path); !bytes.Equal(b, newer) {
		t.Errorf("the file has %.20q", b)
	}
}

func TestTheDiskIsNotFilled(t *testing.T) {
	d := New(Config{Path: t.TempDir(), DiskHigh: 1e-12})
	if err := write(d); !errors.Is(err, errNearlyFull) || len(d.List(job)) > 0 {
		t.Errorf("%v, with %v", err, d.List(job))
	}
}
