package place

import (
	"container/heap"
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// A survey numbers a job's unfinished tasks in the order in which one CPU with little memory would run them.
// It numbers a task as soon as its producers have their numbers. When there is no such task, it turns to a
// goal: a consumer that has some of its producers numbered. Of those it takes the one nearest to the sources, and
// numbers the next source that this one needs. So sources whose results meet become neighbours, whatever the
// order of their submission. For example, with the sources submitted as a, b, c, d:
//
//	level 2        z          number  task  because
//	             /   \          0      a    it was submitted first; x becomes a goal
//	level 1     x     y         1      c    the goal x needs it, so it meets a at level 1
//	           / \   / \        2      x    its producers have numbers; z becomes a goal
//	level 0   a   c b   d       3      b    the goal z needs it, so it meets a and c at level 2; y becomes a goal
//	                            4      d    the goal y is lower than z; it meets b at level 1
//	                          5, 6    y, z  their producers have numbers
//
// The sources are then a, c, b, d. Two peers should divide them before b, where they meet highest: see stretch.go.
// resurvey.go says when a survey takes place, and how many steps it may take.
const (
	// maxSeeds bounds the tasks with which a survey begins.
	maxSeeds = surveySteps / 8

	// unsurveyed is the order of a task that no survey has reached.
	unsurveyed = math.MaxUint64
	// neverMeets is the meetLevel of a source whose result meets none of those before it.
	neverMeets = math.MaxInt
)

// visitState is how far a survey has come with a task. It only rises during one survey.
type visitState uint8

const (
	// reached says that the survey has seen the task.
	reached visitState = iota
	// isGoal says that it is in surveyor.goals, because some of its producers have numbers and others lack one.
	isGoal
	// numbered says that it is in surveyor.order, behind all its producers.
	numbered
)

// surveyVisit is what one survey notes of a node.
type surveyVisit struct {
	// survey is the number of that survey. reach clears the notes of an earlier one.
	survey uint64
	state  visitState

	// level is the task's distance from the sources.
	level int
	// cursor is the first argument whose producer may still lack a number.
	cursor int

	// widelyShared says that the task has more than manyReaders consumers, which it does not make goals.
	widelyShared bool

	// These are set for a source that has not begun. index is its position in surveys.sources. meetLevel is the
	// level of the task in which its result meets an earlier one: the higher, the better a place to divide the
	// sources among peers.
	index, meetLevel int
}

// surveyor is the state of one survey.
type surveyor struct {
	*plan

	// steps counts the tasks and edges that it has looked at.
	steps int

	// order has the numbered tasks, and consumers[i] the consumers of order[i].
	order     []*node
	consumers [][]*ready.Ticket

	// goals has the tasks in the state isGoal, and some that have been numbered since.
	goals goalHeap
	// later are the consumers of widely shared values. They count as sources.
	later []*ready.Ticket
}

func (s *surveyor) hasStepsLeft() bool { return s.steps < surveySteps }

// survey orders the job's graph, beginning with what runs and what is ready in a pool.
func (pn *plan) survey(from *pool) {
	was := pn.surveys
	pn.surveys = surveys{count: was.count + 1, at: pn.pl.step.Now}
	s := &surveyor{plan: pn}
	seeds := from.seeds()
	for _, n := range seeds {
		s.explore(n)
	}
	for i := 0; i < len(s.later) && s.hasStepsLeft(); i++ {
		s.explore(pn.node(s.later[i]))
	}
	pn.surveys.steps, pn.surveys.tasks = s.steps, len(s.order)
	pn.surveys.debt = was.unpaid() + s.steps
	pn.surveys.partial = !s.hasStepsLeft() || len(seeds) >= maxSeeds
	if pn.surveys.partial {
		pn.pl.step.Reached[msg.BoundGraphSurvey]++
	}
	s.measurePaths()
	// Stretches that were cut from a smaller graph are cut anew.
	for _, n := range pn.surveys.sources {
		if was.newEdges > 0 {
			n.stretchAt = nil
		}
	}
	for _, n := range pn.surveys.sources {
		if n.queue != nil {
			n.class.refile(n)
		}
	}
}

// seeds lists the job's running tasks that have consumers, and then the pool's first ready ones.
func (po *pool) seeds() (seeds []*node) {
	pn := po.plan
	for t := range pn.owner.Running {
		if len(seeds) < maxSeeds/2 && pn.hasConsumer(t) {
			seeds = append(seeds, pn.node(t))
		}
	}
	add := func(q *taskQueue, limit int) {
		for n := range q.forward {
			if len(seeds) >= limit {
				return
			}
			seeds = append(seeds, n)
		}
	}
	for _, st := range po.loaded {
		for _, q := range st.queues() {
			add(q, maxSeeds*3/4)
		}
	}
	add(&po.anywhere, maxSeeds)
	slices.SortFunc(seeds, bySubmission)
	return seeds
}

// reach returns a node, with its notes of an earlier survey cleared.
func (s *surveyor) reach(n *node) *node {
	s.steps++
	if n.visit.survey != s.surveys.count {
		n.visit = surveyVisit{survey: s.surveys.count}
	}
	return n
}

// explore numbers a task and all that is connected with it.
func (s *surveyor) explore(seed *node) {
	// The next source meets the earlier ones in the highest goal that was turned to since the last source.
	meetLevel := neverMeets
	for s.hasStepsLeft() {
		goal := s.reach(seed)
		if len(s.goals) > 0 {
			goal = s.goals[0].node
			meetLevel = max(meetLevel, s.goals[0].level)
		}
		switch {
		case goal.visit.state != numbered:
			if s.numberNextFor(goal, meetLevel) {
				meetLevel = 0
			}
		case len(s.goals) == 0:
			return
		default:
			heap.Pop(&s.goals)
		}
	}
}

// numberNextFor numbers the first task that a goal needs, and all that can follow it. It reports whether
// that task is a source which has not begun.
func (s *surveyor) numberNextFor(goal *node, meetLevel int) (isSource bool) {
	n := goal
	for p := s.nextProducer(n); p != nil; p = s.nextProducer(n) {
		if !s.hasStepsLeft() {
			return false
		}
		n = p
	}
	isSource = !n.reads && s.owner.RunsAt(n.ticket) == ""
	if isSource {
		n.visit.index, n.visit.meetLevel = len(s.surveys.sources), meetLevel
		s.surveys.sources = append(s.surveys.sources, n)
	}
	for stack := []*node{n}; len(stack) > 0 && s.hasStepsLeft(); {
		last := len(stack) - 1
		stack = s.number(stack[last], stack[:last])
	}
	return isSource
}

// nextProducer is the first producer of a task that has no number yet, or nil.
func (s *surveyor) nextProducer(n *node) *node {
	for v := &n.visit; v.cursor < s.owner.Arguments(n.ticket); v.cursor++ {
		t := s.owner.Producer(n.ticket, v.cursor)
		if t == nil {
			s.steps++
			continue
		}
		if p := s.reach(s.node(t)); p.visit.state != numbered {
			return p
		}
	}
	return nil
}

// number gives a task the next position. It pushes the consumers that can follow onto the stack.
func (s *surveyor) number(n *node, stack []*node) []*node {
	if n.visit.state == numbered {
		return stack
	}
	n.visit.state = numbered
	consumers := s.owner.Consumers(n.ticket, nil, maxSeeds)
	s.order, s.consumers = append(s.order, n), append(s.consumers, consumers)
	if len(consumers) > manyReaders {
		n.visit.widelyShared = true
		s.later = append(s.later, consumers...)
		s.steps += len(consumers)
		return stack
	}
	for _, t := range slices.Backward(consumers) {
		c := s.reach(s.node(t))
		c.visit.level = max(c.visit.level, n.visit.level+1)
		switch {
		case s.nextProducer(c) == nil:
			stack = append(stack, c)
		case c.visit.state == reached:
			c.visit.state = isGoal
			heap.Push(&s.goals, goal{c, c.visit.level})
		}
	}
	return stack
}

// measurePaths gives the numbered tasks their order and their expected times.
func (s *surveyor) measurePaths() {
	// What only an earlier survey has reached goes behind, since its neighbours are no longer known.
	first := unsurveyed - s.surveys.count*2*surveySteps
	for i, n := range slices.Backward(s.order) {
		n.class.timing.surveyedRun, n.class.timing.surveyedSize = n.class.expectedRun(), n.class.expectedSize()
		if s.owner.RunsAt(n.ticket) != "" {
			continue
		}
		var longest time.Duration
		for _, t := range s.consumers[i] {
			if c := nodeOf(t); c != nil {
				longest = max(longest, c.path)
			}
		}
		n.update(func() {
			n.order, n.run = first+uint64(i), n.class.expectedRun()
			n.path = n.run + longest
		})
		n.setWork(n.run)
	}
}

// goal is a consumer, with the level that it had when the survey reached it.
type goal struct {
	node  *node
	level int
}

// goalHeap has the lowest level first, and then the order of submission.
type goalHeap []goal

func (h goalHeap) Len() int      { return len(h) }
func (h goalHeap) Swap(i, k int) { h[i], h[k] = h[k], h[i] }

func (h goalHeap) Less(i, k int) bool {
	if h[i].level != h[k].level {
		return h[i].level < h[k].level
	}
	return bySubmission(h[i].node, h[k].node) < 0
}

// Push implements heap.Interface.
func (h *goalHeap) Push(v any) {
	g, _ := v.(goal)
	*h = append(*h, g)
}

// Pop implements heap.Interface.
func (h *goalHeap) Pop() any {
	last := len(*h) - 1
	g := (*h)[last]
	*h = (*h)[:last]
	return g
}
