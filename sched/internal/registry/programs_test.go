package registry

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// What the programs on a world's machines ask of the registry.

func (m *machine) request(r msg.RegistryRequest, then func(*msg.RegistryAnswer)) msg.Event {
	r.ID = m.w.number()
	m.waiting[r.ID] = then
	return &r
}

func nameKey(name string) msg.Key { return msg.Key{User: "ann", Namespace: "shop", Name: name} }
func valueKey(key string) msg.Key { return msg.Key{Kind: msg.ValueKey, User: "ann", Name: key} }

// getOrCreate claims a name as a program does. It calls then with the actor that has it.
func (m *machine) getOrCreate(k msg.Key, then func(actor model.TaskID, created bool)) {
	m.claims[k]++
	r := msg.RegistryRequest{Op: msg.ClaimName, Key: k, Job: m.job, Peers: []string{m.id}}
	m.do(m.request(r, func(a *msg.RegistryAnswer) {
		if a.Holder != nil {
			m.claims[k]--
			then(a.Holder.ID, false)
			return
		}
		m.later(m.w.upTo(50*time.Millisecond), func() {
			_, exists := m.actors[k]
			if !exists {
				m.actors[k] = model.NewTaskID(m.job, 1, uint32(m.w.number()))
				m.w.fences[m.actors[k]] = a.Fence
			}
			m.claims[k]--
			then(m.actors[k], !exists)
			m.do(&msg.NameReport{Names: []msg.ReportedName{{Key: k, Holder: m.actors[k]}}})
		})
	}))
}

func (m *machine) kill(k msg.Key) {
	if id, lives := m.actors[k]; lives {
		delete(m.actors, k)
		m.do(&msg.NameReport{Names: []msg.ReportedName{{Key: k, Holder: id, Ended: true}}})
	}
}

func (w *world) holders(k msg.Key) []*machine {
	return slices.DeleteFunc(w.running(), func(m *machine) bool { return m.actors[k].IsZero() })
}

// try makes a request and waits so long for its answer. Without one it gives up, and says why.
func (m *machine) try(r msg.RegistryRequest, within time.Duration) (answer *msg.RegistryAnswer, why string) {
	request := m.request(r, func(a *msg.RegistryAnswer) { answer = a })
	id := m.w.numbers
	m.do(request)
	for ; within > 0 && answer == nil; within -= 50 * time.Millisecond {
		m.w.run(50 * time.Millisecond)
	}
	why = m.d.Waits(id)
	m.do(&msg.RegistryCancel{ID: id})
	return answer, why
}

// ask is try for a request that needs no more than an election.
func (m *machine) ask(op msg.RegistryOp, k msg.Key, value string) *msg.RegistryAnswer {
	m.w.t.Helper()
	a, why := m.try(msg.RegistryRequest{Op: op, Key: k, Value: []byte(value)}, 10*time.Second)
	if a == nil {
		m.w.t.Fatalf("%s has no answer: %s", m.id, why)
	}
	return a
}
