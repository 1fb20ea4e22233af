package ipc

import (
	"fmt"
	"strings"

	"github.com/raygo/raygo/internal/model"
)

// A stored job contains its SDK, so a peer serves every version of the protocol that was ever released. Programs speak
// only the latest, and need not check what their peer can do.
const (
	// MinVersion is that of the releases up to 0.7.0. A peer takes it from the processes of a stored job, and from a
	// driver that attaches to one.
	MinVersion = 1
	// MaxVersion is that of this build.
	MaxVersion = 2
)

// OtherVersion is the refusal of a program that speaks another version of the protocol than its peer.
func OtherVersion(program, peer uint16) *model.Failure {
	remedy := "install the peer's release, and rebuild a Go program with it"
	if program > peer {
		remedy = "stop all peers, install the program's release, and start them with their data directories"
	}
	return model.Fail(model.CodeRefused, "this program is of %s, and its peer of %s: %s",
		releasesOf(program), releasesOf(peer), remedy)
}

func releasesOf(version uint16) string {
	if version == 1 {
		return "raygo 0.7.0 or earlier (protocol 1)"
	}
	return fmt.Sprintf("raygo 0.8.0 or later (protocol %d)", version)
}

// explainRefusal replaces the text with which a peer of version 1 refuses this build, since that names no release.
func explainRefusal(f *model.Failure) *model.Failure {
	if strings.Contains(f.Message, "this peer 1 to 1:") {
		return OtherVersion(MaxVersion, 1)
	}
	return f
}
