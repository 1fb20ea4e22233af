//go:build slow

package peertest_test

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
)

// How a detached job's program ended, and then the job, is known after the owner of that time has gone.
func TestEndsOfDetachedJobsOutliveTheirOwner(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3)
	listed := func(at int, job, state, reason string) {
		t.Helper()
		peertest.Eventually(t, "the job is "+state+" "+reason, func() bool {
			var rows ipc.Rows[ipc.JobRow]
			c.Peer(at).Ask(&ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job}}, &rows)
			return rows.Total == 1 && rows.Rows[0].State == state && strings.Contains(rows.Rows[0].Reason, reason) &&
				(reason != "" || rows.Rows[0].Reason == "")
		})
	}
	const cutOff = "its program did not run to its end"
	killed := func(expire time.Duration) string {
		conn, job := connectDriver(t, c.Peer(0), ipc.Hello{Detached: true, Expire: expire})
		c.Peer(0).FollowedOwner(job, 2)
		_ = conn.Close()
		return job
	}
	expires, resumed, stays := killed(100*time.Millisecond), killed(0), killed(0)
	listed(0, expires, ipc.JobFailed, cutOff)
	listed(0, resumed, ipc.JobDetached, cutOff)

	conn, _ := connectDriver(t, c.Peer(1), ipc.Hello{Attach: resumed})
	goodbye := &ipc.Goodbye{State: ipc.JobFinished}
	if err := conn.Send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeGoodbye, goodbye) }); err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
	listed(0, resumed, ipc.JobDetached, "")

	c.Peer(0).Drain()
	listed(1, stays, ipc.JobDetached, cutOff)
	listed(1, expires, ipc.JobFailed, cutOff)
}

// connectDriver connects as a driver that can end without a goodbye, and returns its job.
func connectDriver(t *testing.T, at *peertest.Process, hello ipc.Hello) (*ipc.Conn, string) {
	t.Helper()
	socket, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: at.Ready.Socket, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	conn := ipc.NewConn(socket, 0)
	t.Cleanup(func() { _ = conn.Close() })
	hello.Role = ipc.RoleDriver
	welcome, _, err := conn.Handshake(t.Context(), &hello)
	if err != nil {
		t.Fatal(err)
	}
	return conn, welcome.Job.String()
}
