package ipc

import (
	"reflect"
	"testing"

	"github.com/raygo/raygo/internal/model"
)

func FuzzMemoCall(f *testing.F) {
	const head = 6 // of an inline argument
	sample := MemoCall{Whole: true, Refs: []model.ObjectID{{1}}, Inputs: []string{"data/", "*.csv"}}
	f.Add(sample.AppendArg(nil)[head:])
	sample.Batch, sample.Offers = 7, [][]byte{{1, 2}}
	f.Add(sample.AppendArg(nil)[head:])
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		m, err := ParseMemoCall(b)
		if err != nil {
			return
		}
		args, err := ParseArgs(appendIDs(m.AppendArg([]byte{1}), nil))
		if err != nil {
			t.Fatal(err)
		}
		own, encoded := CutMemoCall(args.List)
		if again, err := ParseMemoCall(encoded); err != nil || len(own) > 0 || !reflect.DeepEqual(again, m) {
			t.Errorf("%+v came back as %+v, beside %d arguments: %v", m, again, len(own), err)
		}
	})
}

func FuzzMemoNote(f *testing.F) {
	f.Add(AppendMemoNote(nil, &MemoNote{Conditions: []byte{1}, Refusal: "a", Changed: "b"})[headerLen:])
	f.Fuzz(func(t *testing.T, b []byte) {
		n, err := ParseMemoNote(b)
		if err != nil {
			return
		}
		again, err := ParseMemoNote(AppendMemoNote(nil, &n)[headerLen:])
		if err != nil || !reflect.DeepEqual(again, n) {
			t.Errorf("%+v came back as %+v: %v", n, again, err)
		}
	})
}
