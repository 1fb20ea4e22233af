package output

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
)

// Start is the position of a Reader that has read nothing.
const Start = "{}"

func (f *logFile) name() string { return filepath.Base(f.path) }

// Position says how far each file has been read. It stays valid when the peer restarts.
func (r *Reader) Position() string {
	if r.task.IsZero() { // a long job drops files without end
		kept := map[string]bool{gapTold: true}
		r.l.mu.Lock()
		for _, f := range r.l.order {
			kept[f.name()] = true
		}
		r.l.mu.Unlock()
		maps.DeleteFunc(r.done, func(name string, _ int64) bool { return !kept[name] })
	}
	text, _ := json.Marshal(r.done) // strings and numbers cannot fail
	return string(text)
}

// Resume makes a new Reader skip what another had read at its Position.
func (r *Reader) Resume(position string) error {
	var done map[string]int64
	if err := json.Unmarshal([]byte(position), &done); err != nil {
		return fmt.Errorf("continue reading output: malformed position: %w", err)
	}
	maps.Copy(r.done, done)
	return nil
}
