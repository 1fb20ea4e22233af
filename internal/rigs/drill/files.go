package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	raygo "github.com/raygo/raygo/sdk"
)

const (
	invariantFiles = "a file that a task wrote can be fetched"
	// noteWrote says that a task has written the file of its round at the note's peer.
	noteWrote = "wrote"
)

var writeFile = raygo.Func2(writeFileFn, light, spread)

// dialers has the Dial of each peer, by its dialerKey. A simulated worker has no variables, so it asks its peer for
// the job's registry.
var dialers sync.Map

type dialerKey struct {
	journal Journal
	peer    string
}

// shareDialers lets the program's tasks reach the peers that run now.
func (r *run) shareDialers() {
	for _, name := range r.running() {
		key := dialerKey{r.program.Journal, r.ID(name)}
		dialers.Store(key, r.Dialer(name))
		r.t.Cleanup(func() { dialers.Delete(key) })
	}
}

func useFiles(ctx context.Context, p Program) (call, error) {
	return func(round int) answer { return get(ctx, writeFile.Remote(ctx, p, round)) }, nil
}

// fileOf is the name of a round's file at a peer, and also its content.
func fileOf(round int, peer string) string { return fmt.Sprintf("%d-%s", round, peer) }

// writeFileFn writes a file into its job's folder. It waits while the disk is full.
func writeFileFn(ctx context.Context, p Program, round int) (int, error) {
	for p.writeInFolder(ctx, fileOf(round, raygo.Info(ctx).Peer)) != nil {
		if err := sleep(ctx, p.Pace); err != nil {
			return 0, err
		}
	}
	p.Journal.write(ctx, note{About: noteWrote, Round: round}, nil)
	return round, nil
}

func (p Program) writeInFolder(ctx context.Context, name string) error {
	dir, err := p.jobDir(ctx)
	if err != nil {
		return err
	}
	work := filepath.Join(dir, jobdir.Work)
	return errors.Join(os.MkdirAll(work, 0o700), os.WriteFile(filepath.Join(work, name), []byte(name), 0o600))
}

func (p Program) jobDir(ctx context.Context) (string, error) {
	if dir := os.Getenv(ipc.JobDirVariable); dir != "" {
		return dir, nil
	}
	dial, ok := dialers.Load(dialerKey{p.Journal, raygo.Info(ctx).Peer})
	if !ok {
		return "", errors.New("the peer has only just started")
	}
	c, err := dial.(Dial)(ctx)
	if err != nil {
		return "", err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if _, _, err := c.Handshake(ctx, &ipc.Hello{Role: ipc.RoleCommand}); err != nil {
		return "", err
	}
	var a ipc.FolderAnswer
	open := &ipc.FolderAsk{Op: ipc.FolderOpen, Job: raygo.Info(ctx).JobID}
	err = AskOn(c, &ipc.Query{Op: ipc.QueryFolders, Folders: open}, &a)
	return a.Text, err
}

// checkFiles sees that no fault has cost a file, once all peers are back.
func (r *run) checkFiles() {
	if r.noted(noteWrote) {
		r.Meet()
		r.fetchFiles(r.servers[0])
	}
}

// fetchFiles reads each file that was written so far, as raygo fetch does at a machine.
func (r *run) fetchFiles(at string) {
	written := r.program.Journal.read(noteWrote)
	if len(written) == 0 {
		return
	}
	ctx := r.t.Context()
	ask := func(_ context.Context, q *ipc.FolderAsk) (*ipc.FolderAnswer, error) {
		a := &ipc.FolderAnswer{}
		return a, r.Ask(at, ipc.Query{Op: ipc.QueryFolders, Folders: q}, a)
	}
	found, err := ask(ctx, &ipc.FolderAsk{Op: ipc.FolderFind, Job: r.job})
	r.must("find the job's folders", err)
	var folders []jobdir.Reachable
	for _, f := range found.Folders {
		folders = append(folders, jobdir.Reachable{JobFolder: f, Source: jobdir.Through(ask, &f)})
	}
	view := jobdir.Look(ctx, folders)
	for _, n := range written {
		name := fileOf(n.Round, n.Peer)
		isRight := func(f jobdir.File) bool {
			content, _ := f.In.Source.ReadAll(ctx, f.Path, int64(len(name))) // it then differs
			return string(content) == name
		}
		if !slices.ContainsFunc(view.Files[name], isRight) {
			r.t.Errorf("%s: %s lacks that of round %d, which %s wrote at %s; gaps: %q, silent: %q",
				invariantFiles, at, n.Round, r.nameOf(n.Peer), r.clock(n.Time), view.Gaps, found.Silent)
			return
		}
	}
}
