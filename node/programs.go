package node

import (
	"cmp"
	"context"
	"os"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/objects"
)

// keepAfter is how long the copy of a program waits if nobody needs it. Hashing a binary costs more CPU
// than starting a worker, and the job's first result should not wait behind that.
const keepAfter = 200 * time.Millisecond

// keepProgram copies a program into the data directory in the background, under its CID. Replays
// and other peers need it there.
func (j *job) keepProgram() {
	n := j.n
	if n.cfg.Simulation != nil {
		close(j.kept)
		return
	}
	held := j.program.Hold()
	wait, now := n.keepWait()
	if j.keepNow = now; j.Detached || len(j.binaries) > 0 { // other builds are known only by their paths
		now()
	}
	n.mu.Lock()
	n.keeping[j.id] = j
	n.mu.Unlock()
	n.wg.Go(func() {
		defer j.keepingEnded()
		<-wait.Done()
		ctx := n.ctx
		if !n.dir.private { // the job can be replayed after a restart, so a stop waits for the copy
			ctx = context.WithoutCancel(ctx)
		}
		id, err := n.programs.Keep(ctx, held)
		switch {
		case err == nil:
			if j.Detached {
				n.jobLogs.noteProgram(j.id, id)
			}
			j.cid.Store(&id)
			n.programs.Used(id)
		case ctx.Err() == nil:
			n.log.Warn("keep the program for replay", "err", err)
			j.lendProgram(held)
		}
		_ = held.Close()
		j.keepBuilds()
	})
}

// lendProgram lets other peers fetch a program from the driver's own file while its job runs. So a job
// whose owner has a full disk still runs on them.
func (j *job) lendProgram(p *launch.Program) {
	n := j.n
	m, err := objects.ManifestOf(p, p.Size())
	if err != nil {
		n.log.Warn("read the program", "job", j.id, "err", err)
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mesh != nil && !j.ended {
		j.takeBackProgram = n.mesh.Swarm.LendProgram(m, p.Path())
		j.lentSize = m.Size
		j.cid.Store(new(m.CID().String()))
	}
}

// keepWait ends when a program should be copied although nobody has asked for it. A private peer
// that works alone has neither other peers nor a later run to prepare for.
func (n *Node) keepWait() (context.Context, context.CancelFunc) {
	if n.dir.private && n.cfg.alone() {
		return context.WithCancel(n.ctx)
	}
	return context.WithTimeout(n.ctx, keepAfter)
}

// wantProgram has the program copied now, if that has not begun.
func (j *job) wantProgram() {
	if j.keepNow != nil {
		j.keepNow()
	}
}

// keepingEnded wakes those who wait for the program. A short job has ended by now, so its record
// still lacks the CID.
func (j *job) keepingEnded() {
	j.n.mu.Lock()
	defer j.n.mu.Unlock()
	if id := j.cid.Load(); id != nil && j.ended {
		j.n.book.SetProgram(j.id, *id)
	}
	delete(j.n.keeping, j.id)
	close(j.kept)
}

// keepBuilds keeps the builds that peers of other platforms run.
func (j *job) keepBuilds() {
	n := j.n
	for platform, path := range j.binaries {
		prog, err := launch.OpenFile(path)
		if err != nil {
			n.log.Warn("open a build of the program", "platform", platform, "err", err)
			continue
		}
		id, err := n.programs.Keep(n.ctx, prog)
		if err != nil && n.ctx.Err() == nil {
			n.log.Warn("keep a build of the program", "platform", platform, "err", err)
		}
		j.builds[platform] = id
		_ = prog.Close()
	}
}

// programName waits for the CID of a running job's program. It returns "" if there is none.
func (j *job) programName(ctx context.Context) string {
	j.wantProgram()
	select {
	case <-j.kept:
	case <-ctx.Done():
	}
	if id := j.cid.Load(); id != nil {
		return *id
	}
	return ""
}

// programOf finds the kept program of a job, running or ended. It waits for a copy that is
// still being made.
func (c commands) programOf(ctx context.Context, id raygo.JobID) (path, cid string) {
	n := c.n
	n.mu.Lock()
	j := cmp.Or(n.jobs[id], n.keeping[id])
	n.mu.Unlock()
	if j != nil {
		cid = j.programName(ctx)
	}
	if r := n.book.Job(id); r != nil {
		cid = r.CID
	}
	if cid == "" {
		return "", ""
	}
	path = n.programs.File(cid)
	if _, err := os.Stat(path); err != nil {
		return "", ""
	}
	return path, cid
}
