package runcmd

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
)

// needsCgo is a template for go list that prints the packages which do not work without cgo. net
// and os/user have a version in pure Go.
const needsCgo = `{{if .Standard}}` +
	`{{if eq .ImportPath "plugin" "runtime/race" "runtime/msan" "runtime/asan"}}{{.ImportPath}}{{end}}` +
	`{{else if or .CgoFiles .SwigFiles .SwigCXXFiles}}{{.ImportPath}}{{end}}`

// cgoPackages lists the packages of a program that use cgo. A trial build without cgo would not
// tell, because some packages then compile to stubs that fail at run time.
func (b *building) cgoPackages(ctx context.Context, pkg string, env []string) []string {
	c := exec.CommandContext(ctx, "go", slices.Concat([]string{"list", "-e", "-deps", "-f", needsCgo}, b.flags,
		[]string{pkg})...)
	c.Env = slices.Concat(os.Environ(), env, []string{"CGO_ENABLED=1"})
	out, _ := c.Output() // The build reports what is wrong.
	return strings.Fields(string(out))
}

// cgoSettings returns the environment variables that decide whether a build uses cgo. A program in
// pure Go is linked statically, so that it runs on any Linux.
func (b *building) cgoSettings(ctx context.Context, pkg string) []string {
	userDecides := os.Getenv("CGO_ENABLED") != "" || strings.Contains(os.Getenv("GOFLAGS"), "linkmode")
	if userDecides || runtime.GOOS != "linux" || len(b.cgoPackages(ctx, pkg, nil)) > 0 {
		return nil
	}
	return []string{"CGO_ENABLED=0"}
}

// crossSettings returns the environment variables of a build for another platform. That uses cgo
// only if the user has named a C compiler for the platform.
func (b *building) crossSettings(ctx context.Context, pkg, goos, arch string) []string {
	env, variable := []string{"GOOS=" + goos, "GOARCH=" + arch}, "CC_FOR_"+goos+"_"+arch
	if compiler := os.Getenv(variable); compiler != "" {
		return append(env, "CGO_ENABLED=1", "CC="+compiler)
	}
	if users := b.cgoPackages(ctx, pkg, env); len(users) > 0 {
		fmt.Fprintf(b.notes, "raygo: %s uses cgo, which is off for %s/%s: set $%s to a C compiler for that platform\n",
			users[0], goos, arch, variable)
	}
	return append(env, "CGO_ENABLED=0")
}
