package raygo

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// PrivateEnv names the environment variable that lists variables to hide from tasks, separated by
// commas. See KeepPrivate.
const PrivateEnv = "RAYGO_PRIVATE_ENV"

// KeepPrivate hides environment variables from tasks, such as credentials that only the driver
// needs. In a name, * matches any text, as in "AWS_*"; "*" alone hides all. $RAYGO_PRIVATE_ENV adds
// more names.
//
// On other machines PATH, HOME and similar variables keep their local values. Variables that begin
// with RAYGO_ are not passed on, except RAYGO_HINTS. To set a variable for some tasks only, use
// Env.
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

// environment returns env without the variables that are hidden from tasks.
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
