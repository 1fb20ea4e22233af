package raygo

import (
	"sync/atomic"

	"github.com/raygo/raygo/internal/ipc"
)

// readers says who may read a value, which decides how it is encoded: see internal/ipc/govalues.go. The Code of a Go
// function's class is thisBuild or anyBuild, as one byte, and then the function's outline. That byte holds for the
// results, and for all that the task makes.
type readers uint8

const (
	thisBuild  readers = iota // Go's encoding
	anyBuild                  // CBOR, or a pair if CBOR would lose something
	olderBuild                // CBOR, which is all that a stored job of a release before 0.5.0 reads
	pythonCode                // CBOR, by the mapping that the manual gives
)

// callsPython says that the program has declared a Python function.
var callsPython atomic.Bool

// readers returns who may read the objects that the scope puts, and the results of its calls. Other programs get
// at a job's values by attaching to it, or through the actors of its namespace.
func (sc *scope) readers() readers {
	s := sc.s
	switch {
	case sc.task != nil && sc.task.class != nil:
		return min(sc.task.class.readers(), anyBuild)
	case s.isGuest() && s.welcome.Pairs != ipc.PairsRead:
		return olderBuild
	case s.welcome.Detached || s.namespace() != "" || s.conf.pythonDir != "" || callsPython.Load():
		return anyBuild
	}
	return thisBuild
}

// isGuest reports whether the job's workers may be of another build than this driver.
func (s *attachment) isGuest() bool { return s.conf.attach != "" && !s.beganJob }

// readers returns who may read the results of the class.
func (k *workerClass) readers() readers {
	switch {
	case k.class.Signature == "":
		return pythonCode
	case len(k.class.Code) == 0:
		return olderBuild
	}
	return min(readers(k.class.Code[0]), anyBuild)
}

// resultReaders returns who may read the call's results. A memoized one goes to later jobs of any kind.
func (c *call) resultReaders() readers {
	if c.co.wire.Memoize {
		return anyBuild
	}
	return min(c.sc.readers(), anyBuild)
}

// argumentReaders returns who reads the arguments that a call within the job has by value.
func (c *call) argumentReaders() readers {
	switch {
	case c.co.f.python:
		return pythonCode
	case c.sc.task == nil && c.sc.s.isGuest():
		return c.sc.readers()
	}
	return thisBuild
}
