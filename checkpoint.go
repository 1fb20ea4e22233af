package raygo

// The indices of the outcomes that are an actor's state. They name no object. See sdk/ipc/checkpoint.go.
const (
	CheckpointIndex     = HandleIndex - 1 // The actor goes on after it.
	LastCheckpointIndex = HandleIndex - 2 // The incarnation begins no more calls.
)

// What a peer asks of an actor with checkpoints, as the credit of its constructor's task.
const (
	AskCheckpoint     uint32 = 1
	AskLastCheckpoint uint32 = 2
)

// Checkpoints reports whether the options are those of an actor that saves its state.
func (o *Options) Checkpoints() bool { return o.Actor != nil && o.Actor.Checkpoint }
