package raygo

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// PrivateEnv names the environment variable that lists, with commas, the names of
// others that tasks do not get. See KeepPrivate.
const PrivateEnv = "RAYGO_PRIVATE_ENV"

// KeepPrivate keeps variables of this process's environment from its tasks, which get
// all others: credentials that only the driver needs. In a name * stands for any
// text, as in "AWS_*"; "*" alone keeps all of them. $RAYGO_PRIVATE_ENV adds to it.
//
// On other machines tasks have PATH, HOME and what else describes a machine as it is
// there. Nobody gets variables that begin with RAYGO_. What only some tasks should
// see is an option of theirs, see Env.
func KeepPrivate(names ...string) InitOption {
	return func(c *config) error { return c.keepPrivate(names) }
}

func (c *config) keepPrivate(names []string) error {
	for _, name := range names {
		if _, err := path.Match(name, ""); err != nil || name == "" || strings.Contains(name, "=") {
			return fmt.Errorf("keep %q from tasks: want the name of a variable, in which * stands for any text", name)
		}
	}
	c.private = append(c.private, names...)
	return nil
}

// environment is what tasks get of env.
func (c *config) environment(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(kv string) bool {
		name, _, _ := strings.Cut(kv, "=")
		return strings.HasPrefix(name, "RAYGO_") && name != HintsEnv ||
			slices.ContainsFunc(c.private, func(pattern string) bool {
				match, _ := path.Match(pattern, name)
				return match
			})
	})
}
