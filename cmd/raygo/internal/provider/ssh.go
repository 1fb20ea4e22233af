package provider

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/raygo/raygo/cmd/raygo/internal/builds"
)

// SSH runs scripts on hosts through the user's ssh, with its config and agent.
type SSH struct {
	// Peer is the local path of the raygo-peer that is copied to the hosts of this machine's platform.
	Peer string
	// Path is a folder to append to the script's PATH on the hosts, or "".
	Path string

	// copying keeps hosts that share a home from all getting the same file at once.
	copying sync.Mutex
}

// answer is the marker that remote scripts print before their result. What comes before it is
// ignored, because the shell's start-up files may print text too.
const answer = "raygo-answer:"

// ssh runs a command on a host, and returns what it printed after the marker answer. It never asks for a password,
// since nobody is there to type one.
func ssh(ctx context.Context, host string, stdin io.Reader, remote string) (string, error) {
	out, err := output(ctx, stdin, "ssh", "-T", "-o", "BatchMode=yes", "-o", "ConnectTimeout=20",
		"-o", "ServerAliveInterval=10", "-o", "RemoteCommand=none", "--", host, remote)
	_, output, _ := strings.Cut(out, answer)
	return strings.TrimSpace(output), err
}

// script runs text on the machine's host with sh, whatever the user's login shell is, and returns
// what it printed after the marker. The text finds the machine's name in $name, and the path of the
// machine's folder on the host in $dir.
func script(ctx context.Context, m Machine, text string) (string, error) {
	names := "name=" + Quote(m.Name) + `; dir="${TMPDIR:-/tmp}/$name.ssh"` + "\n"
	return ssh(ctx, m.Host, strings.NewReader(names+text), "sh")
}

// sshStart is shell code that starts the script given for %s in the background. The script gets a
// session of its own, so that it outlives the connection and can be signalled as a group. Its
// folder is locked against systemd-tmpfiles, and is deleted at the end unless a failure or a signal
// makes the log worth keeping.
const sshStart = OutliveLogin + `set -e
mkdir -m 700 "$dir"
cat >"$dir/start" <<'RAYGO_SCRIPT'
%s
RAYGO_SCRIPT
$outlive sh -s "$dir" <<'RAYGO_LAUNCH'
setsid sh -c 'trap "touch \"\$0/signalled\"" TERM HUP; exec 9<"$0"; flock -sn 9 2>/dev/null
	sh "$0/start" 9<&- && [ ! -e "$0/signalled" ] && rm -rf "$0"' "$1" </dev/null >"$1/log" 2>&1 &
{ echo $! >"$1/pid"; } 2>/dev/null || [ ! -d "$1" ] # A short script has deleted its folder by now.
RAYGO_LAUNCH
`

// sshRuns is shell code that sets $pid to the script's process, and defines runs, which tests
// whether that is alive. The saved ID may have gone to another process, and its file may have been
// cleaned away, so the process is recognized by its command line.
const sshRuns = `is() {
	[ -O "/proc/$1" ] && grep -qsF "/$name.ssh" "/proc/$1/cmdline" && grep -qsF '"$0/start"' "/proc/$1/cmdline"
}
pid=$([ -O "$dir" ] && cat "$dir/pid" 2>/dev/null)
is "${pid:=0}" || for found in $(grep -lsF "/$name.ssh" /proc/[0-9]*/cmdline | cut -d/ -f3); do
	is "$found" && pid=$found && break
done
runs() { is "$pid"; }
`

// sshLook is shell code that prints whether the script is running or has ended.
const sshLook = sshRuns + `if runs; then echo ` + answer + ` running; else echo ` + answer + ` ended; fi
`

// sshRemove is shell code that ends the script, deletes its folders and prints the end of its log.
// The first SIGTERM lets the peer drain, the second stops it at once, and SIGKILL comes last. It
// also deletes the folder that the script made for itself, which still holds secrets after a crash.
const sshRemove = sshRuns + `end() {
	runs && kill "-$1" "-$pid"
	tenths=$2
	while runs && [ $((tenths -= 1)) -gt 0 ]; do sleep 0.1; done
}
[ -e "$dir/signalled" ] || [ ! -s "$dir/log" ] && ! runs && signalled=yes || signalled=
end TERM 400; end TERM 100; end KILL 50
if runs; then echo "process $pid does not end" >&2; exit 1; fi
for own in "${TMPDIR:-/tmp}/$name".?????? "/tmp/$name".??????; do
	[ -O "$own" ] && rm -rf "$own"
done
[ -O "$dir" ] || exit 0
echo ` + answer + `; tail -n 2 "$dir/log"
[ -z "$signalled" ] || echo "a signal ended it; ` + LingerAdvice + `"
rm -rf "$dir"
`

// Add copies raygo-peer to the host unless it is there, and starts the script.
func (s *SSH) Add(ctx context.Context, m Machine, text string) error {
	path, err := s.provide(ctx, m)
	if err != nil {
		return err
	}
	if path != "" {
		text = `peer="$HOME"/` + path + "\n" + text
	}
	if s.Path != "" {
		text = `export PATH="$PATH":` + Quote(s.Path) + "\n" + text
	}
	_, err = script(ctx, m, fmt.Sprintf(sshStart, text))
	return err
}

// sshPlatform answers with the host's platform, and whether it has a raygo-peer on its PATH.
const sshPlatform = `echo "` + answer + `$(uname -sm),$(command -v raygo-peer)"`

// platforms maps what uname -sm prints to Go's names.
var platforms = map[string]string{
	"Linux x86_64": "linux/amd64", "Linux aarch64": "linux/arm64", "Linux i686": "linux/386",
	"Linux ppc64le": "linux/ppc64le", "Linux riscv64": "linux/riscv64", "Linux s390x": "linux/s390x",
	"Linux armv7l": "linux/arm", "Linux loongarch64": "linux/loong64",
}

// provide returns the path of a raygo-peer in the host's home, or "" if the one on its PATH has to serve.
func (s *SSH) provide(ctx context.Context, m Machine) (string, error) {
	output, err := script(ctx, m, sshPlatform)
	if err != nil {
		return "", fmt.Errorf("%w ('ssh %s true' must work without asking anything)", err, m.Host)
	}
	output, _, _ = strings.Cut(output, "\n")
	uname, installed, _ := strings.Cut(output, ",")
	if !strings.HasPrefix(uname, "Linux ") {
		return "", fmt.Errorf("the host is %q, and hosts must run Linux", uname)
	}
	local := s.Peer
	target := cmp.Or(platforms[uname], builds.Own) // on an unknown one, runsThere finds out
	if target != builds.Own {
		local, err = builds.Find("raygo-peer", target, filepath.Dir(s.Peer))
	}
	switch {
	case err != nil && installed != "":
		return "", nil
	case err != nil:
		return "", fmt.Errorf("the host is %q, with no raygo-peer on its PATH, and %w", uname, err)
	}
	path, err := s.install(ctx, m, local)
	if err != nil {
		return "", err
	}
	if usable, err := runsThere(ctx, m, path); !usable {
		return "", err
	}
	return path, nil
}

// sshTry answers "runs" if the copy of raygo-peer at %s works, "installed" if only one on the PATH does, and otherwise
// with the copy's error.
const sshTry = `if output=$("$HOME"/%s version 2>&1 </dev/null); then output=runs
elif raygo-peer version >/dev/null 2>&1 </dev/null; then output=installed
fi
echo "` + answer + `$output"
`

// runsThere reports whether the host can run the copy of raygo-peer at path. It is an error if the
// host can run neither that copy nor a raygo-peer on its PATH.
func runsThere(ctx context.Context, m Machine, path string) (bool, error) {
	output, err := script(ctx, m, fmt.Sprintf(sshTry, path))
	output, _, _ = strings.Cut(output, "\n")
	if err != nil || output == "runs" || output == "installed" {
		return output == "runs", err
	}
	cause := "its home may be mounted noexec: install raygo-peer on its PATH"
	if strings.Contains(output, "GLIBC") || strings.Contains(output, "not found") {
		cause = "it needs another C library: use the programs of the Python package, or build with CGO_ENABLED=0"
	}
	return false, fmt.Errorf("the host cannot run its copy of raygo-peer (%s); %s", output, cause)
}

// install copies raygo-peer to the host unless it is there, and returns its path in the host's home. The path has a
// hash of the file's content.
func (s *SSH) install(ctx context.Context, m Machine, local string) (string, error) {
	f, err := os.Open(local)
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

// has reports whether a host has a file in its home.
func has(ctx context.Context, m Machine, path string) (bool, error) {
	output, err := script(ctx, m, `echo "`+answer+`$([ -f "$HOME"/`+path+` ] && echo there)"`)
	return strings.HasPrefix(output, "there"), err
}

// Look asks each host. One that does not answer is Unknown.
func (s *SSH) Look(ctx context.Context, machines []Machine) (map[string]State, error) {
	return lookAtEach(machines, func(m Machine) string {
		output, _ := script(ctx, m, sshLook)
		return output
	}), nil
}

// Remove signals the script's processes, and deletes its folder.
func (s *SSH) Remove(ctx context.Context, m Machine) (string, error) {
	output, err := script(ctx, m, sshRemove)
	return lastLines(output), err
}
