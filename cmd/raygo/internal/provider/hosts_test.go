package provider

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var hostLists = map[string]string{
	"a, ada@b":                            "a ada@b",
	"\ufeffa\r\n\r\nb, # the second\rc\n": "a b c",
	"a\na\nb\nb\n":                        "a b",
	"n[08-10,13],gpu":                     "n08 n09 n10 n13 gpu",
	"r[1-2]n[1,2].lab":                    "r1n1.lab r1n2.lab r2n1.lab r2n2.lab",
	`"a",ssh://[::1]:22`:                  "a ssh://[::1]:22",
	"a slots=4":                           "", "n[3-1]": "", "n[1-3": "", "n[01:03]": "",
	"n{1..3}": "", "n[1-99999]": "",
	"n[1-2],n2": "", "# none": "", "-oProxyCommand=x": "",
}

func TestHostsAsPeopleHaveThem(t *testing.T) {
	file := filepath.Join(t.TempDir(), "hosts")
	check := func(list, text, want string) {
		os.WriteFile(file, []byte(text), 0o600)
		hosts, err := Hosts([]string{list})
		if got := strings.Join(hosts, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("%q gives %q, %v", text, got, err)
		}
	}
	for text, want := range hostLists {
		for _, list := range []string{text, "@" + file, file} {
			check(list, text, want)
		}
	}
	check(file, "\xff\xfea\x00\r\x00\n\x00b\x00", "a b")
}

func FuzzHosts(f *testing.F) {
	for text := range hostLists {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		hosts, _ := hostsOnLines(text)
		for _, host := range hosts {
			if host == "" || host[0] == '-' || len(hosts) > maxHosts {
				t.Fatalf("%q among %d hosts", host, len(hosts))
			}
		}
	})
}
