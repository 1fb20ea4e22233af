package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/node"
)

// dialPast starts a peer in this process that has the jobs of the user's ended private peers, and connects to it.
// Closing the client stops it.
func dialPast(ctx context.Context) (_ *ask.Client, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("open the history of private peers: %w", err)
		}
	}()
	dir, remove, err := node.SocketDir() // where other commands do not take it for a program's peer
	if err != nil {
		return nil, err
	}
	socket := filepath.Join(dir, "past.sock")
	n, err := node.New(node.Config{Private: true, ShowsPast: true, Socket: socket, HTTP: "off", CacheSize: -1})
	if err != nil {
		return nil, errors.Join(err, remove())
	}
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	ended := make(chan error, 1)
	go func() { ended <- n.Run(running, func(node.Ready) {}) }()
	stop := func() error {
		cancel()
		return errors.Join(<-ended, remove())
	}
	c, err := dialPrivate(ctx, socket) // New has opened the socket
	if err != nil {
		return nil, errors.Join(err, stop())
	}
	c.Past = true
	c.After(stop)
	return c, nil
}
