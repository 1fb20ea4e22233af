package history

import (
	"fmt"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

func TestGist(t *testing.T) {
	for _, c := range []struct{ a, b, gist string }{
		{"no row 17 in table users", "no row 4 in table users", "no row # in table users"},
		{"x is -3.5e-07", "x is 12", "x is #"},
		{"dial 10.0.0.1:4001: refused", "dial [::1]:80: refused", ""},
		{"dial 10.0.0.1:4001: refused", "dial 192.168.7.12:80: refused", "dial #: refused"},
		{"dial [fe80::ab]:80: refused", "dial [2001:db8::1]:443: refused", "dial [#]:#: refused"},
		{"task 4f1bc0de9a failed", "task 00aa failed", "task # failed"},
		{"open /tmp/x1/out.txt", "open /tmp/x2/out.txt", "open /tmp/#/out.txt"},
		{"größe 5", "größe 6", "größe #"},
		{"a-b is no name", "a-b is no name", "a-b is no name"},
		{"", "", ""},
	} {
		a, b := gist(c.a), gist(c.b)
		if (a == b) != (c.gist != "" || c.a == "") || c.gist != "" && a != c.gist {
			t.Errorf("%q is %q, %q is %q, want %q", c.a, a, c.b, b, c.gist)
		}
	}
}

// failure is a group of one.
func failure(kind, message, task string, at time.Time) *ipc.FailureGroup {
	return &ipc.FailureGroup{Type: kind, Message: message, Count: 1, TaskID: task, First: at, Last: at}
}

// What the last of several attempts says is what the first one said.
func TestTriesAreOneGroup(t *testing.T) {
	var fs Failures
	fs.Add(failure("WORKER_CRASHED", "its worker process 12 ended: exit code 1", "t", time.Unix(1, 0)))
	fs.Add(failure("WORKER_CRASHED", "after 2 attempts: its worker process 15 ended: on host b: exit code 1",
		"t", time.Unix(2, 0)))
	if got := fs.List(); len(got) != 1 || got[0].Count != 2 {
		t.Errorf("they are %+v", got)
	}
}

func TestFailuresAreGrouped(t *testing.T) {
	at := func(s int) time.Time { return time.Unix(int64(s), 0) }
	var fs Failures
	fs.Add(failure("TASK_ERROR", "row 7 is bad", "t7", at(7)))
	fs.Add(failure("TASK_ERROR", "row 3 is bad", "t3", at(3)))
	fs.Add(failure("TASK_TIMEOUT", "row 3 is bad", "t9", at(9)))
	got := fs.List()
	want := ipc.FailureGroup{
		Type: "TASK_ERROR", Message: "row 3 is bad", Count: 2, TaskID: "t3", First: at(3), Last: at(7),
	}
	if len(got) != 2 || got[0] != want {
		t.Errorf("they are %+v, want first %+v", got, want)
	}
	for i := range 3 * maxFailureGroups {
		name := fmt.Sprintf("%c%c", 'a'+i/26, 'a'+i%26)
		fs.Add(failure("TASK_ERROR", name, name, at(100+i)))
	}
	n, others := 0, 0
	for _, g := range fs.List() {
		n += g.Count
		if g.Type == ipc.OtherFailures {
			others = g.Count
		}
	}
	if len(fs) != maxFailureGroups+1 || n != 3+3*maxFailureGroups || others != 2*maxFailureGroups+2 {
		t.Errorf("%d groups of %d failures, %d of them together", len(fs), n, others)
	}
}
