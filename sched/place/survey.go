package place

import (
	"container/heap"
	"math"
	"slices"
	"time"

	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// A survey numbers a job's unfinished tasks in the order in which one CPU with little memory would run
// them. It numbers every task as soon as its producers have their numbers. When there is no such task, it
// turns to the consumer that is nearest to the sources, and numbers the next source that this one needs.
// So sources whose results meet become neighbours, whatever the order of their submission.
const (
	// surveySteps bounds the tasks and edges that one survey looks at. The rest of a larger graph is
	// surveyed when the job gets there.
	surveySteps = 1 << 16
	// surveyPause is the time between two surveys for each step of the first, unless the graph has changed
	// by much. It keeps surveys to a small share of the owner's CPU.
	surveyPause = 10 * time.Microsecond

	// Each submitted edge and each started task pays for stepsPerChange steps, and surveys may run ahead of
	// that by surveyDebtMost. So their cost for one task does not depend on how many wait.
	stepsPerChange = 12
	surveyDebtMost = 2 * surveySteps

	// unsurveyed is the order of a task that no survey has reached.
	unsurveyed = math.MaxUint64
	// unrelated is the gap before a source whose result meets none of those before it.
	unrelated = math.MaxInt
)

// surveys is what a plan keeps from one survey to the next.
type surveys struct {
	// count numbers the surveys.
	count uint64

	// sources are those that the last survey found and that had not begun, in its order.
	sources []*node

	// The last survey took place at this time, with so many steps, and numbered so many tasks. partial
	// says that it ran out of steps.
	at           time.Time
	steps, tasks int
	partial      bool

	// debt counts the steps that were not paid for at that time.
	debt int

	// newEdges and started count the dependencies that were submitted and the pooled tasks that were given
	// to peers since then. staleTimes says that a function's run time or result has turned out very different.
	newEdges, started int
	staleTimes        bool
}

// surveyVisit is what one survey notes of a node.
type surveyVisit struct {
	// survey is the number of that survey.
	survey uint64

	// level is the task's distance from the sources.
	level int
	// cursor is the first argument whose producer may still lack a number.
	cursor int
	// producers counts the tasks of the survey that this one waits for, without widely shared ones.
	producers int

	numbered, isGoal, widelyShared bool

	// For a source, index is its position in surveys.sources. gap is the level of the task in which its
	// result meets an earlier one: the higher, the better a place to divide the sources among peers.
	index, gap int
}

func (s *surveys) unpaid() int { return max(0, s.debt-stepsPerChange*(s.newEdges+s.started)) }

// isDue reports whether a survey would tell something new, and is worth its cost.
func (s *surveys) isDue(now time.Time) bool {
	if s.partial && s.started > s.tasks/2 {
		return true
	}
	if s.newEdges == 0 && !s.staleTimes || s.unpaid() > surveyDebtMost {
		return false
	}
	return s.newEdges > s.steps/8 || now.Sub(s.at) >= time.Duration(s.steps)*surveyPause
}

// surveyor is the state of one survey.
type surveyor struct {
	*plan
	steps int

	// numbered has the tasks in their order, and consumers the consumers of each.
	numbered  []*node
	consumers [][]*ready.Ticket

	// goals are the consumers that have a numbered producer and wait for others.
	goals goalHeap
	// later are the consumers of widely shared values. They count as sources.
	later []*ready.Ticket
}

// survey orders the job's graph, beginning with what runs and what is ready in a pool.
func (pn *plan) survey(from *pool) {
	was := pn.surveys
	pn.surveys = surveys{count: was.count + 1, at: pn.pl.step.Now}
	s := &surveyor{plan: pn}
	seeds := from.seeds()
	for _, n := range seeds {
		s.explore(n)
	}
	for i := 0; i < len(s.later) && s.steps < surveySteps; i++ {
		s.explore(pn.node(s.later[i]))
	}
	pn.surveys.steps, pn.surveys.tasks = s.steps, len(s.numbered)
	pn.surveys.debt = was.unpaid() + s.steps
	pn.surveys.partial = s.steps >= surveySteps || len(seeds) >= maxSeeds
	if pn.surveys.partial {
		pn.pl.step.Reached[msg.BoundGraphSurvey]++
	}
	s.measurePaths()
	for _, n := range pn.surveys.sources {
		if was.newEdges > 0 && n.stretchAt != nil {
			n.update(func() { n.stretchAt, n.lead = nil, 0 })
		}
	}
	for _, n := range pn.surveys.sources {
		if n.queue != nil {
			n.class.refile(n)
		}
	}
}

// maxSeeds bounds the tasks with which a survey begins.
const maxSeeds = surveySteps / 8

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
	gap := unrelated
	for s.steps < surveySteps {
		goal := s.reach(seed)
		if len(s.goals) > 0 {
			goal = s.goals[0].node
			gap = max(gap, s.goals[0].level)
		}
		switch {
		case !goal.visit.numbered:
			if s.numberNextFor(goal, gap) {
				gap = 0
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
func (s *surveyor) numberNextFor(goal *node, gap int) (isSource bool) {
	n := goal
	for p := s.nextProducer(n); p != nil; p = s.nextProducer(n) {
		if s.steps >= surveySteps {
			return false
		}
		n = p
	}
	isSource = !n.reads && s.owner.RunsAt(n.ticket) == ""
	if isSource {
		n.visit.index, n.visit.gap = len(s.surveys.sources), gap
		s.surveys.sources = append(s.surveys.sources, n)
	}
	for stack := []*node{n}; len(stack) > 0 && s.steps < surveySteps; {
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
		if p := s.reach(s.node(t)); !p.visit.numbered {
			return p
		}
	}
	return nil
}

// number gives a task the next position. It pushes the consumers that can follow onto the stack.
func (s *surveyor) number(n *node, stack []*node) []*node {
	if n.visit.numbered {
		return stack
	}
	n.visit.numbered = true
	consumers := s.owner.Consumers(n.ticket, nil, maxSeeds)
	s.numbered, s.consumers = append(s.numbered, n), append(s.consumers, consumers)
	if len(consumers) > manyReaders {
		n.visit.widelyShared = true
		s.later = append(s.later, consumers...)
		s.steps += len(consumers)
		return stack
	}
	for _, t := range slices.Backward(consumers) {
		c := s.reach(s.node(t))
		c.visit.level = max(c.visit.level, n.visit.level+1)
		c.visit.producers++
		switch {
		case s.nextProducer(c) == nil:
			stack = append(stack, c)
		case !c.visit.isGoal:
			c.visit.isGoal = true
			heap.Push(&s.goals, goal{c, c.visit.level})
		}
	}
	return stack
}

// measurePaths gives the numbered tasks their order and their expected times.
func (s *surveyor) measurePaths() {
	// What only an earlier survey has reached goes behind, since its neighbours are no longer known.
	first := unsurveyed - s.surveys.count*2*surveySteps
	for i, n := range slices.Backward(s.numbered) {
		n.class.timing.surveyedRun, n.class.timing.surveyedSize = n.class.expectedRun(), n.class.expectedSize()
		if s.owner.RunsAt(n.ticket) != "" {
			continue
		}
		var longest, follows time.Duration
		for _, t := range s.consumers[i] {
			c := nodeOf(t)
			if c == nil {
				continue
			}
			longest = max(longest, c.path)
			if c.visit.producers == 1 && !n.visit.widelyShared {
				follows += c.run + c.follows
			}
		}
		n.update(func() {
			n.order, n.run = first+uint64(i), n.class.expectedRun()
			n.path, n.follows = n.run+longest, follows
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
	return isOlder(h[i].node, h[k].node)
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
