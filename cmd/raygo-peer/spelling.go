package main

import (
	"fmt"
	"os"
	"os/user"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/raygo/raygo/internal/hostport"
)

// respell normalizes the settings in place: it expands ~ in paths, and turns host:port into multiaddrs.
func (s *settings) respell() error {
	n := &s.node
	paths := []*string{&n.DataDir, &n.Socket, &n.SpillDir, &n.Record, &n.ClusterKeyFile, &n.JoinFile}
	for _, list := range [][]string{n.Pythons, n.Hide} {
		for i := range list {
			paths = append(paths, &list[i])
		}
	}
	for _, path := range paths {
		expanded, err := expandPath(*path)
		if err != nil {
			return usagef("the path %s: %w", *path, err)
		}
		*path = expanded
	}
	for _, list := range [][]string{n.Listen, n.Announce} {
		for i := range list {
			list[i] = hostport.Multiaddr(list[i])
		}
	}
	for i := range n.Bootstrap {
		n.Bootstrap[i] = hostport.Peer(n.Bootstrap[i])
	}
	s.bridge = hostport.Peer(s.bridge)
	return nil
}

// pathKeys are the keys of a config file whose values are paths.
var pathKeys = []string{"data-dir", "socket", "spill-dir", "record", "cluster-key", "join-file", "python", "hide"}

// expandVariables replaces $NAME in a config file's paths, which no shell has seen. A path that
// exists with its dollar sign is taken as it is.
func expandVariables(value *yaml.Node) (err error) {
	for _, path := range append([]*yaml.Node{value}, value.Content...) {
		if _, missing := os.Lstat(path.Value); missing == nil {
			continue
		}
		path.Value = os.Expand(path.Value, func(name string) string {
			text := os.Getenv(name)
			if text == "" {
				err = fmt.Errorf("$%s is not set", name)
			}
			return text
		})
	}
	return err
}

// expandPath replaces ~, since no shell does so in a config file, in a systemd unit or after --flag=.
func expandPath(path string) (string, error) {
	if !strings.HasPrefix(path, "~") {
		return path, nil
	}
	name, _, _ := strings.Cut(path[1:], "/")
	rest := path[1+len(name):]
	if name == "" {
		home, err := os.UserHomeDir()
		return home + rest, err
	}
	owner, err := user.Lookup(name)
	if err != nil {
		return "", fmt.Errorf("%w; write ./%s for a folder of that name", err, path)
	}
	return owner.HomeDir + rest, nil
}
