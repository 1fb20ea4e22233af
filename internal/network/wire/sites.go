package wire

// OpImport has an ImportAsk as its Body, and is answered by an ImportAnswer.
const OpImport Op = 23

// ImportAsk offers to fetch an object or a program from another site, for all peers of the sender's site.
type ImportAsk struct {
	// Object is a hash of its name.
	Object uint64 `cbor:"1,keyasint"`
}

// ImportAnswer names the peer that has offered that first, which may be the sender.
type ImportAnswer struct {
	Peer string `cbor:"1,keyasint,omitempty"`
}
