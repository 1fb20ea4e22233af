package conns

import (
	"reflect"
	"testing"

	"github.com/raygo/raygo/internal/msg"
)

func TestABatchJoinsOnlyNeighboursThatAreAlike(t *testing.T) {
	var b batch
	call := func(class msg.ClassID) msg.Submit {
		s := b.submit()
		s.Class, s.Args = class, []byte{byte(len(b.events))}
		b.events = append(b.events, s)
		return *s
	}
	result := func() msg.Result {
		r := b.result(1)
		r.Award = uint32(len(b.events))
		b.events = append(b.events, r)
		return *r
	}
	release := func() msg.Event {
		b.events = append(b.events, &msg.Release{})
		return &msg.Release{}
	}
	want := []msg.Event{
		new(call(1)), &msg.Submits{List: []msg.Submit{call(2), call(2), call(2)}},
		new(result()), release(), &msg.Results{List: []msg.Result{result(), result()}},
		&msg.Submits{List: []msg.Submit{call(2), call(2)}},
	}
	if got := b.joined(); !reflect.DeepEqual(got, want) {
		t.Errorf("the events are %#v", got)
	}
}
