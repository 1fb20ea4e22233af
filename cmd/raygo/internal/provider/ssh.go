package provider

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"sync"
)

// SSH runs scripts on hosts through the user's ssh, with its config and agent.
type SSH struct {
	Peer string // the raygo-peer to copy to the hosts

	// copying keeps hosts that share a home from all getting the same file at once.
	copying sync.Mutex
}

// answer begins the line that counts in a host's output. Start-up files may print others.
const answer = "raygo-answer:"

// ssh runs a command on a host. Nobody is there to type a password.
func ssh(ctx context.Context, host string, stdin io.Reader, remote string) (string, error) {
	out, err := output(ctx, stdin, "ssh", "-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=20", "--", host, remote)
	_, said, _ := strings.Cut(out, answer)
	return strings.TrimSpace(said), err
}

// script runs a script with sh, whatever the user's login shell is. $dir is the machine's folder.
func script(ctx context.Context, m Machine, text string) (string, error) {
	return ssh(ctx, m.Host, strings.NewReader(`dir="${TMPDIR:-/tmp}"/`+Quote(m.Name+".ssh")+"\n"+text), "sh")
}

// The script has a session of its own, so that it outlives the connection and can be signalled as a
// group. Its folder stays only after a failure, for the log.
const sshStart = `set -e
mkdir -m 700 "$dir"
cat >"$dir/start" <<'RAYGO_SCRIPT'
peer="$HOME"/%s
%s
RAYGO_SCRIPT
setsid sh -c 'trap : TERM; sh "$0/start" && rm -rf "$0"' "$dir" </dev/null >"$dir/log" 2>&1 &
echo $! >"$dir/pid"
`

// sshRuns defines a test of whether the script runs. Its process ID may have gone to another process.
const sshRuns = `runs() {
	[ -O "$dir" ] && pid=$(cat "$dir/pid" 2>/dev/null) && grep -qsF "$dir" "/proc/$pid/cmdline"
}
`

const sshLook = sshRuns + `if runs; then echo ` + answer + ` running; else echo ` + answer + ` ended; fi
`

// sshRemove lets the peer drain. A second signal stops it at once.
const sshRemove = sshRuns + `end() {
	runs && kill "-$1" "-$pid"
	tenths=$2
	while runs && [ $((tenths -= 1)) -gt 0 ]; do sleep 0.1; done
}
end TERM 400; end TERM 100; end KILL 50
if runs; then echo "process $pid does not end" >&2; exit 1; fi
[ -O "$dir" ] || exit 0
echo ` + answer + `; tail -n 2 "$dir/log"; rm -rf "$dir"
`

// Add copies raygo-peer to the host unless it is there, and starts the script.
func (s *SSH) Add(ctx context.Context, m Machine, text string) error {
	path, err := s.install(ctx, m)
	if err != nil {
		return err
	}
	_, err = script(ctx, m, fmt.Sprintf(sshStart, path, text))
	return err
}

// install returns where raygo-peer is in the host's home. The path names the file's content.
func (s *SSH) install(ctx context.Context, m Machine) (string, error) {
	f, err := os.Open(s.Peer)
	if err != nil {
		return "", err
	}
	defer f.Close()
	hash := sha256.New()
	size, err := io.Copy(hash, f)
	if err != nil {
		return "", err
	}
	dir := fmt.Sprintf(".cache/raygo/peer-%x", hash.Sum(nil)[:8])
	path := dir + "/raygo-peer"
	if there, err := has(ctx, m, path); there || err != nil {
		return path, err
	}
	s.copying.Lock()
	defer s.copying.Unlock()
	if there, err := has(ctx, m, path); there || err != nil {
		return path, err
	}
	// A connection that breaks looks like the end of the file, so the size is checked.
	receive := fmt.Sprintf(`cd && mkdir -p %[1]s && part=$(mktemp %[1]s/part.XXXXXX) && cat >$part && `+
		`[ $(wc -c <$part) -eq %[3]d ] && chmod 755 $part && mv $part %[2]s || { rm -f $part; exit 1; }`,
		dir, path, size)
	if _, err := ssh(ctx, m.Host, io.NewSectionReader(f, 0, size), "sh -c "+Quote(receive)); err != nil {
		return "", fmt.Errorf("copy raygo-peer to ~/%s: %w", dir, err)
	}
	return path, nil
}

// unames is what uname -sm prints on the platforms that can be told apart by it.
var unames = map[string]string{"amd64": "Linux x86_64", "arm64": "Linux aarch64"}

// has reports whether a host has the file, and fails if it could not run it.
func has(ctx context.Context, m Machine, path string) (bool, error) {
	said, err := script(ctx, m, `echo "`+answer+`$(uname -sm),$([ -x "$HOME"/`+path+` ] && echo there)"`)
	if err != nil {
		return false, fmt.Errorf("%w ('ssh %s true' must work without asking anything)", err, m.Host)
	}
	platform, there, _ := strings.Cut(said, ",")
	if own := unames[runtime.GOARCH]; own != "" && platform != own {
		return false, fmt.Errorf("the host is %q, and this machine's raygo-peer is for %q", platform, own)
	}
	return strings.HasPrefix(there, "there"), nil
}

// Look asks each host. One that does not answer is Unknown.
func (s *SSH) Look(ctx context.Context, machines []Machine) (map[string]State, error) {
	states := map[string]State{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, m := range machines {
		asking.Go(func() {
			said, _ := script(ctx, m, sshLook)
			mu.Lock()
			defer mu.Unlock()
			for _, state := range []State{Running, Ended} {
				if strings.HasPrefix(said, string(state)) {
					states[m.Name] = state
				}
			}
		})
	}
	asking.Wait()
	return states, nil
}

// Remove signals the script's processes, and deletes its folder.
func (s *SSH) Remove(ctx context.Context, m Machine) (string, error) {
	said, err := script(ctx, m, sshRemove)
	return lastLines(said), err
}
