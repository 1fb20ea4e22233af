package raygo

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/raygo/raygo/internal/model"
)

// SchedulingStrategy says how to choose the peer for a task. Pass it to Strategy. The zero value is
// not valid.
type SchedulingStrategy struct {
	// wire is the strategy in the form that the peer gets.
	wire model.Strategy
	// set is false only in the zero value.
	set bool
	// err is the error of a bad argument. The option Strategy returns it.
	err error
}

// Strategy sets how the task's peer is chosen. The default is Default().
func Strategy(st SchedulingStrategy) Option {
	return func(s *settings) error {
		if st.err != nil {
			return st.err
		}
		if !st.set {
			return errors.New("Strategy: unknown strategy: use Default, Spread, Pack, NodeAffinity or Labels")
		}
		s.wire.Strategy = st.wire
		return nil
	}
}

// Default places a task where it is expected to finish first, counting the time to move its
// arguments.
func Default() SchedulingStrategy {
	return SchedulingStrategy{set: true, wire: model.Strategy{Kind: model.StrategyDefault}}
}

// Spread places tasks on as many peers as possible.
func Spread() SchedulingStrategy {
	return SchedulingStrategy{set: true, wire: model.Strategy{Kind: model.StrategySpread}}
}

// Pack places tasks on as few peers as possible.
func Pack() SchedulingStrategy {
	return SchedulingStrategy{set: true, wire: model.Strategy{Kind: model.StrategyPack}}
}

// NodeAffinity places a task on the peer with the given ID, as in NodeInfo. With soft, the task
// runs elsewhere if that peer cannot run it. Without, it fails if that peer is gone or too small.
func NodeAffinity(peerID string, soft bool) SchedulingStrategy {
	st := SchedulingStrategy{set: true, wire: model.Strategy{Kind: model.StrategyAffinity, Peer: peerID, Soft: soft}}
	if peerID == "" {
		st.err = errors.New("NodeAffinity: the peer ID is empty")
	}
	return st
}

// Labels places a task on peers whose labels match: terms joined by commas, all
// of which must hold, of the forms key=value, key!=value, key in (a,b) and
// key !in (a,b). key=* holds where the label exists, key!=* where it does not.
func Labels(selector string) SchedulingStrategy {
	return SchedulingStrategy{
		set: true, wire: model.Strategy{Kind: model.StrategyLabels, Selector: selector}, err: checkSelector(selector),
	}
}

// Fallback adds selectors to Labels. A task uses the first selector that matches a peer with enough
// resources, even if that peer is busy. The choice changes as peers come and go.
func (st SchedulingStrategy) Fallback(selectors ...string) SchedulingStrategy {
	if st.err == nil && st.wire.Kind != model.StrategyLabels {
		st.err = errors.New("Fallback: only Labels can fall back on other selectors")
	}
	for _, s := range selectors {
		if st.err == nil {
			st.err = checkSelector(s)
		}
		st.wire.Selector += ";" + s
	}
	return st
}

var selectorTerm = regexp.MustCompile(
	`^[\w./-]+\s*(!?=\s*([\w./:-]*|\*)|\s!?in\s*\(\s*[\w./:-]+(\s*,\s*[\w./:-]+)*\s*\))$`)

// checkSelector checks the syntax of a selector: see Labels.
func checkSelector(selector string) error {
	if strings.TrimSpace(selector) == "" {
		return errors.New("Labels: the selector is empty")
	}
	depth, start := 0, 0
	for i, r := range selector + "," {
		switch {
		case r == '(':
			depth++
		case r == ')':
			depth--
		case r == ',' && depth == 0:
			if term := strings.TrimSpace(selector[start:i]); !selectorTerm.MatchString(term) {
				return fmt.Errorf("Labels: cannot parse %q: want key=value, key!=value, key in (a,b) or key !in (a,b)",
					term)
			}
			start = i + 1
		}
	}
	if depth != 0 {
		return fmt.Errorf("Labels: a bracket is not closed in %q", selector)
	}
	return nil
}
