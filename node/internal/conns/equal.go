package conns

import (
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// When a process passes equal bytes to several calls, the peer gives all those calls one object, the
// original. So the value is stored once, each peer fetches it once, and the core needs no rule for it.
//
// A fingerprint finds the candidate, and a comparison of all bytes decides (content.go). The original
// must surely still exist: the process holds it, or the job's state is here and has it. If a value
// comes again and that is not so, the new object becomes the original, and the peer holds it for a
// while in the name of the process (holds.go). A value that does not repeat is never held.

const (
	// maxOriginals bounds the fingerprints of one process. At the bound all are forgotten.
	maxOriginals = 1024
	// maxPuts bounds the records of one process's puts. Further puts are not compared.
	maxPuts = 4096

	// An original is held for twice the longest pause between its uses, within these limits.
	minHold = time.Second
	maxHold = time.Minute

	// maxMisses bounds the back-off of comparisons, to one in 2^(maxMisses-1) values.
	maxMisses = 7
)

// equalValues is what the reader of a connection remembers in order to find equal arguments.
type equalValues struct {
	originals map[fingerprint]*original
	// puts has the stored values that the process has put and not released.
	puts map[model.ObjectID]*put
	// announced is the object that the last Argument frame has named.
	announced model.ObjectID
}

// original is the latest value with some fingerprint.
type original struct {
	// id is zero if the value was not stored.
	id model.ObjectID

	lastUse time.Time
	holdFor time.Duration

	// misses counts the comparisons in a row that found a difference, and skips the values that
	// pass before the next comparison. So an array that changes a little between calls costs little.
	misses, skips int
}

// put is a stored value that a process holds.
type put struct {
	content
	// equals is the object that calls get for it, which may be itself. It is zero until a call has it.
	equals model.ObjectID
	// replaced says that the core has never heard of it. The process holds equals in its place.
	replaced bool
}

// finding is the outcome of a search for an equal value.
type finding uint8

const (
	foundNothing finding = iota
	foundTrace           // Such a value seems to repeat, but no object of it can be used.
	foundEqual           // The original is equal, and was borrowed for the process.
)

// takePut gives a Put to the core, unless it is an argument that an original replaces.
func (p *Proc) takePut(ev *msg.Put) {
	record := p.recordPut(ev)
	// A driver that resends takes each Put for logged once a later frame is, so none may be left out.
	if record == nil || ev.Object != p.equal.announced || p.resumable {
		p.batch.events = append(p.batch.events, ev)
		return
	}
	o, found := p.lookUp(&record.content)
	if found == foundEqual {
		record.replaced = true
		p.table.Store.Delete(ev.Object)
	} else {
		p.batch.events = append(p.batch.events, ev)
		p.makeOriginal(o, &record.content, found)
	}
	record.equals = o.id
}

// recordPut returns the new record of a Put, or nil if its value is not to be compared.
func (p *Proc) recordPut(ev *msg.Put) *put {
	v := &ev.Value
	if v.Kind != msg.Stored || v.Size <= msg.SmallLimit || p.copies || p.resends {
		return nil
	}
	if len(p.equal.puts) >= maxPuts {
		p.table.uncompared.Inc()
		return nil
	}
	record := &put{content: content{id: ev.Object, format: v.Format, size: v.Size, hasRefs: len(ev.Nested) > 0}}
	p.equal.puts[ev.Object] = record
	return record
}

// forgetPuts drops the records of released puts. It changes replaced ones in ids to what the process holds.
func (p *Proc) forgetPuts(ids []model.ObjectID) {
	for i, id := range ids {
		record := p.equal.puts[id]
		if record == nil {
			continue
		}
		delete(p.equal.puts, id)
		if record.replaced {
			ids[i] = record.equals
		}
	}
}

// useReplacements rewrites the arguments of a call that takePut has replaced.
func (p *Proc) useReplacements(args *ipc.Args) {
	p.rewritePuts(args, func(record *put) model.ObjectID {
		if record.replaced {
			return record.equals
		}
		return record.id
	})
}

// useOriginals rewrites the arguments of a call that are puts of a known value. The process can name those
// puts in other ways, so they stay objects of their own. The caller must release the result after the call.
func (p *Proc) useOriginals(args *ipc.Args) (borrowed []model.ObjectID) {
	p.rewritePuts(args, func(record *put) model.ObjectID {
		switch {
		case record.equals == record.id:
		case !record.equals.IsZero() && p.borrow(record.equals):
		case !p.hasOtherStores():
			record.equals = record.id
		default:
			o, found := p.lookUp(&record.content)
			if found != foundEqual {
				p.makeOriginal(o, &record.content, found)
			}
			record.equals = o.id
		}
		if record.equals != record.id {
			borrowed = append(borrowed, record.equals)
		}
		return record.equals
	})
	return borrowed
}

// rewritePuts replaces each argument of a call that is a recorded put.
func (p *Proc) rewritePuts(args *ipc.Args, choose func(*put) model.ObjectID) {
	if len(p.equal.puts) == 0 {
		return
	}
	changed := false
	for _, arg := range args.List {
		for i, id := range arg.Refs {
			if record := p.equal.puts[id]; record != nil {
				arg.Refs[i] = choose(record)
				changed = changed || arg.Refs[i] != id
			}
		}
	}
	if changed {
		args.Raw = ipc.WithSpanOf(args.Raw, ipc.AppendArgs(nil, args.List, args.Nested))
	}
}

// lookUp returns the record for a value's fingerprint, and says whether its object can stand for the value.
func (p *Proc) lookUp(c *content) (*original, finding) {
	t, originals := p.table, p.equal.originals
	key, now := t.fingerprintOf(c), time.Now()
	o := originals[key]
	if o == nil {
		if len(originals) >= maxOriginals {
			t.uncompared.Add(maxOriginals)
			clear(originals)
		}
		originals[key] = &original{lastUse: now, holdFor: minHold}
		return originals[key], foundNothing
	}
	if pause := now.Sub(o.lastUse); pause < maxHold {
		o.holdFor = max(o.holdFor, min(2*pause, maxHold))
	}
	o.lastUse = now
	switch {
	case o.skips > 0:
		o.skips--
		return o, foundNothing
	case o.id.IsZero() || !p.borrow(o.id):
		return o, foundTrace
	case t.isEqual(c, o.id):
		o.misses = 0
		t.extendHold(o.id, o.holdFor)
		t.sharedBytes.Add(float64(c.size))
		return o, foundEqual
	}
	o.misses = min(o.misses+1, maxMisses)
	o.skips = 1<<(o.misses-1) - 1
	found := foundNothing
	t.Loop.Turn(func() {
		if t.holds[o.id] != nil && o.skips == 0 { // The changed value is likely to repeat as well.
			found = foundTrace
		}
		t.endHold(o.id)
		t.Loop.Step(&msg.Release{Proc: p.id, Objects: []model.ObjectID{o.id}})
	})
	return o, found
}

// makeOriginal has later values compared with one that the process holds.
func (p *Proc) makeOriginal(o *original, c *content, found finding) {
	o.id = c.id
	// A hold on a value with refs would keep their objects and actors too.
	if found == foundTrace && !c.hasRefs && p.hasOtherStores() {
		p.beginHold(c.id, c.size, o.holdFor)
	}
}

// borrow takes a hold on an original for the process. It reports false if that may have been freed.
func (p *Proc) borrow(id model.ObjectID) (exists bool) {
	t := p.table
	p.stepEarlier()
	t.Loop.Turn(func() {
		exists = p.equal.puts[id] != nil || t.holds[id] != nil || t.Loop.Core().CanBorrow(id)
		if exists {
			t.Loop.Step(&msg.Borrow{Proc: p.id, Objects: []model.ObjectID{id}})
		}
	})
	return exists
}

func (p *Proc) hasOtherStores() bool {
	p.table.Loop.Lock()
	defer p.table.Loop.Unlock()
	return p.table.Loop.Core().HasOtherStores(p.job.ID)
}
