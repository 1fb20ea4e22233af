//go:build slow

package faults

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 117: copies go first when memory is short, but not the last one. Here the peers
// that made the values are gone, one by a kill and one by a drain, and nothing can make
// them again.
func TestTheLastCopyIsKept(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3, peertest.Options{Args: []string{"--object-store-memory", "16MiB"}})
	ctx := c.Peer(0).Driver()
	ids := c.IDs()
	var refs []raygo.Ref[[]byte]
	for i := range 6 {
		refs = append(refs, seeded.Options(peertest.On(ids[1+i/3]), raygo.MaxRetries(0)).Remote(ctx, i))
	}
	peertest.Await(ctx, t, refs...)
	for _, r := range refs[:3] { // these have copies at the driver's peer, which may go
		at, err := raygo.Get(ctx, whereBlob.Options(peertest.On(ids[0])).RemoteArgs(ctx, r))
		if err != nil || at != ids[0]+" 1572864" {
			t.Fatalf("%s, %v", at, err)
		}
	}
	c.Peer(1).Kill()
	c.Peer(2).Drain()
	for i := range 20 { // 30 MiB
		if _, err := raygo.Put(ctx, bytes.Repeat([]byte{byte(i)}, 3<<19)); err != nil {
			t.Fatal(err)
		}
	}
	for i, r := range refs {
		got, err := raygo.Get(ctx, r)
		if want, _ := seededFn(ctx, i); err != nil || !bytes.Equal(got, want) {
			t.Errorf("value %d: %d bytes, %v", i, len(got), err)
		}
	}
}

// behaviour 116: what is damaged on disk is not there. It is made again where it was made,
// for a task that takes it and for the driver.
func TestValuesThatAreDamagedOnDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := peertest.Cluster(t, 2, peertest.Options{Each: func(i int) []string {
		if i == 0 {
			return nil
		}
		return []string{"--object-store-memory", "4MiB", "--spill-dir", dir}
	}})
	ctx := c.Peer(0).Driver()
	at := peertest.On(c.IDs()[1])
	var refs []raygo.Ref[[]byte]
	for i := range 7 { // 10 MiB
		refs = append(refs, seeded.Options(at).Remote(ctx, i))
	}
	peertest.Await(ctx, t, refs...)
	damaged := 0
	if err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		damaged += int(info.Size())
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.Write(make([]byte, info.Size()))
		return errors.Join(err, f.Close())
	}); err != nil || damaged == 0 {
		t.Fatalf("%d bytes were on disk: %v", damaged, err)
	}
	for _, r := range refs[:3] {
		if _, err := raygo.Get(ctx, whereBlob.Options(at).RemoteArgs(ctx, r)); err != nil {
			t.Error(err)
		}
	}
	for i, r := range refs {
		got, err := raygo.Get(ctx, r)
		if want, _ := seededFn(ctx, i); err != nil || !bytes.Equal(got, want) {
			t.Errorf("value %d: %d bytes, %v", i, len(got), err)
		}
	}
}
