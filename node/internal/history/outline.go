package history

import (
	"fmt"

	"github.com/raygo/raygo/internal/model"
)

// maxOutlines bounds Book.outlines. It is a cache, and starts again when it is full.
const maxOutlines = 1024

type outlineKey struct {
	job          model.JobID
	kind, demand string
	original     string
	group        model.TaskID
}

// Original is the function of a class whose calls have a name of their own, and "" for any other.
func (cl *Class) Original() string {
	if cl.Def.Options.Name != "" {
		return cl.Def.Function
	}
	return cl.original
}

// outlineOf is what lists need of a class: its job, demand, group and function. Attempts keep only that, since
// each may have had a class of its own, with code and all options.
func (b *Book) outlineOf(cl *Class) *Class {
	if cl.outline != nil {
		return cl.outline
	}
	key := outlineKey{cl.Job, cl.Type(), fmt.Sprint(cl.Demand), cl.Original(), cl.Group()}
	if b.outlines == nil || len(b.outlines) >= maxOutlines {
		b.outlines = map[outlineKey]*Class{}
	}
	if b.outlines[key] == nil {
		b.outlines[key] = &Class{Job: cl.Job, Demand: cl.Demand}
		b.outlines[key].Def.Options.Group = cl.Def.Options.Group
		b.outlines[key].original = cl.Original()
	}
	cl.outline = b.outlines[key]
	return cl.outline
}
