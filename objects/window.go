package objects

import (
	"sync"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/shmem"
)

// window is this process's own mapping of a job's arena, made when it is first needed. It is kept, because transfers
// write in blocks that are too small for a mapping each, and no task runs in this process. It costs address space
// and, where it was touched, page tables; what is punched out of the arena goes from it too.
type window struct {
	once    sync.Once
	mapping shmem.Mapping // zero if mapping failed
}

// copy writes p at an offset of the arena, or reports false like shmem.Mapping.Copy. The job must be held.
func (w *window) copy(j *job, at uint64, p []byte) bool {
	w.once.Do(func() {
		w.mapping, _ = shmem.Map(j.arena, 0, j.ranges.size, unix.PROT_READ|unix.PROT_WRITE,
			unix.MAP_SHARED|unix.MAP_NORESERVE)
	})
	return w.mapping.Copy(at, p)
}

// close unmaps the arena. Nobody may hold the job any more.
func (w *window) close() error {
	w.once.Do(func() {})
	mapping := w.mapping
	w.mapping = shmem.Mapping{}
	return mapping.Close()
}
