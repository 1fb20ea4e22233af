package lockdir

import (
	"errors"
	"os"
	"sync"
	"testing"
)

func TestASharedDirectoryStaysUntilTheLastLetsGo(t *testing.T) {
	path := t.TempDir() + "/shared"
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range 300 {
				s, err := Share(path)
				if !s.There() {
					t.Errorf("a held directory is not there: %v", err)
				}
				s.Release()
			}
		})
	}
	wg.Wait()
	if _, err := os.Lstat(path); err == nil {
		t.Error("the directory is left")
	}
}

func TestShareRefusesWhatOthersMayHaveMade(t *testing.T) {
	t.Chdir(t.TempDir())
	names := []string{"link", "dangling", "file", "open"}
	err := errors.Join(os.Mkdir("own", 0o700), os.Symlink("own", "link"), os.Symlink("none", "dangling"),
		os.WriteFile("file", nil, 0o600), os.Mkdir("open", 0o700), os.Chmod("open", 0o777))
	if os.Getuid() == 0 {
		names = append(names, "theirs")
		err = errors.Join(err, os.Mkdir("theirs", 0o700), os.Chown("theirs", 12345, 12345))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if s, err := Share(name); err == nil {
			s.Release()
			t.Errorf("%s was accepted", name)
		}
	}
}
