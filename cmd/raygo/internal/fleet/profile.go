package fleet

import (
	"errors"
	"fmt"
	"os"
	"runtime/pprof"
)

// Profile starts a CPU profile of this process, in a new file in dir whose name begins with name.
// The file is complete once stop is called. If dir is empty, Profile does nothing.
func Profile(dir, name string) (stop func(), err error) {
	if dir == "" {
		return func() {}, nil
	}
	f, err := os.CreateTemp(dir, name+"-*.pprof")
	if err != nil {
		return nil, fmt.Errorf("make a profile: %w", err)
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(fmt.Errorf("make a profile: %w", err), f.Close())
	}
	return func() {
		pprof.StopCPUProfile()
		_ = f.Close()
	}, nil
}
