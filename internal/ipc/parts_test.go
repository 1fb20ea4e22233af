package ipc

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func TestALongExecuteArrivesWhole(t *testing.T) {
	both(t, func(t *testing.T, pair func(testing.TB, int) (*Conn, *Conn)) {
		peer, worker := pair(t, 0)
		worker.joins = true
		call := Execute{Args: Args{Raw: AppendArgs(nil, nil, nil)}}
		call.Values = []Resolved{{Value: Value{Kind: ValueInline}}}
		fits := MaxFrame + 4 - len(AppendExecute(nil, &call))
		for _, size := range []int{fits, fits + 1, fits + 2, fits + partSize + 1, 10} {
			value := make([]byte, size)
			rand.NewChaCha8([32]byte{}).Read(value)
			call.Values[0].Value.Bytes = value
			peer.Send(func(b []byte) []byte { return AppendExecute(End(Begin(b, TypeRecall)), &call) })
			if kind, p, err := worker.Read(); kind != TypeRecall || len(p) > 0 {
				t.Fatalf("%d bytes: the frame before has type %d and %d bytes: %v", size, kind, len(p), err)
			}
			kind, p, err := worker.Read()
			if err != nil || kind != TypeExecute {
				t.Fatalf("%d bytes: a frame of type %d: %v", size, kind, err)
			}
			if got, err := ParseExecute(p); err != nil || !bytes.Equal(got.Values[0].Value.Bytes, value) {
				t.Fatalf("%d bytes: the value has changed: %v", size, err)
			}
			if call.Size() != len(p)+1 {
				t.Errorf("Size is %d for a payload of %d bytes", call.Size(), len(p))
			}
		}
	})
}

func TestPartsWithoutEndAreRefused(t *testing.T) {
	var j joiner
	for range MaxJoined/partSize + 1 {
		if j.add([]byte{1}) != nil {
			return
		}
	}
	t.Errorf("%d parts were taken", len(j.parts))
}
