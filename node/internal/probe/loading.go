package probe

import "github.com/raygo/raygo/internal/ipc"

// TellsLoading notes that the worker's Hello has that field.
func (w *Worker) TellsLoading() { w.mayAskLoading.Store(true) }

// AskLoading has the worker bring IsLoading up to date. It does not wait. The Worker may be nil.
func (w *Worker) AskLoading() {
	if w != nil && w.mayAskLoading.Swap(false) {
		question := func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeStack, &ipc.Stack{AsksLoading: true}) }
		_ = w.conn.Send(question) // the worker's reader reports a failure
	}
}

// IsLoading is the worker's last answer to AskLoading. The Worker may be nil.
func (w *Worker) IsLoading() bool { return w != nil && w.isLoading.Load() }
