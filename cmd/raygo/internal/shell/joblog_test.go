package shell

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// As GNU parallel writes it.
const savedLog = jobLogHeader + "\n" +
	"1\t:\t1798307395.289\t     0.016\t0\t0\t0\t0\techo 'it'\"'\"'s'\n" +
	"3\t:\t1798307395.311\t     0.010\t0\t0\t3\t0\techo c\n"

func TestResume(t *testing.T) {
	const inputs = "it's b c"
	for name, c := range map[string]struct {
		log, command, inputs string
		resume               Resume
		runs                 string
	}{
		"logged":        {savedLog, "echo", inputs, ResumeLogged, "b"},
		"failed":        {savedLog, "echo {}", inputs, ResumeFailed, "b c"},
		"anew":          {savedLog, "echo", inputs, ResumeNone, inputs},
		"empty":         {"", "echo", inputs, ResumeLogged, inputs},
		"a longer list": {savedLog, "echo", "a " + inputs + " c", ResumeLogged, "a b c"},
		"a torn line":   {savedLog + "2\t:\t17", "echo", inputs, ResumeLogged, "b"},
		"edited": {
			"\ufeff" + strings.ReplaceAll(strings.TrimSpace(savedLog), "\n", "\r\n\r\n"),
			"echo", inputs, ResumeLogged, "b",
		},
	} {
		path := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(path, []byte(c.log), 0o600); err != nil {
			t.Fatal(err)
		}
		template, _ := NewTemplate([]string{c.command}, "{}", 1)
		run := func(resume Resume) string {
			log, err := OpenJobLog(path, resume, template)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			defer log.Close()
			var ran []string
			for i, input := range strings.Fields(c.inputs) {
				if cmd, _ := template.fill(texts(input), i+1, 1); !log.skips(cmd.shown) {
					ran = append(ran, input)
					log.add(&Result{Seq: i + 1, Command: cmd.shown})
				}
			}
			return strings.Join(ran, " ")
		}
		if got := run(c.resume); got != c.runs {
			t.Errorf("%s: ran %q, want %q", name, got, c.runs)
		}
		if got := run(ResumeLogged); got != "" {
			t.Errorf("%s: the second resume ran %q", name, got)
		}
	}
}

func TestALogOfAnotherCommandIsNotResumed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	os.WriteFile(path, []byte(savedLog), 0o600)
	template, _ := NewTemplate([]string{"cat {}"}, "{}", 1)
	_, err := OpenJobLog(path, ResumeLogged, template)
	if text, _ := os.ReadFile(path); err == nil || string(text) != savedLog {
		t.Errorf("got %v, and the file has %q", err, text)
	}
}

func TestAnotherFileIsNotTakenForAJobLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "notes")
	os.WriteFile(path, []byte("my notes"), 0o600)
	template, _ := NewTemplate([]string{"echo"}, "{}", 1)
	_, err := OpenJobLog(path, ResumeNone, template)
	if text, _ := os.ReadFile(path); err == nil || string(text) != "my notes" {
		t.Errorf("got %v, and the file has %q", err, text)
	}
}
