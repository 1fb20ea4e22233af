package clustercmd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
)

func TestOnlyItsOwnerCanReadAFileWithASecret(t *testing.T) {
	out, err := os.Create(filepath.Join(t.TempDir(), "token"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	if err := out.Chmod(0o664); err != nil {
		t.Fatal(err)
	}
	cmd := &cobra.Command{}
	cmd.SetOut(out)
	if err := printSecret(cmd, &cli.Flags{}, "secret", "secret"); err != nil {
		t.Fatal(err)
	}
	if info, _ := out.Stat(); info.Mode().Perm() != 0o600 || info.Size() == 0 {
		t.Errorf("the file has the mode %v and %d bytes", info.Mode(), info.Size())
	}
}
