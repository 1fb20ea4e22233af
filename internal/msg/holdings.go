package msg

// Holdings says what each user holds of one peer. A key is a hash of the user's name. A value has four times 16
// bits: from the lowest, the ten-thousandths of that peer's CPUs, memory, custom resources and GPUs. The map is
// never changed once it is made.
type Holdings = map[uint32]uint64

// PeerHoldings is what gossip has brought of the peers whose Holdings have changed. It may be seconds old.
type PeerHoldings struct{ ByPeer map[string]Holdings }

func (*PeerHoldings) event() {}
