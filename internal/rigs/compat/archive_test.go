//go:build slow

package compat

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/mod/semver"
)

var python = flag.String("python", "", "a Python 3.14 that has the package's dependencies")

// The releases that first stored these things.
const (
	withKeys        = "0.0.0" // the commit a1bd11c; also membership, invites, peers.json and the config file
	withJobs        = "0.1.0" // also the history and recordings
	withActors      = "0.2.0" // also groups, tokens, listen.json, submitted programs and the state of raygo up
	withCheckpoints = "0.3.0" // also the name registry and a job's files
	withFolders     = "0.4.0" // the records of kept folders
	withUpgrades    = "0.6.0" // also the cache
)

// A release is an unpacked archive of testdata.
type release struct {
	version string
	dir     string
}

// eachRelease runs a test on a fresh copy of each archive, from the given release on.
func eachRelease(t *testing.T, first string, test func(*testing.T, release)) {
	t.Helper()
	if *python == "" {
		t.Skip("-python names no interpreter: use .ci/run compat")
	}
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the archives have executables for linux/amd64")
	}
	archives, _ := filepath.Glob("testdata/*.tar.xz")
	if len(archives) == 0 {
		t.Fatal("testdata has no archives")
	}
	for _, archive := range archives {
		r := release{version: strings.TrimSuffix(filepath.Base(archive), ".tar.xz")}
		if r.since(first) {
			t.Run(r.version, func(t *testing.T) {
				t.Parallel()
				r.dir = unpack(t, archive)
				test(t, r)
			})
		}
	}
}

func unpack(t *testing.T, archive string) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "rc") // short: it is part of a socket's path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		exec.Command("chmod", "-R", "u+w", dir).Run() // unpacked code is read-only
		os.RemoveAll(dir)
	})
	if out, err := exec.Command("tar", "--no-same-owner", "-xpJf", archive, "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", archive, err, out)
	}
	return dir
}

// since reports whether this is the given release or a later one.
func (r release) since(first string) bool { return semver.Compare("v"+r.version, "v"+first) >= 0 }

func (r release) path(name string) string { return filepath.Join(r.dir, name) }

// fact returns something that the release has printed while it was frozen.
func (r release) fact(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(r.path("facts/" + name))
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// peerID returns the ID that a machine's peer had.
func (r release) peerID(t *testing.T, machine string) string {
	t.Helper()
	return decode[struct{ ID string }](t, r.fact(t, machine+".json")).ID
}

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in:\n%s", err, text)
	}
	return value
}

func equal(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n%s\nwant:\n%s", what, got, want)
	}
}
