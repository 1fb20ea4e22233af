package inputs

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEachKindOfInputFollowsItsFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(path, text string) error {
		check(t, os.MkdirAll(filepath.Dir(path), 0o700))
		return os.WriteFile(path, []byte(text), 0o600)
	}
	for _, path := range []string{"config", "data/a", "logs/a.csv", "deep/a/b.txt", "large", "odd[1]"} {
		check(t, write(path, "1"))
	}
	check(t, os.Truncate("large", 1<<40)) // reading it would not end
	check(t, os.Symlink(".", "data/cycle"))
	names := []string{"config", "data/", "logs/*.csv", "deep/**/*.txt", "large", "odd[1]", "optional"}
	for _, step := range []struct {
		edit func() error
		want string
	}{
		{func() error { return write("config", "1") }, ""},
		{func() error { return write("config", "2") }, "config"},
		{func() error { return write("data/.hidden/b", "") }, "data/"},
		{func() error { return os.Rename("data/a", "data/c") }, "data/"},
		{func() error { return write("logs/a.txt", "") }, ""},
		{func() error { return write("logs/b.csv", "") }, "logs/*.csv"},
		{func() error { return write("deep/a/b/c.txt", "") }, "deep/**/*.txt"},
		{func() error { return os.Chtimes("large", time.Time{}, time.Unix(1, 0)) }, "large"},
		{func() error { return write("odd[1]", "2") }, "odd[1]"},
		{func() error { return write("optional", "") }, "optional"},
		{func() error { return os.Remove("optional") }, "optional"},
	} {
		before, err := Look(names)
		check(t, err)
		check(t, step.edit())
		after, err := Look(names)
		check(t, err)
		if got := Changed(names, before, after); got != step.want {
			t.Errorf("%q has changed, want %q", got, step.want)
		}
	}
}

func TestWhatIsNoLocalPathIsRefused(t *testing.T) {
	for _, name := range []string{"", "a\x00", "s3://b/key", "a name that is too long"} {
		if Validate([]string{name}, 16) == nil {
			t.Errorf("%q is accepted", name)
		}
	}
}
