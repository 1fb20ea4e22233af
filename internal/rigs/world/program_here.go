package world

import (
	"encoding/binary"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// openJob simulates fetching the program of another peer's job.
func (p *Peer) openJob(e *msg.JobOpened) {
	if p.programs[e.Job] != nil {
		return
	}
	pr := &program{}
	p.programs[e.Job] = pr
	p.at(p.w.between(20*time.Millisecond, 60*time.Millisecond), func() {
		if p.programs[e.Job] != pr {
			return
		}
		pr.here = true
		p.step(&msg.ProgramHere{Job: e.Job})
		for _, f := range pr.waiting {
			f()
		}
		pr.waiting = nil
	})
}

// keepProgram lets the peer at which a job began go on with it under another owner.
func (p *Peer) keepProgram(job model.JobID) {
	if p.programs[job] == nil {
		p.programs[job] = &program{here: true}
	}
}

// knowClass notes which class of a program the core's class ID stands for. A class's definition is
// its index in the program.
func (p *Peer) knowClass(e *msg.ClassKnown) {
	index, _ := binary.Uvarint(e.Def)
	key := classKey{e.Job, int(index)}
	p.classes[e.Class] = key
	if _, ok := p.classIDs[key]; !ok {
		p.classIDs[key] = e.Class
	}
}

// classID returns this peer's ID for a class of a job's program. On first use it defines the class
// at the core.
func (p *Peer) classID(j *Job, class int) msg.ClassID {
	key := classKey{j.ID, class}
	if id, ok := p.classIDs[key]; ok {
		return id
	}
	p.nextClass++
	id := p.nextClass
	p.classIDs[key], p.classes[id] = id, key
	c := &j.Program.Classes[class]
	options := c.Options
	if c.Group > 0 {
		options.Group = &model.Membership{ID: j.id(c.Group - 1), Bundle: model.AnyBundle}
	}
	p.step(&msg.ClassDefined{
		Class: id, Job: j.ID, Function: j.function(class), Options: options,
		Def: binary.AppendUvarint(nil, uint64(class)),
	})
	return id
}

// discardJob drops the program, callers, stored objects and classes of a job that the core is done
// with.
func (p *Peer) discardJob(job model.JobID) {
	delete(p.programs, job)
	p.w.service.jobDone(p)
	if c := p.client; c != nil && c.j.ID == job {
		delete(p.attached, c.proc)
		p.client = nil
	}
	for id := range p.store {
		if id.Job() == job {
			delete(p.store, id)
		}
	}
	for key, id := range p.classIDs {
		if key.job == job {
			delete(p.classIDs, key)
			delete(p.classes, id)
		}
	}
	if j := p.w.byJob[job]; j != nil && j.owner == p {
		j.ended(p)
	}
}
