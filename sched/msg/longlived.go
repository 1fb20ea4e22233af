package msg

import raygo "github.com/raygo/raygo"

// MaxClassID is the highest number that the core's caller may give to a class.
const MaxClassID ClassID = 1<<31 - 1

// Next is the number after id. After MaxClassID they begin again, so it may still be in use.
func (id ClassID) Next() ClassID { return id%MaxClassID + 1 }

// ClassesReleased says that no more calls of some classes will come, unless they are defined again. As an
// event it speaks for this peer's processes. As a message it has its sender's numbers, and needs FeatureGrace.
type ClassesReleased struct {
	Classes []ClassID `cbor:"1,keyasint"`
}

// ClassesFreed says that the core has dropped some classes of a job.
type ClassesFreed struct {
	Job     raygo.JobID
	Classes []ClassID
}

// Resumption ties a driver of a detached job to its earlier processes: see job.Resume.
type Resumption struct {
	First raygo.ProcID `cbor:"1,keyasint"`
	Done  bool         `cbor:"2,keyasint,omitempty"` // it holds all that it needs of theirs
}

func (*ClassesReleased) event()   {}
func (*ClassesReleased) message() {}
func (*ClassesFreed) effect()     {}
