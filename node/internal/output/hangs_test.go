package output

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
)

func TestWorkersGoOnWhileAWriteHangs(t *testing.T) {
	l, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	l.patience = time.Millisecond
	l.mu.Lock() // as a write on a hung disk does
	for _, line := range []string{"one", "two"} {
		if err := l.Write(Worker{ID: 1}, model.TaskID{1}, "f", []byte(line)); !errors.Is(err, errHangs) {
			t.Errorf("write %s: %v", line, err)
		}
	}
	flushed := l.backlog.flushed
	l.mu.Unlock()
	<-flushed
	if text, err := os.ReadFile(l.order[0].path); string(text) != "one\ntwo\n" {
		t.Errorf("afterwards the log has %q, %v", text, err)
	}
}
