package bundle

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestAnUnnamedDirectoryKeepsItsSecrets(t *testing.T) {
	top := t.TempDir()
	t.Setenv("GIT_CEILING_DIRECTORIES", filepath.Dir(top))
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	err := os.CopyFS(top, fstest.MapFS{
		".gitignore":     {Data: []byte(".env\n*.pem\n.wanted\n")},
		"app/.gitignore": {Data: []byte("data/\nout/*\n")},
		"app/.rayignore": {Data: []byte("!.wanted\n!.asked\n.*ignore\n")},

		"app/.env": {}, "app/.settings/a": {}, "app/.wanted": {}, "app/key.pem": {},
		"app/data/tracked": {}, "app/data/other": {}, "app/out/old": {},
		"app/.env.local": {}, "app/.env.tracked": {}, "app/.python-version": {},
		"app/.envrc": {}, "app/.settings/secrets": {}, "app/.untracked/a": {}, "app/.asked/a": {},
	})
	if err != nil {
		t.Fatal(err)
	}
	check := func(want string) {
		t.Helper()
		listing, err := ListUnnamed(t.Context(), filepath.Join(top, "app"))
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(listing.Dirs, "/ ") + "/"
		for _, f := range listing.Files {
			got += " " + f.Name
		}
		if got != want {
			t.Errorf("it sends %q, not %q", got, want)
		}
	}
	check(".asked/ out/ .asked/a .python-version .wanted key.pem")
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	git := exec.Command("sh", "-c", "git init && git add --force app/data/tracked app/.env.tracked app/.settings/a")
	git.Dir = top
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	check(".asked/ .settings/ data/ out/ .asked/a .env.tracked .python-version .settings/a .wanted data/tracked")
}
