package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/history"
	"github.com/raygo/raygo/sdk/ipc"
)

// position orders attempts in a list, the same way at every peer. Started attempts come first,
// latest start on top, and keep their place when they end. Waiting ones follow, oldest first.
type position struct {
	// waits says that the attempt has neither started nor ended.
	waits   bool
	at      int64 // of its start or, if it waits, its submission, in Unix nanoseconds
	task    raygo.TaskID
	attempt uint32
}

func positionOf(r *history.Attempt) position {
	p := position{at: cmp.Or(r.Started, r.Ended), task: r.Task, attempt: r.Number} // some fail before they begin
	if p.at == 0 {
		p.waits, p.at = true, r.Created
	}
	return p
}

func positionOfRow(r *ipc.TaskRow) position {
	task, _ := raygo.ParseTaskID(r.TaskID) // a malformed ID counts as zero
	k := history.Attempt{
		Task: task, Number: uint32(r.Attempt), Created: history.Nanos(r.Created), Started: history.Nanos(r.Started),
		Ended: history.Nanos(r.Ended),
	}
	return positionOf(&k)
}

// inOrder sorts the rows of several peers.
func inOrder(rows []ipc.TaskRow) []ipc.TaskRow {
	type placed struct {
		at  position
		row *ipc.TaskRow
	}
	all := make([]placed, len(rows))
	for i := range rows {
		all[i] = placed{positionOfRow(&rows[i]), &rows[i]}
	}
	slices.SortFunc(all, func(a, b placed) int { return a.at.compare(b.at) })
	sorted := make([]ipc.TaskRow, len(rows))
	for i := range all {
		sorted[i] = *all[i].row
	}
	return sorted
}

func (p position) compare(q position) int {
	if p.waits != q.waits {
		if q.waits {
			return -1
		}
		return 1
	}
	if p.at != q.at {
		if (p.at > q.at) != p.waits {
			return -1
		}
		return 1
	}
	return cmp.Or(bytes.Compare(p.task[:], q.task[:]), cmp.Compare(q.attempt, p.attempt))
}

// page encodes a position for the Next field of a list.
func (p position) page() string {
	mark := ""
	if p.waits {
		mark = "w"
	}
	return fmt.Sprintf("%s%d-%s-%d", mark, p.at, p.task, p.attempt)
}

// parsePage reads the page that a question asks for; nil is the first one.
func parsePage(s string) (*position, error) {
	if s == "" {
		return nil, nil
	}
	text, waits := strings.CutPrefix(s, "w")
	parts := append(strings.Split(text, "-"), "", "")
	at, err1 := strconv.ParseInt(parts[0], 10, 64)
	task, err2 := raygo.ParseTaskID(parts[1])
	attempt, err3 := strconv.ParseUint(parts[2], 10, 32)
	p := &position{waits: waits, at: at, task: task, attempt: uint32(attempt)}
	if errors.Join(err1, err2, err3) != nil || p.page() != s {
		return nil, raygo.Fail(raygo.CodeRefused, "page %q: not valid; use the one at the end of the previous list", s)
	}
	return p, nil
}

// pick keeps the first attempts after a position, as many as a page has.
type pick struct {
	// after is the last position of the previous page, or nil for the first page.
	after *position
	// most is the size of the page. kept may be longer and unsorted until cut is called.
	most int
	kept []picked
	last *position // the page's last position, once it is full
	// more says that some attempt lies past the page's end.
	more bool
}

type picked struct {
	at     position
	record history.Attempt
}

// add offers an attempt for the page. It reports whether the attempt lies past the page's end.
func (p *pick) add(r *history.Attempt) (full bool) {
	at := positionOf(r)
	if p.after != nil && at.compare(*p.after) <= 0 {
		return false
	}
	if p.last != nil && at.compare(*p.last) >= 0 {
		p.more = true
		return true
	}
	p.kept = append(p.kept, picked{at, *r})
	if len(p.kept) >= 2*p.most+64 {
		p.cut()
	}
	return false
}

// cut sorts the attempts and keeps one page of them.
func (p *pick) cut() {
	slices.SortFunc(p.kept, func(a, b picked) int { return a.at.compare(b.at) })
	if len(p.kept) > p.most {
		p.kept, p.more = p.kept[:p.most], true
	}
	if len(p.kept) == p.most {
		last := p.kept[p.most-1].at
		p.last = &last
	}
}
