package accounting

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// maxHolders is how many holders a JobWait names.
const maxHolders = 3

// slack absorbs the rounding of sums. It is less than the smallest amount of a resource.
const slack = 1e-6

// Holdings says who has the resources of one peer.
type Holdings struct {
	Total map[string]float64 `cbor:"1,keyasint,omitempty"`
	Jobs  []Holding          `cbor:"2,keyasint,omitempty"`
}

// Holding is what one job has at a peer.
type Holding struct {
	Holder ipc.Holder `cbor:"1,keyasint"`
	// Script is the part of it that its submitted program has reserved.
	Script map[string]float64 `cbor:"2,keyasint,omitempty"`
	// Needs is what the job waits for, if it stands still. Only its owner says so.
	Needs map[string]float64 `cbor:"3,keyasint,omitempty"`
	// Fetching says that objects of the job are on their way to the peer.
	Fetching bool `cbor:"4,keyasint,omitempty"`
	// Working says that the peer has a task or call of the job that is not blocked.
	Working bool `cbor:"5,keyasint,omitempty"`
}

// WorksFor reports whether the peer runs a task of a job, or fetches its objects.
func (p *Holdings) WorksFor(job string) bool {
	return slices.ContainsFunc(p.Jobs, func(h Holding) bool {
		return h.Holder.JobID == job && (h.Working || h.Fetching)
	})
}

// FitsBesidePrograms reports whether a task will find room at the peer even if no submitted program ends.
func (p *Holdings) FitsBesidePrograms(needs map[string]float64) bool {
	return fits(needs, p.roomBeside(func(string) bool { return true }))
}

// roomBeside returns what the peer has, without what the programs of some jobs hold.
func (p *Holdings) roomBeside(chosen func(job string) bool) map[string]float64 {
	room := map[string]float64{}
	maps.Copy(room, p.Total)
	for _, h := range p.Jobs {
		if !chosen(h.Holder.JobID) {
			continue
		}
		for name, amount := range h.Script {
			room[name] -= amount
		}
	}
	return room
}

// Survey is the holdings of the peers that were asked.
type Survey struct {
	peers []*Holdings
	// deadlocked has the jobs that cannot go on before a submitted program ends.
	deadlocked map[string]bool
}

// NewSurvey joins the holdings of peers. It looks for a deadlock only if they are all of the cluster's.
func NewSurvey(peers []*Holdings, whole bool) *Survey {
	s := &Survey{peers: peers, deadlocked: map[string]bool{}}
	if !whole {
		return s
	}
	needs := map[string]map[string]float64{}
	for h := range s.holdings {
		if len(h.Needs) > 0 {
			needs[h.Holder.JobID], s.deadlocked[h.Holder.JobID] = h.Needs, true
		}
	}
	// A job that can go on will free what its program has, which may let further jobs go on.
	for before := -1; before != len(s.deadlocked); {
		before = len(s.deadlocked)
		rooms := s.roomBesideDeadlocked()
		maps.DeleteFunc(s.deadlocked, func(job string, _ bool) bool {
			return slices.ContainsFunc(rooms, func(room map[string]float64) bool { return fits(needs[job], room) })
		})
	}
	return s
}

func (s *Survey) holdings(yield func(*Holding) bool) {
	for _, p := range s.peers {
		for i := range p.Jobs {
			if !yield(&p.Jobs[i]) {
				return
			}
		}
	}
}

// roomBesideDeadlocked returns what each peer has, without what the programs of deadlocked jobs hold.
func (s *Survey) roomBesideDeadlocked() (rooms []map[string]float64) {
	for _, p := range s.peers {
		rooms = append(rooms, p.roomBeside(func(job string) bool { return s.deadlocked[job] }))
	}
	return rooms
}

func fits(needs, room map[string]float64) bool {
	for name, amount := range needs {
		if amount > room[name]+slack {
			return false
		}
	}
	return true
}

// Explain completes the wait of a job, of which Function and Needs are set. obstacle says why more free resources
// would not help, or is empty.
func (s *Survey) Explain(job string, w *ipc.JobWait, obstacle string) {
	w.Reason = fmt.Sprintf("waiting for %s for its %s", cmp.Or(amounts(w.Needs), "a peer"), subject(w.Function))
	if obstacle != "" {
		w.Reason += ": " + obstacle
		return
	}
	holders := s.holdersOf(w.Needs)
	if len(holders) == 0 {
		return
	}
	w.Holders = slices.Clone(holders[:min(len(holders), maxHolders)])
	for _, h := range w.Holders {
		who := "this job itself"
		if h.JobID != job {
			who = fmt.Sprintf("job %s (%s)", h.JobID, strings.Trim(h.Name+", "+h.User, ", "))
		}
		w.Reason += fmt.Sprintf("; %s holds %s", who, amounts(h.Holds))
	}
	if more := len(holders) - maxHolders; more > 0 {
		w.Reason += fmt.Sprintf("; %d more hold the rest", more)
	}
	if w.Function == ipc.ScriptName && s.hasRoom(w.Needs) {
		w.Reason += ". Another peer has room, but is excluded by --label-selector, or because programs avoid " +
			"transient peers and the peer that they were submitted at"
	}
	w.Deadlock = s.deadlocked[job] && w.Function != ipc.ScriptName
	if w.Deadlock {
		w.Reason += ". This is a deadlock: submitted programs have reserved what their own tasks need, and keep it " +
			"until they end. Cancel one, and submit it again without --num-cpus or the like"
	}
}

// hasRoom reports whether the resources are free at some peer.
func (s *Survey) hasRoom(needs map[string]float64) bool {
	return slices.ContainsFunc(s.peers, func(p *Holdings) bool {
		free := map[string]float64{}
		for name := range needs {
			free[name] = p.free(name)
		}
		return fits(needs, free)
	})
}

// holdersOf lists the jobs that have resources which are lacking at peers that are large enough, the largest first.
func (s *Survey) holdersOf(needs map[string]float64) []ipc.Holder {
	byJob, size := map[string]ipc.Holder{}, weights{}
	for _, p := range s.peers {
		if !fits(needs, p.Total) {
			continue
		}
		for name, needed := range needs {
			if needed == 0 || needed <= p.free(name)+slack {
				continue
			}
			for i := range p.Jobs {
				h := p.Jobs[i].Holder
				amount := h.Holds[name]
				if !(amount > 0 && amount <= p.Total[name]+slack) {
					continue
				}
				if size[h.JobID] == 0 {
					h.Name, h.User, h.Holds = shortName(h.Name), shortName(h.User), map[string]float64{}
					byJob[h.JobID] = h
				}
				byJob[h.JobID].Holds[name] += amount
				size[h.JobID] += amount / needed
			}
		}
	}
	return slices.SortedFunc(maps.Values(byJob), func(a, b ipc.Holder) int {
		return cmp.Or(cmp.Compare(size[b.JobID], size[a.JobID]), cmp.Compare(a.JobID, b.JobID))
	})
}

func (p *Holdings) free(name string) float64 {
	free := p.Total[name]
	for i := range p.Jobs {
		free -= p.Jobs[i].Holder.Holds[name]
	}
	return free
}

// subject names what waits, after "its" or "the".
func subject(function string) string {
	switch {
	case function == ipc.ScriptName:
		return "program"
	case strings.HasPrefix(function, "placement group "):
		return function
	}
	return "tasks of " + function
}

// amounts formats resources as "2 CPU and 1 GPU".
func amounts(resources map[string]float64) string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(resources)) {
		switch amount := resources[name]; {
		case amount <= 0:
		case name == model.Memory:
			parts = append(parts, humanize.IBytes(uint64(amount))+" of memory")
		default:
			parts = append(parts, humanize.FtoaWithDigits(amount, 4)+" "+name)
		}
	}
	return strings.Join(parts, " and ")
}
