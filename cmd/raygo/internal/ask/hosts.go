package ask

import (
	"context"

	"github.com/raygo/raygo/internal/hostnames"
	"github.com/raygo/raygo/internal/ipc"
)

// Hosts returns the host names of the cluster's peers. It is empty if they all share one host, or if
// the peer cannot say. Output then has only IDs.
func (c *Client) Hosts(ctx context.Context) hostnames.Map {
	hosts, _ := One[hostnames.Map](ctx, c, ipc.Query{Op: ipc.QueryHosts})
	return hosts
}
