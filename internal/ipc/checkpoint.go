package ipc

// An actor with ActorOptions.Checkpoint saves its state in its job.
//
// # Saving
//
// A checkpoint is an inline outcome with raygo.CheckpointIndex, whose bytes only the SDK reads. The job keeps
// its nested refs, so a large state is a Put that is nested in it. It is taken while no call runs, and
// after the Results of all calls whose changes it has. It travels in two ways:
//
//   - As the last outcome of a call's Result, whatever its status, if CheckpointEvery is 0 and the method is not
//     read-only. If the state cannot be saved, that outcome is a failure. The call then fails with it, and the
//     peer starts the actor again from the checkpoint before.
//   - As a Yield of the constructor's task: once before the Yield with index 0, and after each Credit for that
//     task. Its number is raygo.AskCheckpoint, which a worker may ignore if nothing has changed, or
//     raygo.AskLastCheckpoint. After the latter, the worker begins no more calls, and uses
//     raygo.LastCheckpointIndex. A failure in a Yield leaves the checkpoint before in place.
//
// # Restoring
//
// If the Execute of the constructor has a value for its own object raygo.CheckpointIndex, the worker makes the
// state from that, and does not run the constructor.
// An empty value for raygo.LastCheckpointIndex says that other code has saved the state, and goes on if this fails.
