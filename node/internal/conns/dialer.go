package conns

import (
	"cmp"
	"errors"
	"net/netip"
	"os"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch"
)

// answerDialer answers ipc.QueryDialer.
func (p *Proc) answerDialer(question uint32, ends string) {
	a := &ipc.Answer{}
	if err := p.checkDialer(ends); err != nil {
		a.Failure = model.Fail(model.CodeRefused, "%v", err)
	}
	p.answer(question, a)
}

// checkDialer needs the process as well as its user, because other members' tasks may run as the peer's user.
func (p *Proc) checkDialer(ends string) error {
	if p.hello.Role != ipc.RoleCommand || p.parent != nil {
		return errors.New("only a command outside of jobs may ask about connections")
	}
	client, server, _ := strings.Cut(ends, " ")
	from, badClient := netip.ParseAddrPort(client)
	to, badServer := netip.ParseAddrPort(server)
	if err := cmp.Or(badClient, badServer); err != nil {
		return err
	}
	uid, err := platform.DialingUser(from, to)
	if err != nil {
		return err
	}
	if uid != os.Getuid() {
		return errors.New("it comes from another user than the peer's")
	}
	pid, err := platform.Dialer(from, to)
	if err != nil {
		return err
	}
	within, err := launch.IsWorker(pid)
	if within {
		return errors.New("it comes from a task or a submitted program")
	}
	return err
}
