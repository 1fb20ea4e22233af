package jobs

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
)

// showUploadEvery is the time between two lines about an upload. A shorter upload is not mentioned.
const showUploadEvery = 10 * time.Second

// Uploaded says how many bytes this peer has sent lately of the job's code, and the size of the parts that other
// peers have asked for.
func (j *Job) Uploaded() (sent, size uint64) {
	select {
	case <-j.kept:
	default:
		return 0, 0
	}
	names := slices.AppendSeq([]string{j.CID()}, maps.Values(j.builds))
	j.table.Loop.Lock()
	names = slices.AppendSeq(names, maps.Keys(j.archives))
	j.table.Loop.Unlock()
	for _, name := range names {
		if c, err := cid.Decode(name); err == nil && j.table.Mesh != nil {
			part, whole := j.table.Mesh.Swarm.Uploaded(c)
			sent += part
			size += whole
		}
	}
	return sent, size
}

// showUpload tells the job's drivers how far the upload of its code has come, for as long as that goes on.
func (j *Job) showUpload() {
	if j.showsUpload.Swap(true) {
		return
	}
	t := j.table
	t.Loop.Go(func() {
		defer j.showsUpload.Store(false)
		for beat.Sleep(t.Loop.Context(), showUploadEvery) {
			sent, size := j.Uploaded()
			if sent == size || t.Find(j.ID) != j {
				return
			}
			text := fmt.Sprintf("uploading the job's code: %d of %d MiB", sent>>20, size>>20)
			t.Loop.Turn(func() { j.Print(&ipc.Log{Peer: t.Self.ID, Warning: true, Lines: []string{text}}) })
		}
	})
}
