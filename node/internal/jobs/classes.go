package jobs

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/sched"
)

// The loop is held for all of this file.

// classUse counts the users of a class at this peer. It has no holders for a class that only another peer
// has defined.
type classUse struct {
	// key is the encoded class, under which Job.interned has it.
	key string
	// holders counts the calls of InternClass and HoldClass that have not been released.
	holders int
	// archives has those that the class names.
	archives []string
}

// Class returns a class of a running job, or nil.
func (t *Table) Class(id msg.ClassID) *history.Class { return t.classes[id] }

// ClassCount counts the classes that the job has at this peer.
func (j *Job) ClassCount() int { return len(j.classes) }

// InternClass returns the number of a class, which is the same for equal classes of a job. The number is valid until
// the caller passes it to ReleaseClasses.
func (j *Job) InternClass(def *ipc.Class) msg.ClassID {
	t, key := j.table, string(def.Canonical())
	id, known := j.interned[key]
	if !known {
		id = t.newClassID()
		j.addClass(id, def)
		j.interned[key], j.classes[id].key = id, key
	}
	j.classes[id].holders++
	if j.classes[id].holders == 1 {
		t.Loop.Step(&msg.ClassDefined{
			Class: id, Job: j.ID, Function: def.Function, Options: def.Options, Def: []byte(key),
		})
	}
	return id
}

// newClassID returns the next number that no class has. The numbers wrap around.
func (t *Table) newClassID() msg.ClassID {
	for {
		t.nextClass = t.nextClass.Next()
		if t.classes[t.nextClass] == nil {
			return t.nextClass
		}
	}
}

// HoldClass adds a holder to a class that has one already. ReleaseClasses undoes it.
func (j *Job) HoldClass(id msg.ClassID) { j.classes[id].holders++ }

// ReleaseClasses undoes one InternClass for each number.
func (j *Job) ReleaseClasses(ids ...msg.ClassID) {
	var released []msg.ClassID
	for _, id := range ids {
		j.classes[id].holders--
		if j.classes[id].holders == 0 {
			released = append(released, id)
		}
	}
	if len(released) > 0 && !j.Ended() {
		j.table.Loop.Step(&msg.ClassesReleased{Classes: released})
	}
}

// addClass enters a class, as yet without holders, into the job and the table.
func (j *Job) addClass(id msg.ClassID, def *ipc.Class) {
	if j.classes == nil {
		j.classes = map[msg.ClassID]*classUse{}
	}
	j.classes[id] = &classUse{archives: def.Archives()}
	j.table.classes[id] = &history.Class{
		ID: id, Job: j.ID, Command: j.Args, Python: j.PythonCode, Def: *def, Demand: sched.Shape(&def.Options),
		WorkingDir: j.WorkingDir,
	}
	j.needArchives(j.classes[id].archives...)
}

// ClassKnown notes a class that another peer defined.
func (t *Table) ClassKnown(e *msg.ClassKnown) {
	var def ipc.Class
	if err := ipc.Unmarshal(e.Def, &def); err != nil {
		t.Logger.Warn("a peer's description of a function", "job", e.Job, "err", err)
	} else if j := t.running[e.Job]; j != nil {
		j.addClass(e.Class, &def)
	}
}

// ClassesFreed drops the classes that the core no longer has.
func (t *Table) ClassesFreed(e *msg.ClassesFreed) {
	j := t.running[e.Job]
	if j == nil {
		return
	}
	for _, id := range e.Classes {
		// One that has a holder was defined again, in the very step that began by freeing it.
		if use := j.classes[id]; use != nil && use.holders == 0 {
			delete(t.classes, id)
			delete(j.interned, use.key)
			delete(j.classes, id)
		}
	}
}
