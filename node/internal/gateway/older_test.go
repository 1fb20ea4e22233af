package gateway

import (
	"bytes"
	"testing"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

func TestARefIsRenamedWhereverTheChunksEnd(t *testing.T) {
	from := &session{welcome: &ipc.Welcome{Job: raygo.JobID{1, 2, 3}}}
	to := &session{welcome: &ipc.Welcome{Job: raygo.JobID{4, 5, 6}}}
	task := raygo.NewTaskID(from.welcome.Job, 7, 8)
	ref, handle, unlisted := task.Object(0), task.Object(raygo.HandleIndex), task.Object(1)
	renamed := ref.In(to.welcome.Job)
	if back := renamed.In(raygo.JobID{9}).In(from.welcome.Job); back != ref {
		t.Errorf("%s comes back as %s", ref, back)
	}
	r := newRenaming(from, to, []raygo.ObjectID{ref, handle})
	for _, at := range []int{copyChunk - idSize, copyChunk - idSize + 1, copyChunk - 1, copyChunk} {
		valueWith := func(id raygo.ObjectID) []byte {
			return bytes.Join([][]byte{make([]byte, at), id[:], handle[:], unlisted[:], id[:], ref[:idSize-1]}, nil)
		}
		var got bytes.Buffer
		source := valueWith(ref)
		if err := r.copy(&got, bytes.NewReader(source), uint64(len(source))); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got.Bytes(), valueWith(renamed)) {
			t.Errorf("with a ref at %d the copy ends in %x", at, got.Bytes()[copyChunk-idSize:])
		}
	}
}
