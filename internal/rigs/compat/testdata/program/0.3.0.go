package main

import (
	"context"
	"fmt"
	"slices"

	raygo "github.com/raygo/raygo/sdk"
)

func init() { commands["count"] = count }

var (
	NewLedger = raygo.Actor0(newLedger, raygo.Checkpoint(0), raygo.NumCPUs(0))
	AddPage   = raygo.Method1((*ledger).addPage)
)

type ledger struct{ pages []byte }

func newLedger(context.Context) (*ledger, error) { return &ledger{}, nil }

func (l *ledger) addPage(_ context.Context, size int) (int, error) {
	l.pages = append(l.pages, make([]byte, size)...)
	return len(l.pages) / size, nil
}

func (l *ledger) MarshalBinary() ([]byte, error) { return slices.Clone(l.pages), nil }

func (l *ledger) UnmarshalBinary(data []byte) error {
	l.pages = slices.Clone(data)
	return nil
}

// count adds a page to each of three detached actors, and prints how many pages they have. The pages differ in size,
// so that one checkpoint is part of the log and another is a stored object.
func count(ctx context.Context) error {
	var counts []raygo.Ref[int]
	for _, size := range []int{8, 10 << 10, 1 << 20} {
		name := raygo.Named(fmt.Sprint("pages of ", size))
		actor := NewLedger.Options(name, raygo.KeepAlive(), raygo.GetIfExists()).Remote(ctx)
		counts = append(counts, AddPage.Remote(ctx, actor, size))
	}
	pages, err := raygo.GetAll(ctx, counts)
	fmt.Println(pages)
	return err
}
