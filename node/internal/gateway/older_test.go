package gateway

import (
	"bytes"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

func TestARefIsRenamedWhereverTheChunksEnd(t *testing.T) {
	from := &session{welcome: &ipc.Welcome{Job: model.JobID{1, 2, 3}}}
	to := &session{welcome: &ipc.Welcome{Job: model.JobID{4, 5, 6}}}
	task := model.NewTaskID(from.welcome.Job, 7, 8)
	ref, handle, unlisted := task.Object(0), task.Object(model.HandleIndex), task.Object(1)
	renamed := ref.In(to.welcome.Job)
	if back := renamed.In(model.JobID{9}).In(from.welcome.Job); back != ref {
		t.Errorf("%s comes back as %s", ref, back)
	}
	r := newRenaming(from, to, []model.ObjectID{ref, handle})
	for _, at := range []int{copyChunk - idSize, copyChunk - idSize + 1, copyChunk - 1, copyChunk} {
		valueWith := func(id model.ObjectID) []byte {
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
