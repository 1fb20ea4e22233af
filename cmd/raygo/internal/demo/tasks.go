package demo

import (
	"context"
	"fmt"
	"iter"
	"os"

	raygo "github.com/raygo/raygo/sdk"
)

// The functions that run in workers. The worker is this same binary.
var (
	readTask  = raygo.Func1(read, raygo.Strategy(raygo.Spread()))
	indexTask = raygo.Func3(index)
	mergeTask = raygo.Func1(merge)
	countTask = raygo.Func2(count)
	topTask   = raygo.Gen2(top)
)

// Layout describes the concatenated text of a batch of files.
type Layout struct {
	Ends []int  // where each file ends
	Peer string // where the text was stored
}

// read concatenates files.
func read(ctx context.Context, paths []string) (files raygo.Tuple2[[]byte, Layout], _ error) {
	text, layout := make([]byte, 0, batchSize), Layout{Peer: raygo.Info(ctx).Peer}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			return files, fmt.Errorf("read the source: %w", err)
		}
		text = append(text, content...)
		layout.Ends = append(layout.Ends, len(text))
	}
	files.A, files.B = text, layout
	return files, nil
}

// Placement has the peer that ran a task, and the peer that had its data.
type Placement struct{ Task, Data string }

// index counts the identifiers of a batch of files.
func index(ctx context.Context, text []byte, layout Layout, golang bool) (raygo.Tuple2[Index, Placement], error) {
	ix := indexText(text, layout.Ends, golang)
	ix.Where[worker(ctx)]++
	return raygo.Tuple2[Index, Placement]{A: ix, B: Placement{raygo.Info(ctx).Peer, layout.Peer}}, nil
}

// merge adds partial indexes up.
func merge(ctx context.Context, parts []Index) (Index, error) {
	all := make([]*Index, len(parts))
	for i := range parts {
		all[i] = &parts[i]
	}
	ix, err := mergeAll(all)
	if err != nil {
		return Index{}, err
	}
	out := *ix
	out.Where = map[string]int{worker(ctx): 1}
	for k, n := range ix.Where {
		out.Where[k] += n
	}
	out.Totals.Moved += int64(len(out.Words) + len(out.Counts))
	return out, nil
}

// Matches is how often a word occurs in a batch, and which peer has counted.
type Matches struct {
	Count int64
	Peer  string
}

// count counts a word in a batch, as grep does.
func count(ctx context.Context, text []byte, word string) (Matches, error) {
	return Matches{countWord(text, []byte(word)), raygo.Info(ctx).Peer}, nil
}

// Report has the figures about an index as a whole. Distinct is its number of different words, and the other fields are
// those of Index.
type Report struct {
	Distinct int64
	Totals   Totals
	Where    map[string]int
}

// Item is a value that the generator task yields. The first has only a Report, and each later one only an Entry.
type Item struct {
	Report *Report
	Entry  Entry
}

// top yields what is known of the index as a whole, then its n most frequent
// identifiers, one by one.
func top(_ context.Context, ix Index, n int) iter.Seq2[Item, error] {
	return func(yield func(Item, error) bool) {
		best, distinct, err := mostFrequent(&ix, n)
		if err != nil {
			yield(Item{}, err)
			return
		}
		if !yield(Item{Report: &Report{Distinct: distinct, Totals: ix.Totals, Where: ix.Where}}, nil) {
			return
		}
		for _, e := range best {
			if !yield(Item{Entry: e}, nil) {
				return
			}
		}
	}
}

// worker names the process that a task runs in.
func worker(ctx context.Context) string {
	info := raygo.Info(ctx)
	return fmt.Sprintf("worker pid %d of peer %s", info.PID, info.Peer)
}
