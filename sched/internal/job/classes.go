package job

import "slices"

// Undefine is an entry that drops classes, unless the job still needs them. Define uses their numbers again.
type Undefine struct{ Numbers []uint32 }

func (e *Define) apply(s *State) {
	cl := &Class{Define: *e, Number: s.NextClass()}
	cl.role = roleOf(&cl.Options)
	s.extended = s.extended || cl.Options.Extended()
	s.plain = s.plain && cl.Options.Plain()
	cl.results, cl.recovery = kindsOf(&cl.Options)
	if len(s.vacant) > 0 {
		s.classes[pop(&s.vacant)-1] = cl
	} else {
		s.classes = append(s.classes, cl)
	}
	if m := cl.Options.Group; m != nil {
		s.groups.classes[m.ID] = append(s.groups.classes[m.ID], cl)
		s.follow(m.ID)
	}
}

// NextClass is the number that the next Define gives.
func (s *State) NextClass() uint32 {
	if n := len(s.vacant); n > 0 {
		return s.vacant[n-1]
	}
	return uint32(len(s.classes) + 1)
}

// Class finds a class by its number; nil if there is none.
func (s *State) Class(number uint32) *Class { return s.class(number) }

// Classes are the job's classes, by number.
func (s *State) Classes() []*Class {
	if len(s.vacant) == 0 {
		return s.classes
	}
	return without(slices.Clone(s.classes), nil)
}

// NeededClasses returns the set of the numbers of classes that Undefine must not drop, because records
// of the job refer to them. It is slow, since it reads most records.
func (s *State) NeededClasses() map[uint32]bool {
	needed, plain := map[uint32]bool{}, true
	for _, cl := range s.Classes() {
		// One class that is not plain stays, since a snapshot has no other trace of that.
		needed[cl.Number] = cl.Pending > 0 || plain && !cl.Options.Plain()
		plain = plain && cl.Options.Plain()
	}
	for _, t := range s.given {
		needed[t.Number] = true
	}
	for _, ln := range s.lineage {
		needed[ln.Number] = true
	}
	for _, a := range s.actors {
		needed[a.Number] = true
		if a.Upgrade != nil {
			needed[a.Upgrade.Number] = true
		}
	}
	for _, g := range s.groups.byID {
		needed[g.Number] = true
	}
	return needed
}

func (e *Undefine) apply(s *State) {
	s.extended = true
	needed := s.NeededClasses()
	for _, n := range e.Numbers {
		if cl := s.class(n); cl != nil && !needed[n] {
			s.classes[n-1], s.vacant = nil, append(s.vacant, n)
			s.groups.dropClass(cl)
		}
	}
	for _, o := range s.objects.all() {
		if s.class(o.Maker) == nil && !o.wasPrivate() {
			o.Maker = 0
		}
	}
}

// dropClass takes a freed class out of its placement group's list. The record of a removed foreign
// group goes with its last class.
func (gs *groups) dropClass(cl *Class) {
	m := cl.Options.Group
	if m == nil {
		return
	}
	gs.classes[m.ID] = without(gs.classes[m.ID], cl)
	if len(gs.classes[m.ID]) > 0 {
		return
	}
	delete(gs.classes, m.ID)
	if g := gs.foreign[m.ID]; g != nil && g.Removed != "" {
		delete(gs.foreign, m.ID)
	}
}

// snapshotClasses defines an empty class for each vacant number, and drops those again.
func (s *State) snapshotClasses(add func(Entry)) {
	for _, cl := range s.classes {
		if cl == nil {
			cl = &Class{}
		}
		add(&cl.Define)
	}
	if s.extended {
		add(&Undefine{append([]uint32{}, s.vacant...)}) // never nil, so that equal states have equal bytes
	}
}
