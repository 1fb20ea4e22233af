package jobs

import (
	"context"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
)

// Only a job's program knows whether it will name an archive again, so one stays until the program releases it. Serve
// does that for the files of replaced and deleted deployments. Each peer then frees the archive once no task, actor
// or worker there names it, and a follower only after the owner has.

// Unpacker has the workers of jobs, and the files that were unpacked for them. The loop is held for its methods.
type Unpacker interface {
	// ArchivesInUse names the archives of a job's workers.
	ArchivesInUse(*Job) []string
	// DropUnpacked removes the files that came from an archive.
	DropUnpacked(j *Job, archive string)
}

// ReleaseArchive tells all peers that the job will define no more classes with an archive, unless it adopts that again.
func (j *Job) ReleaseArchive(name string) {
	j.table.Loop.Lock()
	defer j.table.Loop.Unlock()
	j.markReleased(name)
	j.tellAll(&wire.ProgramAsk{Job: j.ID, Release: name}) // A peer that does not hear this keeps it until it restarts.
}

// tellAll sends news of an archive in the background. The loop is held.
func (j *Job) tellAll(news *wire.ProgramAsk) {
	t := j.table
	if t.Mesh == nil || t.Loop.Stopped() {
		return
	}
	t.Loop.Go(func() {
		question := wire.Encoded(news)
		ignore := func(string, []byte) error { return nil }
		t.Mesh.AskEach(t.Loop.Context(), t.Mesh.Linked(), wire.OpProgram, question, mesh.AskWait, ignore)
	})
}

// markReleased is ReleaseArchive for this peer. The loop is held.
func (j *Job) markReleased(name string) {
	if a := j.archives[name]; a != nil && name != j.WorkingDir && !slices.Contains(j.included, name) {
		a.isReleased = true
	}
}

// markAdopted undoes markReleased. The owner fetches the archive again, because the class that names it may not be new.
// The loop is held.
func (j *Job) markAdopted(name string) {
	if j.Owner() == "" {
		j.needArchives(name)
	}
	if a := j.archives[name]; a != nil {
		a.isReleased = false
	}
}

// freeReleased removes the released archives that nothing here needs any more.
func (j *Job) freeReleased(ctx context.Context) {
	t := j.table
	unused := j.forgetUnused()
	if len(unused) == 0 || ctx.Err() != nil {
		return
	}
	t.removing.Lock()
	defer t.removing.Unlock()
	needed := t.NeededCode()
	for _, name := range unused {
		if !slices.Contains(needed, name) {
			_ = os.Remove(t.Programs.File(name)) // or it goes as any unused program does
		}
	}
}

// lostAfter is how long a peer asks in vain for an archive that nothing uses. A class outlives its last task, so a new
// owner may hear of archives that are gone.
const lostAfter = 10 * time.Minute

func (a *archive) isLost() bool {
	return !a.isHere && a.lastErr.Load() != nil && time.Since(a.began) > lostAfter
}

// archivesOfWork names those of the job's unfinished tasks and living actors. The loop is held.
func (j *Job) archivesOfWork() (names []string) {
	core := j.table.Loop.Core()
	for _, count := range core.Census(time.Now()) {
		if use := j.classes[count.Class]; use != nil {
			names = append(names, use.archives...)
		}
	}
	for _, actor := range core.Actors() {
		if actor.ID.Job() == j.ID && actor.State != msg.ActorDead && actor.Options != nil {
			class := ipc.Class{Options: *actor.Options}
			names = append(names, class.Archives()...)
		}
	}
	return names
}

func (j *Job) forgetUnused() []string {
	t := j.table
	t.Loop.Lock()
	defer t.Loop.Unlock()
	unused := maps.Clone(j.archives)
	maps.DeleteFunc(unused, func(_ string, a *archive) bool { return a.wasSent || !a.isReleased && !a.isLost() })
	if len(unused) == 0 || j.Ended() || t.Loop.Stopped() {
		return nil
	}
	used := append(t.Unpacker.ArchivesInUse(j), j.archivesOfWork()...)
	if j.Owner() != "" {
		used = append(used, j.ownersArchives...)
	}
	for _, name := range used {
		delete(unused, name)
	}
	for name, a := range unused {
		a.cancel()
		delete(j.archives, name)
		t.archives.Dec()
		t.Unpacker.DropUnpacked(j, name)
	}
	return slices.Collect(maps.Keys(unused))
}
