package bundle

import (
	"archive/zip"
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// zipOf returns a zip file in which each name has the same content.
func zipOf(t *testing.T, content string, names ...string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range names {
		w, err := z.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		w.Write([]byte(content))
	}
	z.Close()
	return b.Bytes()
}

// unpackIncluding unpacks a bundle that has work/a, and includes an archive with these names.
func unpackIncluding(t *testing.T, names ...string) (string, error) {
	b := bytes.NewReader(zipOf(t, "bundle", "/needs-raygo-0.6.0/work/cid", "work/a"))
	if _, err := Unpack(b, b.Size(), t.TempDir(), "program", -1); err == nil {
		t.Error("the bundle was unpacked without its archive")
	}
	archives := Includes(b, b.Size())
	if len(archives) != 1 || archives[0].CID != "cid" {
		t.Fatalf("the bundle includes %v", archives)
	}
	archives[0].File = filepath.Join(t.TempDir(), "cid")
	if err := os.WriteFile(archives[0].File, zipOf(t, "archive", names...), 0o600); err != nil {
		t.Fatal(err)
	}
	return Unpack(b, b.Size(), t.TempDir(), "program", -1, archives...)
}

func TestAnIncludedArchiveAddsTheFilesThatItsBundleLacks(t *testing.T) {
	dir, err := unpackIncluding(t, "a", "deep/b")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"work/a": "bundle", "work/deep/b": "archive"} {
		if got, err := os.ReadFile(filepath.Join(dir, name)); string(got) != want {
			t.Errorf("%s has %q, want %q: %v", name, got, want, err)
		}
	}
}

func TestAnIncludedArchiveStaysInsideItsBundle(t *testing.T) {
	if _, err := unpackIncluding(t, "../../out"); err == nil {
		t.Error("a file was unpacked beside the bundle")
	}
}
