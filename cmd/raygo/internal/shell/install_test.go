package shell

import (
	"io/fs"
	"os"
	"strings"
	"testing"
)

func TestFilesComeBackOnlyWhereTheCommandPoints(t *testing.T) {
	dir, elsewhere := t.TempDir(), t.TempDir()
	in := &installer{dir: dir, overwrite: true, written: map[string]int{}, links: map[string]bool{}}
	r := &Result{Seq: 1, shipment: &shipment{scope: []string{dir}}, files: []returned{
		{Entry: Entry{Path: elsewhere + "/a"}},
		{Entry: Entry{Path: dir + "/../002/b"}},
		{Entry: Entry{Path: dir + "/link", Mode: fs.ModeSymlink, Target: elsewhere}},
		{Entry: Entry{Path: dir + "/link/c"}},
	}}
	in.install(r)
	if left, _ := os.ReadDir(elsewhere); len(left) > 0 || r.OK() || strings.Count(r.Fault.Error(), "only in") != 3 {
		t.Errorf("wrote %v: %v", left, r.Fault)
	}
}

func TestTheRootIsTakenOffPathsAcrossChunks(t *testing.T) {
	var got []byte
	s := &sender{root: []byte("/tmp/exec-1/root"), yield: func(p Piece, _ error) bool {
		for _, part := range p.Parts {
			got = append(got, part.Data...)
		}
		return true
	}}
	padding := strings.Repeat("x", chunkSize-5)
	for sent, want := range map[string]string{
		padding + "/tmp/exec-1/root/data/a": padding + "/data/a",
		"\x00/tmp/exec-1/root/data/a":       "\x00/tmp/exec-1/root/data/a",
	} {
		got = nil
		s.send(streamOut, nil, strings.NewReader(sent))
		s.flush()
		if string(got) != want {
			t.Errorf("got …%q", got[max(0, len(got)-30):])
		}
	}
}
