package raygo

import "github.com/raygo/raygo/internal/ipc"

// uses says what needs a stored value to stay where it is. The peer has pinned the value for this process, which
// unpins it when the last use ends. Guarded by attachment.mu.
type uses struct {
	// copies counts the copies in progress, and mappings the loans that have not ended. Neither is negative.
	copies, mappings int
	// view is the mapping that all read-only readers share, or nil. It counts once in mappings.
	view *mapping
}

func (u *uses) inUse() bool { return u.copies > 0 || u.mappings > 0 }

// pinned is a value that Get has found in the arena: the outcome o of the entry e. Its methods are the only code
// that changes o.stored.uses and s.mappedBytes. s.mu is held, unless a method says otherwise.
type pinned struct {
	s *attachment
	e *entry
	o *outcome
}

func (v pinned) beginCopy() { v.o.stored.copies++ }

// endCopy takes s.mu itself.
func (v pinned) endCopy() {
	v.s.mu.Lock()
	defer v.s.mu.Unlock()
	v.o.stored.copies--
	v.useEnded()
}

// fitsBudget reports whether the peer allows another mapping of the value. Only its first one counts.
func (v pinned) fitsBudget() bool {
	st := v.o.stored
	return st.mappings > 0 || uint64(v.s.mappedBytes+v.s.arena.memoryOf(st)) <= v.s.welcome.ViewBudget
}

// loan is a mapping that the program has until its task returns, its ref is released, or the peer is lost.
type loan struct {
	mapping *mapping
	value   pinned
}

func (v pinned) lend(m *mapping) loan {
	st := v.o.stored
	if st.mappings == 0 {
		v.s.mappedBytes += v.s.arena.memoryOf(st)
	}
	st.mappings++
	if m.how == readOnly {
		st.view = m
	}
	return loan{m, v}
}

// end revokes the mapping. A second call does nothing, since a task may release a ref before it returns.
func (l loan) end() {
	isFirst := l.mapping.revoke()
	if !isFirst {
		return
	}
	s, st := l.value.s, l.value.o.stored
	delete(s.views, l.mapping)
	if st.view == l.mapping {
		st.view = nil
	}
	st.mappings--
	if st.mappings == 0 {
		s.mappedBytes -= s.arena.memoryOf(st)
	}
	l.value.useEnded()
}

// useEnded unpins the value after its last use. The peer may then move or free it.
func (v pinned) useEnded() {
	st := v.o.stored
	if st.copies < 0 || st.mappings < 0 || st.mappings == 0 && st.view != nil {
		panic("raygo: bug: a use of stored value " + v.e.id.String() + " has ended twice")
	}
	if st.inUse() {
		return
	}
	if v.e.out.Load() == v.o {
		v.e.out.Store(&outcome{kind: ipc.ValueElsewhere, format: v.o.format, size: v.o.size})
	}
	v.s.unpin(v.e.id)
}
