package transcript

import (
	"reflect"
	"testing"

	"github.com/raygo/raygo/internal/msg"
)

func TestRenamedTypesAndFieldsKeepTheirNamesInRecordings(t *testing.T) {
	for line, event := range map[string]msg.Event{
		"peerUp peer=a resting=true": &msg.PeerUp{Peer: "a", IdleLink: true},
		"peerDead peer=a word=5":     &msg.PeerDead{Peer: "a", Notice: msg.ProofPerson},
		"directoryRecover":           &msg.RegistryRecover{},
	} {
		if got, err := parseEvent(line); err != nil || !reflect.DeepEqual(got, event) {
			t.Errorf("%q is read as %+v: %v", line, got, err)
		}
		if got := Text(event); got != line {
			t.Errorf("%q is written as %q", line, got)
		}
	}
}
