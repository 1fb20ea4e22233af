package shell

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func texts(all ...string) []value {
	var values []value
	for _, text := range all {
		values = append(values, value{text: text})
	}
	return values
}

func filled(t *testing.T, words []string, input ...string) (*command, error) {
	t.Helper()
	template, err := NewTemplate(words, "{}", len(input))
	if err != nil {
		t.Fatalf("%q: %v", words, err)
	}
	return template.fill(texts(input...), 7, 1)
}

func output(t *testing.T, args, env []string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%q with %q: %v: %s", args, env, err, out)
	}
	return string(out)
}

// Each command prints <INPUT>, both as it is run and as it is shown.
func TestInputsAreData(t *testing.T) {
	inputs := []string{"", "a  'b' \"c\" $HOME $(echo x) `echo y` * ; \\n \\\\ {} # \xff\nz\\"}
	for _, words := range [][]string{
		{`printf '<%s>' {}`},
		{`printf '<%s>'`},
		{`printf '<%s>' "{}"`},
		{`printf '<%s>' '{}'`},
		{`printf %s "<{}>"`},
		{`printf %s '<{}>' # it's {}`},
		{`printf %s "<$(printf %s {})>"`},
		{`printf %s "<$(printf %s '{}')>"`},
		{`printf %s "<$(case x in x) printf %s "{}";; esac)>"`},
		{`printf '<%s>' ${unset:-{}}`},
		{`printf '<%s>' \{}`},
		{`: "it's" \"; x={}; printf '<%s>' "$x"`},
		{"head -c -1 <<END\n<{}>\nEND"},
		{"head -c -1 <<'END'\n<{}>\nEND"},
		{"head -c -1 <<-\\END\n\t<{}>\n\tEND"},
		{": <<END\nit's\nEND\nprintf '<%s>' {}"},
		{"sh <<'END'\nprintf '<%s>' {}\nEND"},
		{"sh -e <<END\nprintf %s '<{}>'\nEND"},
		{`eval "printf '<%s>' {}"`},
		{`eval printf "'<%s>'" {}`},
		{`sh -c 'printf "<%s>" {}'`},
		{`sh -c "printf %s \"<{}>\""`},
		{`sh -c "sh -c 'printf %s \"<{}>\"'"`},
		{`sh -c 'printf "<%s>" "${1}"' sh {}`},
		{"printf", "<%s>", "{}"},
		{"printf", "%s", "<{}>"},
		{"printf '<%s>'", "{}"},
		{"sh", "-c", `printf '<%s>' {}`},
		{"env", "bash", "-e", "-o", "pipefail", "-c", `printf %s $'\x3c{}\x3e'`},
		{"bash", "-c", `[[ {} == "{}" ]] && cat <(printf '<%s>' {})`},
	} {
		for _, input := range inputs {
			c, err := filled(t, words, input)
			if err != nil {
				t.Fatalf("%q: %v", words, err)
			}
			want := "<" + input + ">"
			if got := output(t, c.args, c.env); got != want {
				t.Errorf("%q as %q printed %q, want %q", words, c.args, got, want)
			}
			if got := output(t, []string{"sh", "-c", c.shown}, nil); got != want {
				t.Errorf("%q, shown as %q, printed %q, want %q", words, c.shown, got, want)
			}
		}
	}
}

func TestInputsThatWouldBeCodeAreRefused(t *testing.T) {
	for line, input := range map[string]string{
		"echo $(( {} + 1 ))":       "a[$(echo x)]",
		`[[ "{}" -eq 1 ]]`:         "a[$(echo x)]",
		"echo ${a[{}]} ":           "$(echo x)",
		"a[{}]=1":                  "$(echo x)",
		"echo ${a:{}:1}":           "a[$(echo x)]",
		"cat <<'END'\n{}\nEND":     "a\nEND\necho x",
		"cat <<'END'\nE{}\nEND\n:": "ND",
	} {
		if c, err := filled(t, []string{line}, input); err == nil {
			t.Errorf("%q took %q: %q", line, input, c.args)
		}
	}
}

// The expected values are what GNU parallel 20221122 prints, except where a placeholder stays text.
func TestPlaceholders(t *testing.T) {
	const parts = "echo [{.}] [{/}] [{//}] [{/.}] | tr -d []"
	for _, c := range []struct{ line, input, want string }{
		{parts, "d/e/a.tar.gz", "d/e/a.tar a.tar.gz d/e a.tar"},
		{parts, "a.b/c", "a.b/c c a.b c"},
		{parts, ".rc", " .rc . "},
		{parts, "d/e/", "d/e/  d "},
		{parts, "/a", "/a a / a"},
		{parts, "a//b", "a//b b a b"},
		{"echo {#} {%} {2} {-2/.} {1//}", "d/a.txt,b", "7 1 b a d"},
		{"printf [%s] x{}y; echo", "a,b", "[xa][by]"},
		{`echo ${} "${}" $(({} * 2))`, "21", "$21 $21 42"},
		{`echo "${unset:-{}}"`, "$a  b", "$a  b"},
		{"echo \"`echo {} \"{}\" '{}'`\"", "$a  *", "$a  * $a  * $a  *"},
		{"sh -c {}", "echo a; echo b", "a\nb"},
		{"echo [0-9]{3} {0} {a} {}", "x", "[0-9]{3} {0} {a} x"},
	} {
		cmd, err := filled(t, []string{c.line}, strings.Split(c.input, ",")...)
		if err != nil {
			t.Fatal(err)
		}
		if got := output(t, cmd.args, cmd.env); got != c.want+"\n" {
			t.Errorf("%q with %q printed %q, want %q", c.line, c.input, got, c.want)
		}
	}
}

func TestALineRunsAsInTheUsersShell(t *testing.T) {
	t.Setenv("BASH_FUNC_greet%%", `() { echo "hello $1"; }`)
	for _, c := range []struct {
		shell, want string
		words       []string
	}{
		{"/bin/bash", "bash 7 1 a;b", []string{"echo $0 $PARALLEL_SEQ $PARALLEL_JOBSLOT"}},
		{"sh", "sh {1,2} a;b", []string{"echo $0 '{1,2}'"}},
		{"sh", "1", []string{"false {} &> /dev/null; echo $?"}},
		{"sh", "1 2 3 a;b", []string{"echo {1..3}"}},
		{"bash", "a;b", []string{"command", "echo", "{}"}},
		{"bash", "hello a;b", []string{"greet", "{}"}},
	} {
		t.Setenv("PARALLEL_SHELL", c.shell)
		cmd, err := filled(t, c.words, "a;b")
		if err != nil {
			t.Fatal(err)
		}
		if got := output(t, cmd.args, cmd.env); got != c.want+"\n" {
			t.Errorf("%q from %s printed %q, want %q", c.words, c.shell, got, c.want)
		}
	}
}
