package conns

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
)

func (p *Proc) decodeForget(b []byte) error {
	local, err := ipc.ParseForget(b)
	if err == nil {
		p.forgetClass(local)
	}
	return err
}

// forgetClass frees one of the process's own class numbers, if that is in use, and releases the job's class.
func (p *Proc) forgetClass(local uint32) {
	id, defined := p.classes[local]
	if !defined {
		return
	}
	delete(p.classes, local)
	delete(p.keeps, local)
	delete(p.requests, local)
	delete(p.actorClasses, local)
	p.batch.do(p.table.Loop) // it may have calls of the class
	p.table.Loop.Turn(func() { p.job.ReleaseClasses(id) })
}

// releaseClasses releases all classes that the process has defined, once its connection has ended.
func (p *Proc) releaseClasses() {
	if ids := slices.Sorted(maps.Values(p.classes)); len(ids) > 0 {
		p.table.Loop.Turn(func() { p.job.ReleaseClasses(ids...) })
	}
}
