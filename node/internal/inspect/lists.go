package inspect

import (
	"context"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// An answer takes memory until it is read, and a list of all tasks takes 50 MB. So long answers are
// limited for each asker and in total.
const (
	maxLists = 8
	listWait = 10 * time.Second
)

// lists is a semaphore of the long answers under way.
type lists chan struct{}

// isList reports whether an answer may be long.
func isList(op string) bool {
	switch op {
	case ipc.QueryTasks, ipc.QueryObjects, ipc.QuerySummary, ipc.QueryMemory, ipc.QueryTimeline:
		return true
	}
	return false
}

// enter waits for a place in the asker's own semaphore, and then in l. leave gives both back.
func (l lists) enter(ctx context.Context, own chan struct{}) *model.Failure {
	ctx, cancel := context.WithTimeout(ctx, listWait)
	defer cancel()
	select {
	case own <- struct{}{}:
	case <-ctx.Done():
		return model.Fail(model.CodeQueueFull, "the previous list is still unread after %s", listWait)
	}
	select {
	case l <- struct{}{}:
		return nil
	case <-ctx.Done():
		<-own
		return model.Fail(model.CodeQueueFull,
			"%d lists are in progress, which is the limit, and none was read within %s",
			maxLists, listWait)
	}
}

func (l lists) leave(own chan struct{}) { <-l; <-own }
