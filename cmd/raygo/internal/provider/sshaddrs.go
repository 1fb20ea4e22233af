package provider

import (
	"context"
	"encoding/json"
	"net"
	"regexp"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/hostport"
)

// sshReady is shell code that answers with the line in which the host's peer has said that it is ready.
const sshReady = `echo "` + answer + `$(grep -s -m 1 '^{"ready"' "$dir/log")"`

var (
	tcpPort        = regexp.MustCompile(`/tcp/(\d+)/`)
	configuredHost = regexp.MustCompile(`(?m)^hostname (\S+)$`)
)

// Addrs returns the multiaddrs at which this machine may reach a host's peer, or none if that is not ready. The first
// has the name by which ssh reaches the host, since a cloud machine does not know its public address.
func (s *SSH) Addrs(ctx context.Context, m Machine) []string {
	var ready struct {
		ID    string
		Addrs []string
	}
	line, _ := script(ctx, m, sshReady) // Look reports a host that does not answer.
	if json.NewDecoder(strings.NewReader(line)).Decode(&ready) != nil {
		return nil
	}
	addrs := slices.DeleteFunc(ready.Addrs, func(a string) bool {
		return strings.HasPrefix(a, "/ip4/127.") || strings.HasPrefix(a, "/ip6/::1/")
	})
	config, _ := output(ctx, nil, "ssh", "-G", "--", m.Host) // Without it the peer's own addresses have to do.
	host, port := configuredHost.FindStringSubmatch(config), tcpPort.FindStringSubmatch(strings.Join(addrs, " "))
	if host == nil || port == nil {
		return addrs
	}
	outer := hostport.Multiaddr(net.JoinHostPort(host[1], port[1])) + "/p2p/" + ready.ID
	return slices.Compact(slices.Insert(addrs, 0, outer))
}
