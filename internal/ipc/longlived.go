package ipc

import "github.com/raygo/raygo/internal/model"

// A peer whose Welcome has LongLived lets a process go on for months, in three ways.
//
// Its IDs do not run out. The process counts its calls and puts in 64 bits, and model.NumberedTask makes the IDs.
//
// Its classes go. Forget says that the sender will not use a class's number again before it has defined that
// anew. A process sends it for a class that it no longer calls, and a worker gets it for one without tasks.
//
// The driver of a detached job can send again what the job has not got. Its first frame is a Continue that
// names itself. It keeps each Submit and Put until the job's log has it. The answer to a Want of its receipt
// (model.Receipt) proves that for all frames before the Want. When it has attached again, it sends:
//
//  1. a Continue that names itself, a Continue that names its first attachment, and a Want of its receipt
//  2. if the receipt has a value, which is the ID of the last Submit or Put that the log has: those that came
//     after it, under their old IDs. What they make is held by the earlier attachment
//  3. a Borrow of all that it holds
//  4. a Continue with Done, which releases what the earlier attachments held
//
// If the receipt fails, the job cannot say what it lacks. The driver then sends nothing again, and its new
// attachment counts as its first.

// Continue ties a driver to its earlier attachments to a detached job. The comment above has the
// steps.
type Continue struct {
	// First is the process ID of the attachment that the frame names.
	First model.ProcID `cbor:"1,keyasint"`
	// Done says that the driver has borrowed all that it still holds.
	Done bool `cbor:"2,keyasint,omitempty"`
}

// AppendForget appends a Forget frame.
func AppendForget(b []byte, class uint32) []byte {
	b, at := Begin(b, TypeForget)
	return End(u32(b, class), at)
}

// ParseForget reads the payload of a Forget frame.
func ParseForget(p []byte) (class uint32, err error) {
	c := cursor{b: p}
	class = c.u32()
	return class, c.end("forget")
}
