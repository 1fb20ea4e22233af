package inspect

import (
	"context"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// An answer takes memory until who asked has read it, and a list of all tasks takes
// 50 MB. So each asker has few long ones under way, and all together have few.
const (
	maxLists = 8
	listWait = 10 * time.Second
)

// lists has one for each long answer under way; a channel of one does for who asks.
type lists chan struct{}

// isList reports whether an answer may be long.
func isList(op string) bool {
	switch op {
	case ipc.QueryTasks, ipc.QueryObjects, ipc.QuerySummary, ipc.QueryMemory, ipc.QueryTimeline:
		return true
	}
	return false
}

// enter waits for the turn of a long answer, which leave ends.
func (l lists) enter(ctx context.Context, own chan struct{}) *raygo.Failure {
	ctx, cancel := context.WithTimeout(ctx, listWait)
	defer cancel()
	select {
	case own <- struct{}{}:
	case <-ctx.Done():
		return raygo.Fail(raygo.CodeQueueFull, "the list that was asked for before is not read yet after %s", listWait)
	}
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		<-own
		return raygo.Fail(raygo.CodeQueueFull, "%d lists are under way, the limit, and none was read within %s",
			maxLists, listWait)
	}
}

func (l lists) leave(own chan struct{}) { <-l; <-own }
