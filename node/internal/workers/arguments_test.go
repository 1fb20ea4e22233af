package workers

import (
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

func TestAWorkerThatReadsNoPartsGetsOneFrameWithAFailure(t *testing.T) {
	value := ipc.Value{Kind: ipc.ValueInline, Bytes: make([]byte, 90_000)}
	for _, count := range []int{200, 3 * model.MaxArgs} {
		x := ipc.Execute{Args: ipc.Args{Raw: ipc.AppendArgs(nil, nil, nil)}}
		for range count {
			x.Values = append(x.Values, ipc.Resolved{Value: value})
		}
		failValues(&x, ipc.MaxFrame)
		frame := ipc.AppendExecute(nil, &x)
		got, err := ipc.ParseExecute(frame[5:])
		if err != nil || len(frame)-4 > ipc.MaxFrame || got.Values[0].Value.Kind != ipc.ValueFailed {
			t.Errorf("%d values: a frame of %d bytes: %v", count, len(frame), err)
		}
	}
}
