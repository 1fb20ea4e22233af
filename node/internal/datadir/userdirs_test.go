package datadir

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestASquatterNeitherStopsNorExposesAPrivatePeer(t *testing.T) {
	tmp, theirs := t.TempDir(), t.TempDir()
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	t.Setenv("TMPDIR", tmp)
	link := fmt.Sprint(tmp, "/raygo-p", os.Geteuid())
	if err := os.Symlink(theirs, link); err != nil {
		t.Fatal(err)
	}
	d, err := Open("", true)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	hidden := d.user.prepare(slog.New(slog.DiscardHandler))
	covers := func(dir string) bool { return strings.HasPrefix(d.Path, dir+"/") }
	if slices.Contains(hidden, link) || !slices.ContainsFunc(hidden, covers) {
		t.Errorf("the peer is in %s, and this is hidden: %v", d.Path, hidden)
	}
}

func TestAHomeThatIsNotOursToWriteStaysAsItIs(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("XDG_DATA_HOME", "")
	err := os.Chmod(home, 0o500)
	if os.Geteuid() == 0 {
		err = os.Chown(home, 12345, 12345)
	}
	if err != nil {
		t.Fatal(err)
	}
	var u userDirs
	defer u.close()
	hidden := u.prepare(slog.New(slog.DiscardHandler))
	if made, _ := os.ReadDir(home); len(made) > 0 || !slices.Contains(hidden, ClientDir()) {
		t.Errorf("made %v, and hid %v", made, hidden)
	}
}
