// Package builds finds raygo's own commands as built for other platforms. 'raygo up' copies raygo-peer to its hosts,
// and the tasks of 'raygo exec' and 'raygo demo' run in raygo itself.
package builds

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// Own is what this program is built for.
const Own = runtime.GOOS + "/" + runtime.GOARCH

// Find returns the path of a command for target, such as linux/amd64. dir has the command for this platform. The
// error says how to get one.
func Find(command, target, dir string) (string, error) {
	goos, arch, _ := strings.Cut(target, "/")
	suffix := "-" + goos + "-" + arch
	release := "raygo-" + node.Version + suffix // an archive, and the folder in it
	home, _ := os.UserHomeDir()
	cache := filepath.Join(cmp.Or(home, "/"), ".cache", "raygo")
	cached := filepath.Join(cache, release, command)
	for _, name := range []string{
		filepath.Join(dir, "..", release, command), cached, filepath.Join(dir, command+suffix), command + suffix,
	} {
		if path, err := exec.LookPath(name); err == nil {
			return filepath.Abs(path)
		}
	}
	return "", fmt.Errorf("this machine has no %s for %s: unpack the release's %s.tar.gz in %s, or run in a checkout: "+
		"CGO_ENABLED=0 GOOS=%s GOARCH=%s go build -o %s ./cmd/%s",
		command, target, release, cache, goos, arch, cached, command)
}

// Offer gives the jobs of this process, and of its children, builds of raygo for the other platforms of the cluster
// at address. It notes those that it does not find.
func Offer(ctx context.Context, address string, notes io.Writer) error {
	if os.Getenv(raygo.BinariesEnv) != "" {
		return nil
	}
	self, err := platform.Executable()
	if err != nil {
		return err
	}
	targets, err := Platforms(ctx, address)
	if err != nil {
		return err
	}
	var found []string
	for _, target := range targets {
		if target == Own || !wellFormed.MatchString(target) {
			continue
		}
		path, err := Find("raygo", target, filepath.Dir(self))
		if err != nil {
			fmt.Fprintf(notes, "raygo: no tasks will run on peers of %s, since %v\n", target, err)
			continue
		}
		found = append(found, target+"="+path)
	}
	if len(found) == 0 {
		return nil
	}
	return os.Setenv(raygo.BinariesEnv, strings.Join(found, string(os.PathListSeparator)))
}

// wellFormed keeps what another peer says of itself from leading to other files.
var wellFormed = regexp.MustCompile(`^\w+/\w+$`)

// Platforms returns the sorted platforms of all live peers, as the peer at address lists
// them.
func Platforms(ctx context.Context, address string) ([]string, error) {
	c, err := ask.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	nodes, err := ask.List[ipc.NodeRow](ctx, c, ipc.Query{Op: ipc.QueryNodes, Limit: ask.AllRows})
	if err != nil {
		return nil, fmt.Errorf("ask which platforms there are: %w", err)
	}
	var all []string
	for i := range nodes.Rows {
		if p := nodes.Rows[i].Platform; nodes.Rows[i].Alive && p != "" && !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	slices.Sort(all)
	return all, nil
}
