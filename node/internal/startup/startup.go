// Package startup defines the errors with which a peer refuses to start.
package startup

import (
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// ErrInUse is wrapped when another peer serves the socket or the data
// directory.
var ErrInUse = errors.New("in use by another peer")

// ErrConfig is wrapped by errors about the configuration.
var ErrConfig = errors.New("bad configuration")

// OrChoose adds advice to an error from listening, if the address is in use or is not this machine's. The advice is to
// choose another with the given flag. Other errors, and nil, are returned unchanged.
func OrChoose(err error, flag string) error {
	switch {
	case errors.Is(err, unix.EADDRINUSE):
		return fmt.Errorf("%w: stop the program that listens there, or choose another address or port with %s (port "+
			"0 is one that is free)", err, flag)
	case errors.Is(err, unix.EADDRNOTAVAIL):
		return fmt.Errorf("%w: no interface of this machine has that address; choose another with %s", err, flag)
	}
	return err
}
