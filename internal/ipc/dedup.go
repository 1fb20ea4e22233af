package ipc

import "github.com/raygo/raygo/internal/model"

// A proxy makes each call of an actor with checkpoints count once, although it may have to send it again. Only
// proxies use these frames. Between a proxy and the actor's job:
//
//  1. Its first frames are a ProxyAttach, and a Want of its receipt (model.Receipt). The value of that is a
//     model.VisitState. If the receipt fails, there is no visitor, and the proxy sends no call twice.
//  2. It submits each call under an ID of the visitor, which is the same each time. The job answers a call that
//     it has already with the result of that.
//  3. It sends a LetGo of the result once the caller's job will not send the call again.
//
// Between a proxy and the caller's job:
//
//  1. Its checkpoint names the visitor. From then on the job sends an interrupted call to the next incarnation.
//  2. It sends a Want with model.WantLogged for each call's result. The answer to that is a Logged frame.

// ProxyAttach has a proxy attach to an actor's job in the name of a visitor.
type ProxyAttach struct {
	// Visitor is the ID that the proxy has drawn for its visitor.
	Visitor model.ProcID `cbor:"1,keyasint"`
	// Actor is the actor that the proxy calls.
	Actor model.TaskID `cbor:"2,keyasint"`
	// Award is that of the proxy's incarnation. One with a higher award supersedes it.
	Award uint32 `cbor:"3,keyasint"`
	// Begins asks the job to make the visitor. Without it, the job must have that already.
	Begins bool `cbor:"4,keyasint,omitempty"`
}
