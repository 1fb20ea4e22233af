package history

import (
	"fmt"

	raygo "github.com/raygo/raygo"
)

// maxOutlines bounds Book.outlines. It is a cache, and starts again when it is full.
const maxOutlines = 1024

type outlineKey struct {
	job          raygo.JobID
	kind, demand string
	group        raygo.TaskID
}

// outlineOf is what lists need of a class: its job, its demand and its group. Attempts keep only that, since
// each may have had a class of its own, with code and all options.
func (b *Book) outlineOf(cl *Class) *Class {
	if cl.outline != nil {
		return cl.outline
	}
	key := outlineKey{cl.Job, cl.Type(), fmt.Sprint(cl.Demand), cl.Group()}
	if b.outlines == nil || len(b.outlines) >= maxOutlines {
		b.outlines = map[outlineKey]*Class{}
	}
	if b.outlines[key] == nil {
		b.outlines[key] = &Class{Job: cl.Job, Demand: cl.Demand}
		b.outlines[key].Def.Options.Group = cl.Def.Options.Group
	}
	cl.outline = b.outlines[key]
	return cl.outline
}
