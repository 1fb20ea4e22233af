//go:build slow

package main

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/execcmd"
	"github.com/raygo/raygo/internal/ipc"
)

// inFolder runs a script in a new folder with a few files, and returns all that it prints.
func inFolder(t *testing.T, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `
mkdir -p up/work/d/e up/work/out; cd up/work
echo a > a.txt; echo b > d/e/b.txt; echo u > ../u.txt; echo n > ./-n; ln -s a.txt link; chmod 640 a.txt
printf '#!/bin/sh\necho ran $1\n' > step.sh; chmod +x step.sh
`+script)
	cmd.Dir = t.TempDir()
	out, _ := cmd.CombinedOutput()
	dir, _ := filepath.EvalSymlinks(cmd.Dir)
	return strings.ReplaceAll(string(out), dir, "TOP")
}

func TestExecFiles(t *testing.T) {
	f := peersElsewhere(t, 2)
	t.Setenv("RAYGO_ADDRESS", f.Peers()[0].Address)
	const oneFailed = "raygo: 1 of 1 command failed\n"
	for name, c := range map[string]struct{ script, want string }{
		"new files come back beside their inputs": {
			`raygo exec -- 'wc -c {} > {}.n' ::: d/e/b.txt ../u.txt link "$(pwd -P)/a.txt" -n
			 cat d/e/b.txt.n ../u.txt.n link.n a.txt.n ./-n.n`,
			"2 d/e/b.txt\n2 ../u.txt\n2 link\n2 TOP/up/work/a.txt\n2 ./-n\n",
		},
		"directories, links and modes": {
			`raygo exec -- 'mkdir -p new/empty; cp -p {} out/; ln -s ../{} new/l' ::: a.txt
			 stat -c %a out/a.txt; cat new/l; ls new`, "640\na\nempty\nl\n",
		},
		"files that the command names": {
			`raygo exec -- './step.sh {}; cat *.txt; grep -r b d' ::: 1; raygo exec -- {} 2 ::: step.sh`,
			"ran 1\na\nd/e/b.txt:b\nran 2\n",
		},
		"a directory as input": {`raygo exec -- find {} -type f ::: d`, "d/e/b.txt\n"},
		"a large directory is sent only as a base file": {
			`mkdir -p all/logs; for n in $(seq 201); do echo $n > all/logs/$n; done
			 raygo exec -- 'grep -r {} all/logs | wc -l' ::: 200 > said 2>&1 || grep -c 'basefile all/logs' said
			 raygo exec --basefile all -- 'grep -r {} all/logs | wc -l' ::: 200`, "1\n1\n",
		},
		"other files": {
			`raygo exec -- 'cat $(echo a).txt' ::: link 2>&1 | grep -c basefile
			 raygo exec --basefile a.txt -- 'cat $(echo a).txt #' ::: 1`, "1\na\n",
		},
		"a file is not replaced": {
			`raygo exec -- 'echo new > {}' ::: a.txt; cat a.txt a.txt.raygo-1`,
			"raygo: a.txt: a.txt: it exists, so the new version is in a.txt.raygo-1; --overwrite replaces files\n" +
				oneFailed + "a\nnew\n",
		},
		"the same content is no conflict": {`raygo exec -- 'echo b > d/e/b.txt #' ::: 1 2`, ""},
		"a file is not removed": {
			`raygo exec -- mv {} moved ::: a.txt; cat a.txt moved`,
			"raygo: a.txt: a.txt stays, although the command removed its copy; --overwrite removes it\na\na\n",
		},
		"overwrite": {
			`raygo exec --overwrite -- 'echo new > link; mv {} moved' ::: ../u.txt; cat a.txt moved; ls ..`,
			"new\nu\nwork\n",
		},
		"a directory is removed only with overwrite": {
			`raygo exec -- rmdir ::: out; raygo exec --overwrite -- rm -r ::: d; ls -d d out 2> /dev/null`,
			"raygo: out: out stays, although the command removed its copy; --overwrite removes it\nout\n",
		},
		"append":  {`raygo exec -- 'echo {} >> a.txt' ::: 1 2 3; cat a.txt`, "a\n1\n2\n3\n"},
		"discard": {`raygo exec --discard-files -- touch out/{} ::: 1; ls out`, ""},
		"resume": {
			`raygo exec --joblog log -- 'echo {}; exit {}' ::: 0 3 > /dev/null 2>&1
			 raygo exec --joblog log --resume -- 'echo {}; exit {}' ::: 00 0 3; cut -f 1,7 log`,
			"00\nSeq\tExitval\n1\t0\n2\t3\n1\t0\n",
		},
		"the examples of the help": {
			"set -e; echo ERROR > x.log\n" + execcmd.New(&cli.Flags{}).Example +
				" | grep -c stdout; gzip -dc all.gz x.log.gz; cat x.errors",
			"60d82442ee82001c4f5684ccdf9969e1aef99f31e6d48b9e63b2d81bec5f84a4  ./x.log\n6\nERROR\nERROR\n1\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := inFolder(t, c.script); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}

	t.Run("large and binary", func(t *testing.T) {
		t.Chdir(t.TempDir())
		data := make([]byte, 20<<20)
		rand.Read(data)
		os.WriteFile("in", data, 0o600)
		code, out, errOut := raygoExec(t, "", "--format", "json", "--", "tee out < {}", ":::", "in")
		var rows ipc.Rows[struct {
			Stdout []byte   `json:"stdout_base64"`
			Files  []string `json:"files"`
		}]
		if err := json.Unmarshal([]byte(out), &rows); code != cli.ExitDone || err != nil {
			t.Fatalf("exit code %d, %v: %s", code, err, errOut)
		}
		back, _ := os.ReadFile(rows.Rows[0].Files[0])
		if !bytes.Equal(rows.Rows[0].Stdout, data) || !bytes.Equal(back, data) {
			t.Errorf("of %d bytes, stdout has %d and the file %d", len(data), len(rows.Rows[0].Stdout), len(back))
		}
	})

	t.Run("output while inputs still come, until the pipe is closed", func(t *testing.T) {
		cmd := exec.CommandContext(t.Context(), "raygo", "exec", "--", "echo")
		var errOut bytes.Buffer
		cmd.Stderr = &errOut
		in, _ := cmd.StdinPipe()
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		in.Write([]byte("1\n"))
		first, _ := bufio.NewReader(out).ReadString('\n')
		out.Close()
		in.Write([]byte("2\n"))
		cmd.Wait()
		// A shell reports 141 for a program that SIGPIPE ended.
		if first != "1\n" || cmd.ProcessState.ExitCode() != 141 || errOut.Len() > 0 {
			t.Errorf("printed %q, and ended with %v: %s", first, cmd.ProcessState, &errOut)
		}
	})
}
