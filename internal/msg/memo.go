package msg

import "github.com/raygo/raygo/internal/model"

// Memo asks whether a task's result is known; the answer is MemoAnswer.
type Memo struct {
	Task   model.TaskID
	Award  uint32
	Class  ClassID
	Args   []byte
	Values []Resolved
	// Sources say where the stored ones among the Values are.
	Sources []Source
	// Again says that the task has asked before. Confirmed has the bytes of its worker's confirmation, or is nil.
	Again     bool
	Confirmed []byte
}

// MemoAnswer answers Memo: a value found, or nothing (Kind None).
type MemoAnswer struct {
	Task  model.TaskID
	Award uint32
	// Value, if it is stored and has no Holder, is that of an earlier task of the job.
	Value Value
	// Holder is the peer that has read Value into its store, as the task's own result. With a Holder but no Value, the
	// owner only opens the job at that peer, and another answer follows.
	Holder string
	// OnDisk says that the results of such calls are cached on disks, so that a peer which joins later may have one.
	OnDisk bool
	// Args, if set, replace the task's arguments at its worker. They offer results that the worker has to confirm.
	Args []byte
}

// MemoKeep offers the result of a task that Memo was asked about.
type MemoKeep struct {
	Task  model.TaskID
	Value Value
}

// formatConfirmation is FormatMemo of internal/ipc.
const formatConfirmation = 255

// IsConfirmation reports whether a worker has returned the value to accept what MemoAnswer.Args have offered.
func (v *Value) IsConfirmation() bool { return v.Kind == Inline && v.Format == formatConfirmation }
