package node

import (
	"os"
	"path/filepath"

	"github.com/raygo/raygo/sdk/ipc"
)

// PrivateSockets lists the sockets of this user's private peers that have the same TMPDIR. The peer of
// one may have ended.
func PrivateSockets() []string {
	parent := privateParentIn(os.TempDir())
	if ipc.CheckSocketDir(filepath.Join(parent, "any")) != nil { // another user could have put them there
		return nil
	}
	dirs, _ := os.ReadDir(parent) // then there are none
	var sockets []string
	for _, dir := range dirs {
		socket := filepath.Join(parent, dir.Name(), "peer.sock")
		if target, err := os.Readlink(socket); err == nil { // see socketIn
			socket = target
		}
		if _, err := os.Stat(socket); err == nil {
			sockets = append(sockets, socket)
		}
	}
	return sockets
}
