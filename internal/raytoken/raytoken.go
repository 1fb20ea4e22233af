// Package raytoken locates Ray's authentication token, so that peers can hide it from tasks and from other members.
// A cluster's key may be derived from it: see member.DeriveAuthority.
package raytoken

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	variable     = "RAY_AUTH_TOKEN"
	pathVariable = "RAY_AUTH_TOKEN_PATH"
)

// Without returns an environment of NAME=value without the token, and without the name of its file.
func Without(environment []string) []string {
	return slices.DeleteFunc(slices.Clone(environment), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return name == variable || name == pathVariable
	})
}

// Files lists the files in which this process would find a token.
func Files() (files []string) {
	home, _ := os.UserHomeDir() // without one, only a named file is found
	for _, path := range []string{os.Getenv(pathVariable), "~/.ray/auth_token"} {
		if rest, ok := strings.CutPrefix(path, "~/"); ok {
			path = home + "/" + rest
		}
		path, err := filepath.Abs(path)
		if err != nil {
			continue
		}
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			files = append(files, path)
		}
	}
	return files
}
