package python

import (
	"errors"
	"slices"
	"strconv"
	"sync"

	"github.com/raygo/raygo/internal/jobdir"
)

// unpacked says where a job's archives are unpacked. Its mutex is never held during I/O.
type unpacked struct {
	mu     sync.Mutex
	places map[string]*place // by CID
	// dropped counts the calls of DropUnpacked. An archive that returns gets a new directory, since the old one may
	// still have what tasks wrote there.
	dropped int
}

type place struct {
	name    string
	jobDirs []string
}

// nameIn returns the name of an archive's directory in that of a job.
func (u *unpacked) nameIn(jobDir, archive, usual string) string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.places == nil {
		u.places = map[string]*place{}
	}
	p := u.places[archive]
	if p == nil {
		p = &place{name: usual}
		if u.dropped > 0 {
			p.name += "-" + strconv.Itoa(u.dropped)
		}
		u.places[archive] = p
	}
	if !slices.Contains(p.jobDirs, jobDir) {
		p.jobDirs = append(p.jobDirs, jobDir)
	}
	return p.name
}

// DropUnpacked forgets the files of an archive that no worker uses. The result removes those that no task has changed.
func (j *Job) DropUnpacked(archive string) (remove func() error) {
	u := &j.unpacked
	u.mu.Lock()
	defer u.mu.Unlock()
	p := u.places[archive]
	if p == nil {
		return func() error { return nil }
	}
	delete(u.places, archive)
	u.dropped++
	return func() (err error) {
		for _, jobDir := range p.jobDirs {
			err = errors.Join(err, jobdir.RemoveGiven(jobDir, p.name))
		}
		return err
	}
}
