package jobs

import (
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
)

// maxLogin bounds what a row shows of a login, which is another member's text.
const maxLogin = 128

// describeSubmitter fills in whose a job is, and by which membership it came.
func describeSubmitter(r *ipc.JobRow, info *wire.JobInfo) {
	if name := member.UserOf(info.BelongsTo); info.BelongsTo != "" && !member.IsUserOfPeer(name) {
		r.User = name
	} else {
		r.User = strings.ToValidUTF8(info.Login[:min(len(info.Login), maxLogin)], "")
	}
	if info.Origin == nil {
		return
	}
	cert, err := member.ParseCertificate(info.Origin.Certificate)
	if err == nil && cert.Identity() == info.BelongsTo { // a job that a task began has the origin of that task's peer
		r.Member = cert.Member().String()
		r.Token = cert.Token
	}
}
