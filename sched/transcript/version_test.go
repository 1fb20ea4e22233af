package transcript

import (
	"fmt"
	"strings"
	"testing"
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
