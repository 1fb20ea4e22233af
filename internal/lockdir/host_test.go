package lockdir

import "testing"

func TestAHostOwnsOnlyItsDirectories(t *testing.T) {
	for _, prefix := range []string{"", "spill-"} {
		hosts := []Names{{prefix, "a", true}, {prefix, "b", true}, {prefix, "server", false}}
		for _, maker := range hosts {
			for _, sweeper := range hosts {
				if name := maker.Prefix() + "123"; sweeper.Own(name) != (maker == sweeper) {
					t.Errorf("%s made %s; %s would sweep it: %v", maker.host, name, sweeper.host, maker != sweeper)
				}
			}
		}
	}
}
