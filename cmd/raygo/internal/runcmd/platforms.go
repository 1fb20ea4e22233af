package runcmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/raygo/internal/builds"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	raygo "github.com/raygo/raygo/sdk"
)

// parsePlatforms checks that each value of --platform has the form os/arch, and drops duplicates.
func parsePlatforms(list []string) ([]string, error) {
	var all []string
	for _, p := range list {
		goos, arch, ok := strings.Cut(p, "/")
		if !ok || goos == "" || arch == "" || strings.ContainsAny(arch, "/=:") {
			return nil, cli.Usagef("--platform %q is not of the form os/arch, such as linux/arm64", p)
		}
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	return all, nil
}

// builds cross-compiles the program into files next to binary, and returns the entry
// RAYGO_BINARIES=… that lists them, or "" if there are none. A platform that does not build is
// skipped with a note, unless byName says that the user asked for it.
func (b *building) builds(ctx context.Context, pkg, binary string, platforms []string, byName bool) (string, error) {
	var made []string
	for _, p := range platforms {
		if p == builds.Own {
			continue
		}
		goos, arch, _ := strings.Cut(p, "/")
		path := binary + "-" + goos + "-" + arch
		fmt.Fprintf(b.notes, "raygo: building %s for %s\n", filepath.Base(binary), p)
		err := b.buildWith(ctx, pkg, path, b.crossSettings(ctx, pkg, goos, arch))
		switch {
		case err == nil:
			made = append(made, p+"="+path)
		case byName || ctx.Err() != nil:
			return "", fmt.Errorf("for %s: %w", p, err)
		default:
			fmt.Fprintf(b.notes, "raygo: no tasks will run on peers of %s: %v\n", p, err)
		}
	}
	if len(made) == 0 {
		return "", nil
	}
	return raygo.BinariesEnv + "=" + strings.Join(made, string(os.PathListSeparator)), nil
}

// building holds the settings with which Go programs are built.
type building struct {
	// flags are passed to go build.
	flags []string
	// notes gets the messages for the user, and those of the compiler.
	notes io.Writer
}

// build makes the binary for this machine.
func (b *building) build(ctx context.Context, pkg, path string) error {
	return b.buildWith(ctx, pkg, path, b.cgoSettings(ctx, pkg))
}

// buildWith makes one binary, with additions to the environment.
func (b *building) buildWith(ctx context.Context, pkg, path string, env []string) error {
	args := append([]string{"build"}, b.flags...)
	return goBuild(ctx, append(args, "-o", path, pkg), append(os.Environ(), env...), b.notes)
}
