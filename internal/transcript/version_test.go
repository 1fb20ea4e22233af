package transcript

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/msg"
)

func TestOnlyALaterVersionIsRefused(t *testing.T) {
	for version := range Version + 2 {
		text := "core self=a\n0s tick\n"
		if version > 0 {
			text = fmt.Sprintf("%s%d\n%s", versionLine, version, text)
		}
		err := Play(strings.NewReader(text), func(*Step) error { return nil })
		if refused := err != nil && strings.Contains(err.Error(), "newer release"); refused != (version > Version) ||
			err != nil && !refused {
			t.Errorf("version %d: %v", version, err)
		}
	}
}

func TestRetiredFieldsAreSkipped(t *testing.T) {
	const now = "directory status={}"
	for _, recorded := range []string{
		"directory poll=7 status={}", "directory status={polls=true} poll=7",
		`directory polled={poll=7 objection="a } b" members=[a b]} status={}`,
	} {
		m, err := parseNamed(recorded, messages)
		if err != nil {
			t.Errorf("%s: %v", recorded, err)
		} else if got := Text(m.Interface()); got != now {
			t.Errorf("%s is read as %q, want %q", recorded, got, now)
		}
	}
}

func TestARenamedTypeKeepsItsRecordedName(t *testing.T) {
	const recorded = "room round=7"
	if got := Text(&msg.Capacity{Round: 7}); got != recorded {
		t.Errorf("written as %q, want %q", got, recorded)
	}
	if _, err := parseNamed(recorded, messages); err != nil {
		t.Error(err)
	}
}
