package place

import (
	"cmp"
	"time"

	"github.com/raygo/raygo/sched/internal/rank"
)

// taskQueue holds nodes in the order of runsBefore. It also knows its most urgent and its oldest node.
// It is a treap whose links are fields of the nodes, so that an operation takes logarithmic time and
// allocates nothing. The zero value is an empty queue.
type taskQueue struct {
	root *node

	// len counts the nodes, and readers those that read stored inputs.
	len, readers int

	// work is the sum of run over the nodes, and fetch that of fetch.
	work  time.Duration
	fetch uint64
}

// treeLinks are a node's children, and the most urgent and the oldest node of its subtree.
type treeLinks struct {
	left, right    *node
	urgent, oldest *node
}

// runsBefore is the usual order of a pool's tasks: children before new parents, readers before sources,
// and then the order of the graph.
func runsBefore(a, b *node) bool {
	switch {
	case a.ticket.Depth != b.ticket.Depth:
		return a.ticket.Depth > b.ticket.Depth
	case a.reads != b.reads:
		return a.reads
	case a.order != b.order:
		return a.order < b.order
	}
	return bySubmission(a, b) < 0
}

// isMoreUrgent puts what a program waits for first, and then the longer path.
func isMoreUrgent(a, b *node) bool {
	switch {
	case a.ticket.Depth != b.ticket.Depth:
	case a.awaited != b.awaited:
		return a.awaited
	case !a.awaited && a.path != b.path:
		return a.path > b.path
	}
	return runsBefore(a, b)
}

// isOlder puts the task first that has been ready for longer.
func isOlder(a, b *node) bool {
	return cmp.Or(cmp.Compare(a.ticket.Since, b.ticket.Since), bySubmission(a, b)) < 0
}

// best returns the node that comes first by an order. Either may be nil.
func best(a, b *node, before func(a, b *node) bool) *node {
	if a == nil || b != nil && before(b, a) {
		return b
	}
	return a
}

func (q *taskQueue) insert(n *node) {
	n.queue = q
	q.root = insertBelow(q.root, n)
	q.count(n, 1)
}

func (q *taskQueue) remove(n *node) {
	q.root = removeBelow(q.root, n)
	n.queue, n.links = nil, treeLinks{}
	q.count(n, -1)
}

func (q *taskQueue) count(n *node, sign int) {
	q.len += sign
	q.work += time.Duration(sign) * n.run
	q.fetch += uint64(sign) * n.fetch
	if n.reads {
		q.readers += sign
	}
}

// first, last, mostUrgent and oldest return nil for an empty queue.
func (q *taskQueue) first() *node {
	n := q.root
	for n != nil && n.links.left != nil {
		n = n.links.left
	}
	return n
}

func (q *taskQueue) last() *node {
	n := q.root
	for n != nil && n.links.right != nil {
		n = n.links.right
	}
	return n
}

func (q *taskQueue) mostUrgent() *node {
	if q.root == nil {
		return nil
	}
	return q.root.links.urgent
}

func (q *taskQueue) oldest() *node {
	if q.root == nil {
		return nil
	}
	return q.root.links.oldest
}

// forward and backward yield the nodes. The queue must not change meanwhile.
func (q *taskQueue) forward(yield func(*node) bool)  { walk(q.root, false, yield) }
func (q *taskQueue) backward(yield func(*node) bool) { walk(q.root, true, yield) }

func walk(n *node, backward bool, yield func(*node) bool) bool {
	if n == nil {
		return true
	}
	earlier, later := n.links.left, n.links.right
	if backward {
		earlier, later = later, earlier
	}
	return walk(earlier, backward, yield) && yield(n) && walk(later, backward, yield)
}

// isAbove gives the treap its shape, by a hash so that it needs no random numbers.
func isAbove(a, b *node) bool {
	return rank.Mix(rank.Mix(0, a.serial), 0) > rank.Mix(rank.Mix(0, b.serial), 0)
}

// summarize brings a node's urgent and oldest up to date after its children have changed.
func (n *node) summarize() *node {
	l := &n.links
	l.urgent, l.oldest = n, n
	for _, child := range [...]*node{l.left, l.right} {
		if child != nil {
			l.urgent = best(l.urgent, child.links.urgent, isMoreUrgent)
			l.oldest = best(l.oldest, child.links.oldest, isOlder)
		}
	}
	return n
}

func insertBelow(root, n *node) *node {
	switch {
	case root == nil || isAbove(n, root):
		n.links.left, n.links.right = split(root, n)
		return n.summarize()
	case runsBefore(n, root):
		root.links.left = insertBelow(root.links.left, n)
	default:
		root.links.right = insertBelow(root.links.right, n)
	}
	root.links.urgent = best(root.links.urgent, n, isMoreUrgent)
	root.links.oldest = best(root.links.oldest, n, isOlder)
	return root
}

func removeBelow(root, n *node) *node {
	switch {
	case root == n:
		return join(n.links.left, n.links.right)
	case runsBefore(n, root):
		root.links.left = removeBelow(root.links.left, n)
	default:
		root.links.right = removeBelow(root.links.right, n)
	}
	if root.links.urgent == n || root.links.oldest == n {
		root.summarize()
	}
	return root
}

// split divides a tree into the nodes that run before n and those that run after it.
func split(root, n *node) (before, after *node) {
	if root == nil {
		return nil, nil
	}
	if runsBefore(root, n) {
		root.links.right, after = split(root.links.right, n)
		return root.summarize(), after
	}
	before, root.links.left = split(root.links.left, n)
	return before, root.summarize()
}

// join undoes split.
func join(before, after *node) *node {
	switch {
	case before == nil:
		return after
	case after == nil:
		return before
	case isAbove(before, after):
		before.links.right = join(before.links.right, after)
		return before.summarize()
	}
	after.links.left = join(before, after.links.left)
	return after.summarize()
}
