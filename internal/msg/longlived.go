package msg

import "github.com/raygo/raygo/internal/model"

// MaxClassID is the highest number that the core's caller may give to a class.
const MaxClassID ClassID = 1<<31 - 1

// Next is the number after id. After MaxClassID they begin again, so it may still be in use.
func (id ClassID) Next() ClassID { return id%MaxClassID + 1 }

// ClassesReleased says that no more tasks of some classes will be submitted, unless the classes are
// defined again. As an event it comes from this peer's processes. As a message it uses its sender's
// class numbers.
type ClassesReleased struct {
	Classes []ClassID `cbor:"1,keyasint"`
}

// ClassesFreed says that the core has dropped some classes of a job.
type ClassesFreed struct {
	Job     model.JobID
	Classes []ClassID
}

// Resumption ties a driver of a detached job to its earlier processes: see job.Resume.
type Resumption struct {
	// First is the process ID of the driver's first attachment.
	First model.ProcID `cbor:"1,keyasint"`
	// Done says that the driver has borrowed all that it still needs, so the holds of its earlier
	// attachments can be released.
	Done bool `cbor:"2,keyasint,omitempty"`
}

// ProxyAttach has a proxy of another job attach in the name of a visitor: see job.ProxyAttach.
// ipc.ProxyAttach explains the fields.
type ProxyAttach struct {
	Visitor model.ProcID `cbor:"1,keyasint"`
	Actor   model.TaskID `cbor:"2,keyasint"`
	Award   uint32       `cbor:"3,keyasint"`
	Begins  bool         `cbor:"4,keyasint,omitempty"`
}

func (*ClassesReleased) event()   {}
func (*ClassesReleased) message() {}
func (*ClassesFreed) effect()     {}
