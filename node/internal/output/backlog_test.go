package output

import (
	"os"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
)

func TestLinesWaitForTheDiskAndALossIsNamed(t *testing.T) {
	l := someLogs(t)
	w := Worker{ID: 1, Job: model.NewJobID()}
	long := strings.Repeat("x", maxBacklog)
	os.Remove(l.dir)
	for _, line := range []string{"one", long, "lost", "lost too"} {
		if l.Write(w, model.TaskID{}, "", []byte(line)) == nil || l.CatchUp() == nil {
			t.Fatal("a write is reported as done")
		}
	}
	os.Mkdir(l.dir, 0o700)
	if err := l.CatchUp(); err != nil {
		t.Fatal(err)
	}
	say(t, l, w, model.TaskID{}, "two")
	var got string
	for _, f := range l.order {
		b, _ := os.ReadFile(f.path)
		got += strings.Replace(string(b), long, "long", 1)
	}
	if got != "one\nlong\n"+linesLost+"\ntwo\n" {
		t.Fatalf("%.200q", got)
	}
}
