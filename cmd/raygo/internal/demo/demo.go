// Package demo is the job that raygo demo runs: a map-reduce that indexes the identifiers of a
// source tree.
//
// Files are read in batches and stored as objects. One task counts each batch, more tasks merge the
// counts in a tree, and a generator streams the most frequent identifiers. No task is pinned to a
// peer, so the report shows how well the scheduler keeps tasks beside their data.
package demo

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/platform"
	raygo "github.com/raygo/raygo/sdk"
)

// Options say what the demo works on.
type Options struct {
	Folder string // "" for Go's own source
	Top    int    // how many of the most frequent identifiers to report; at least 1
}

// Result is what the demo found.
type Result struct {
	Folder   string         `json:"folder"`
	Golang   bool           `json:"go"` // the files were scanned as Go source, not as plain text
	Totals   Totals         `json:"totals"`
	Distinct int64          `json:"identifiers"` // the number of different identifiers
	Top      []Entry        `json:"top"`         // the most frequent identifiers, in descending order
	Word     Entry          `json:"check"`       // how often the top word is anywhere in the text
	Where    map[string]int `json:"where"`       // how many index and merge tasks each worker has run
	Tasks    int            `json:"tasks"`
	Objects  int            `json:"objects_put"` // the batches of files that were stored as objects
	Put      int64          `json:"bytes_put"`   // the bytes in those objects
	Seconds  float64        `json:"seconds"`
	Locality Locality       `json:"locality"`
	// Job, Peer and Peers are filled in by the caller of Run. Peer is the one that the driver is attached to.
	Job   string  `json:"job_id"`
	Peer  string  `json:"peer_id"` // the driver's
	Peers []Share `json:"peers"`
	// ProgramSize is the size of the executable, or 0 if that cannot be read. A peer fetches it once.
	ProgramSize int64 `json:"program_bytes"`
}

// Locality says where the tasks ran that have a batch of files as their argument.
type Locality struct {
	Tasks  int   `json:"tasks"`
	Beside int   `json:"beside_their_data"` // those whose peer had the batch already
	Moved  int64 `json:"bytes_moved"`       // the size of the batches that the others fetched
}

// note counts a task that has read b at peer.
func (l *Locality) note(b *batch, peer string) {
	l.Tasks++
	if slices.Contains(b.holders, peer) {
		l.Beside++
		return
	}
	b.holders = append(b.holders, peer)
	l.Moved += b.size
}

// Share is one peer's part in the work.
type Share struct {
	Peer    string    `json:"peer_id"`
	Driver  bool      `json:"driver"` // the driver is attached to it
	Bridge  bool      `json:"bridge"` // it only connects the command to a cluster, and runs no tasks
	Tasks   int       `json:"tasks"`
	PIDs    []int     `json:"worker_pids"`
	Fetched []Fetched `json:"fetched"`
}

// Fetched is what a peer got from another, over the network.
type Fetched struct {
	From  string `json:"from"`
	Bytes int64  `json:"bytes"`
}

// SortPeers puts the peers in order, the driver's first.
func (r *Result) SortPeers() {
	slices.SortFunc(r.Peers, func(a, b Share) int {
		if a.Driver != b.Driver {
			if a.Driver {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.Peer, b.Peer)
	})
	for i := range r.Peers {
		slices.SortFunc(r.Peers[i].Fetched, func(a, b Fetched) int { return cmp.Compare(b.Bytes, a.Bytes) })
	}
}

// Prepare finds the files to work on, before anything is started.
func Prepare(ctx context.Context, o Options) (*Job, error) {
	src, err := findSource(ctx, o.Folder)
	if err != nil {
		return nil, err
	}
	return &Job{o: o, src: src}, nil
}

// Job is the work, ready to be done.
type Job struct {
	// PeersSeeFiles says that all peers are on this machine, so that tasks can read the files.
	// Otherwise the driver uploads them.
	PeersSeeFiles bool
	// Quiet turns the progress bars off.
	Quiet bool

	o   Options
	src *source
}

// String says what is about to be done.
func (j *Job) String() string {
	kind := "Go"
	if !j.src.golang {
		kind = "text"
	}
	return fmt.Sprintf("%d %s files, %.1f MB, under %s", len(j.src.files), kind, float64(j.src.bytes)/1e6, j.src.dir)
}

// Run does the work in the session that ctx carries.
func (j *Job) Run(ctx context.Context) (*Result, error) {
	began := time.Now()
	batches := j.src.batches()
	res := &Result{Folder: j.src.dir, Golang: j.src.golang, Objects: len(batches), Put: j.src.bytes}
	for _, b := range batches {
		if err := j.load(ctx, b, res); err != nil {
			return nil, err
		}
	}
	indexes, err := j.index(ctx, batches, res)
	if err != nil {
		return nil, err
	}
	if err := j.stream(ctx, raygo.Reduce(ctx, mergeTask, indexes), res); err != nil {
		return nil, err
	}
	if err := j.check(ctx, batches, res); err != nil {
		return nil, err
	}
	res.Seconds = time.Since(began).Seconds()
	res.ProgramSize = executableSize()
	return res, nil
}

func executableSize() int64 {
	path, err := platform.Executable()
	if err != nil {
		return 0
	}
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}

func (j *Job) progress(label string) raygo.EachOption {
	if j.Quiet {
		return nil
	}
	return raygo.ShowProgress(label)
}

// load turns a batch of files into an object. Tasks that read files are spread, so that the data
// starts out on all peers, as it would on their disks.
func (j *Job) load(ctx context.Context, b *batch, res *Result) error {
	if j.PeersSeeFiles {
		b.text, b.layout = raygo.Unpack2(readTask.Remote(ctx, b.paths))
		res.Tasks++
		return nil
	}
	files, err := read(ctx, b.paths)
	if err != nil {
		return err
	}
	b.layout = raygo.Val(files.B)
	if b.text, err = raygo.Put(ctx, files.A); err != nil {
		return fmt.Errorf("put a batch of files: %w", err)
	}
	return nil
}

// index indexes each batch. The indexes stay in the cluster: the driver gets only their placements.
func (j *Job) index(ctx context.Context, batches []*batch, res *Result) (indexes []raygo.Ref[Index], _ error) {
	submit := func(ctx context.Context, b *batch) raygo.Ref[Placement] {
		ix, placement := raygo.Unpack2(indexTask.RemoteArgs(ctx, b.text, b.layout, raygo.Val(j.src.golang)))
		indexes = append(indexes, ix)
		return placement
	}
	for r, err := range raygo.Each(ctx, submit, batches, raygo.Unordered(), j.progress("index")) {
		if err != nil {
			return nil, fmt.Errorf("index the files: %w", err)
		}
		r.Input.holders = []string{r.Value.Data}
		res.Locality.note(r.Input, r.Value.Task)
	}
	return indexes, nil
}

// stream runs the generator task on the whole index, and puts the totals and the most frequent identifiers in res.
func (j *Job) stream(ctx context.Context, root raygo.Ref[Index], res *Result) error {
	items := topTask.RemoteArgs(ctx, root, raygo.Val(j.o.Top))
	defer items.Close()
	for item, err := range items.Values(ctx) {
		if err != nil {
			return fmt.Errorf("stream the result: %w", err)
		}
		if r := item.Report; r != nil {
			res.Totals, res.Where, res.Distinct = r.Totals, r.Where, r.Distinct
			continue
		}
		res.Top = append(res.Top, item.Entry)
	}
	res.Tasks++
	for _, n := range res.Where {
		res.Tasks += n
	}
	return nil
}

// check counts the most frequent word in all text, including comments, so that grep can confirm the
// number. The text is already in shared memory.
func (j *Job) check(ctx context.Context, batches []*batch, res *Result) error {
	if len(res.Top) == 0 {
		return nil
	}
	res.Word.Word = res.Top[0].Word
	submit := func(ctx context.Context, b *batch) raygo.Ref[Matches] {
		return countTask.RemoteArgs(ctx, b.text, raygo.Val(res.Word.Word))
	}
	for r, err := range raygo.Each(ctx, submit, batches, raygo.Unordered(), j.progress("count")) {
		if err != nil {
			return fmt.Errorf("count %s: %w", res.Word.Word, err)
		}
		res.Word.Count += r.Value.Count
		res.Locality.note(r.Input, r.Value.Peer)
		res.Tasks++
	}
	return nil
}
