package history

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/raygo/raygo/internal/atomicfile"
)

// HandOver copies the jobs of a closed archive into another, which may be open. That one has them,
// as its newest, from its next OpenFiles.
func HandOver(from, to string) error {
	names, err := os.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("hand over the history: %w", err)
	}
	first := uint64(time.Now().UnixNano()) // above the numbers that an archive counts up to
	for _, name := range names {
		var number uint64
		var job string
		if n, _ := fmt.Sscanf(name.Name(), "%16x-%s", &number, &job); n != 2 {
			continue
		}
		b, err := os.ReadFile(filepath.Join(from, name.Name()))
		if err == nil {
			err = os.MkdirAll(to, 0o700)
		}
		if err == nil {
			err = atomicfile.Write(filepath.Join(to, fmt.Sprintf("%016x-%s", first+number, job)), b)
		}
		if err != nil {
			return fmt.Errorf("hand over the history: %w", err)
		}
	}
	return nil
}
