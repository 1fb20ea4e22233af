package output

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/eviction"
)

const (
	maxBytes = 1 << 30
	// leastCounted is what even the smallest file counts toward maxBytes. That bounds the number of files.
	leastCounted = 128 << 10
	// maxWriting bounds the files that are open. One that was closed for this is opened again for its next line.
	maxWriting = 256
	// An empty file with a job's ID and cutSuffix says that some of its output was removed. Beyond maxCut, those of
	// ended jobs go first.
	cutSuffix = ".cut"
	maxCut    = 10_000
)

func (f *logFile) counted() int64 { return max(f.size, leastCounted) }

// Spare names the function that says whether a job still runs. The output of such a job is removed last.
func (l *Files) Spare(runs func(model.JobID) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.runs = runs
}

// Shrink lowers the limit, and removes the files that are beyond it.
func (l *Files) Shrink(limit int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.limit = limit
	l.makeRoom(nil)
}

// makeRoom removes files, except latest, until all are within the limit. The mutex is held.
func (l *Files) makeRoom(latest *logFile) {
	others := func(yield func(model.JobID, int64) bool) {
		for _, f := range l.order {
			if f != latest && !yield(f.job, f.counted()) {
				return
			}
		}
	}
	for l.bytes.Load() > l.limit && len(l.order) > 1 {
		job := eviction.Choose(others, l.limit, l.runs)
		ofJob := slices.DeleteFunc(slices.Clone(l.order), func(f *logFile) bool { return f.job != job || f == latest })
		l.remove(slices.MinFunc(ofJob, func(a, b *logFile) int {
			return cmp.Or(cmp.Compare(l.worth(a), l.worth(b)), a.written.Compare(b.written))
		}))
	}
}

// worth ranks the files of one job. A script and an actor outlive the many workers of their tasks.
func (l *Files) worth(f *logFile) int {
	switch {
	case l.files[f.worker] != f:
		return 0
	case f.script:
		return 2
	case !f.actor.IsZero():
		return 1
	}
	return 0
}

// remove deletes a file, and notes that for its job's readers. The mutex is held.
func (l *Files) remove(f *logFile) {
	l.order = slices.DeleteFunc(l.order, func(other *logFile) bool { return other == f })
	if l.files[f.worker] == f {
		delete(l.files, f.worker)
	}
	l.firstPart = max(l.firstPart, f.part+1)
	l.bursts -= len(f.bursts)
	l.bytes.Add(-f.counted())
	l.removed.Add(1)
	f.close()
	_ = removeLog(f.path) // or it counts again at the next start
	if !slices.Contains(l.cut, f.job) {
		l.cut = append(l.cut, f.job)
		_ = os.WriteFile(l.cutFile(f.job), nil, 0o600) // or only this run knows
	}
	for len(l.cut) > maxCut {
		i := max(0, slices.IndexFunc(l.cut, func(job model.JobID) bool { return !l.runs(job) }))
		_ = os.Remove(l.cutFile(l.cut[i]))
		l.cut = slices.Delete(l.cut, i, i+1)
	}
}

func (l *Files) cutFile(job model.JobID) string { return filepath.Join(l.dir, job.String()+cutSuffix) }

// enterCut takes a file of an earlier run, if cutFile has named it.
func (l *Files) enterCut(name string) {
	id, isCut := strings.CutSuffix(name, cutSuffix)
	if job, err := model.ParseJobID(id); isCut && err == nil {
		l.cut = append(l.cut, job)
	}
}

// noteOpened closes the file that was opened longest ago, if f is one too many. The mutex is held.
func (l *Files) noteOpened(f *logFile) {
	l.writing = append(l.writing, f)
	if len(l.writing) > maxWriting {
		l.writing[0].close()
		l.writing = l.writing[1:]
	}
}

// forgetBursts makes room for new bursts. The oldest files are then read in one piece. The mutex is held.
func (l *Files) forgetBursts() {
	for _, f := range l.order {
		if l.bursts <= maxBursts*3/4 {
			return
		}
		if len(f.bursts) > 1 {
			l.bursts -= len(f.bursts) - 1
			f.bursts = []burst{{at: f.bursts[0].at}}
		}
	}
}

// Scrape gives the metrics. It does not wait for the disk.
func (l *Files) Scrape(s scrape.Sink) {
	s.Gauge("output_bytes", "Size of the stored output of tasks. Each file counts as 128 KiB at least.",
		float64(l.bytes.Load()))
	s.Counter("output_files_dropped_total", "Files of output that were removed to stay within 1 GiB.",
		float64(l.removed.Load()))
}
