package workers

import "testing"

func TestAnErrorIsTracedToTheFileThatWasLeftBehind(t *testing.T) {
	left := []string{"src/lab/logger.py", "data", "raw/*.csv", "my notes.txt", "torch.log"}
	for line, want := range map[string]string{
		"ModuleNotFoundError: No module named 'lab.logger'":                 "src/lab/logger.py",
		"ImportError: cannot import name 'logger' from 'lab' (lab)":         "src/lab/logger.py",
		"ModuleNotFoundError: No module named 'torch'":                      "",
		"[Errno 2] No such file or directory: '/x/program/work/data/a.csv'": "data",
		"[Errno 2] No such file or directory: 'my notes.txt'":               "my notes.txt",
		"open ./raw/7.csv: no such file or directory":                       "raw/7.csv",
		"cat: /data/a.csv: No such file or directory":                       "",
		"ValueError: bad data":                                              "",
	} {
		if got := missedIn(line, left); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
