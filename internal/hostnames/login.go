package hostnames

import (
	"os"
	"os/user"
	"strconv"
	"strings"
)

// Login names an account of this machine as NAME@HOST.
func Login(uid int) string {
	name := strconv.Itoa(uid) // a container's user often has no name
	if account, err := user.LookupId(name); err == nil {
		name = account.Username
	}
	host, _ := os.Hostname() // the name alone still helps
	host, _, _ = strings.Cut(host, ".")
	return name + "@" + host
}
