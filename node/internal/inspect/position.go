package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
)

// An order says where an attempt stands in a list, the same way at every peer. The default is by submission, which
// never changes, so that pages have each task once however the job goes on.
type order struct {
	byDuration bool
	// now is the time up to which a running attempt is measured, in Unix nanoseconds.
	now int64
}

// orderOf returns the order that a question asks for.
func orderOf(q *ipc.Query) (order, error) {
	if q.Sort != "" && q.Sort != ipc.SortByDuration {
		return order{}, model.Fail(model.CodeRefused, "sort %q: tasks can only be sorted by %s", q.Sort,
			ipc.SortByDuration)
	}
	return order{byDuration: q.Sort != "", now: cmp.Or(q.To, time.Now()).UnixNano()}, nil
}

// position is an attempt's place in a list. The greatest comes first.
type position struct {
	at      int64 // the time of submission in Unix nanoseconds, or the duration
	task    model.TaskID
	attempt uint32
}

func (o order) of(r *history.Attempt) position {
	p := position{at: r.Created, task: r.Task, attempt: r.Number}
	if o.byDuration {
		p.at = r.Took(o.now)
	}
	return p
}

func (o order) ofRow(r *ipc.TaskRow) position {
	task, _ := model.ParseTaskID(r.TaskID) // a malformed ID counts as zero
	return o.of(&history.Attempt{
		Task: task, Number: uint32(r.Attempt), Created: history.Nanos(r.Created), Started: history.Nanos(r.Started),
		Ended: history.Nanos(r.Ended),
	})
}

// span covers the positions of a block's attempts.
func (o order) span(d *history.Digest) history.Interval {
	if o.byDuration {
		return d.Took
	}
	return d.Created
}

// sorted sorts the rows of several peers.
func (o order) sorted(rows []ipc.TaskRow) []ipc.TaskRow {
	type placed struct {
		at  position
		row *ipc.TaskRow
	}
	all := make([]placed, len(rows))
	for i := range rows {
		all[i] = placed{o.ofRow(&rows[i]), &rows[i]}
	}
	slices.SortFunc(all, func(a, b placed) int { return a.at.compare(b.at) })
	sorted := make([]ipc.TaskRow, len(rows))
	for i := range all {
		sorted[i] = *all[i].row
	}
	return sorted
}

func (p position) compare(q position) int {
	if p.at != q.at {
		return cmp.Compare(q.at, p.at)
	}
	return cmp.Or(bytes.Compare(q.task[:], p.task[:]), cmp.Compare(q.attempt, p.attempt))
}

// page encodes a position for the Next field of a list.
func (p position) page() string { return fmt.Sprintf("%d-%s-%d", p.at, p.task, p.attempt) }

// parsePage reads the page that a question asks for; nil is the first one.
func parsePage(s string) (*position, error) {
	if s == "" {
		return nil, nil
	}
	parts := append(strings.Split(s, "-"), "", "")
	at, err1 := strconv.ParseInt(parts[0], 10, 64)
	task, err2 := model.ParseTaskID(parts[1])
	attempt, err3 := strconv.ParseUint(parts[2], 10, 32)
	p := &position{at: at, task: task, attempt: uint32(attempt)}
	if errors.Join(err1, err2, err3) != nil || p.page() != s {
		return nil, model.Fail(model.CodeRefused, "page %q: not valid; use the one at the end of the previous list", s)
	}
	return p, nil
}

// pick keeps the first attempts after a position, as many as a page has.
type pick struct {
	order order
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
	at := p.order.of(r)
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
