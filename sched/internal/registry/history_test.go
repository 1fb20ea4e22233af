package registry

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/raygo/raygo/internal/msg"
)

// maxOpen bounds the requests for one key that have no answer. The checker's work is exponential in them.
const maxOpen = 6

// register is what one key should behave like. Its state is the value, and "" without one. A request without an answer
// may take effect at any later time.
var register = porcupine.Model{
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		before := state.(string)
		r := input.(msg.RegistryRequest)
		after := before
		switch {
		case r.Op == msg.DeleteValue:
			after = ""
		case r.Op == msg.PutValue, r.Op == msg.AddValue && before == "":
			after = string(r.Value)
		}
		a, isAnswered := output.(*msg.RegistryAnswer)
		if !isAnswered {
			return true, after
		}
		countsRight := (a.Count == 1) == (before != "")
		return countsRight && (r.Op != msg.GetValue || string(a.Value) == before), after
	},
}

// useKey makes a request about one of the first three keys that have room for it, and records that in the history.
func (p *programs) useKey(m *machine) {
	var keys []string
	for i := 0; len(keys) < 3; i++ {
		if key := fmt.Sprint("k", i); p.open[key] < maxOpen {
			keys = append(keys, key)
		}
	}
	key := keys[p.rand.IntN(len(keys))]
	ops := []msg.RegistryOp{msg.GetValue, msg.GetValue, msg.PutValue, msg.AddValue, msg.DeleteValue}
	r := msg.RegistryRequest{Op: ops[p.rand.IntN(len(ops))], Key: valueKey(key), Value: fmt.Append(nil, p.number())}
	i := len(p.history[key])
	call := porcupine.Operation{Input: r, Call: p.clock.Now.UnixNano(), Return: math.MaxInt64}
	p.history[key] = append(p.history[key], call)
	p.open[key]++
	m.do(m.request(r, func(a *msg.RegistryAnswer) {
		p.open[key]--
		p.history[key][i].Output = a
		p.history[key][i].Return = p.clock.Now.UnixNano()
	}))
}

func (p *programs) checkHistory() {
	for _, key := range slices.Sorted(maps.Keys(p.history)) {
		if result := porcupine.CheckOperationsTimeout(register, p.history[key], time.Minute); result != porcupine.Ok {
			p.t.Errorf("the history of key %s, with %d requests, is %s", key, len(p.history[key]), result)
		}
	}
}
