package shell

import (
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
)

func TestListsAsEditorsSaveThem(t *testing.T) {
	want := [][]string{{"a b"}, {"é"}}
	for name, text := range map[string]string{
		"clean":            "a b\né\n",
		"no final newline": "a b\né",
		"CRLF and a BOM":   "\ufeffa b\r\né\r\n",
		"CR":               "a b\ré\r",
		"blank lines":      "\n \t\na b\n\n\r\né\n\n",
		"UTF-16":           "\xff\xfea\x00 \x00b\x00\r\x00\n\x00\xe9\x00",
	} {
		got, err := collect(List(iotest.OneByteReader(strings.NewReader(text)), name, false))
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v\n%s", name, err, diff)
		}
	}
}

func TestListsThatLoseInputsAreErrors(t *testing.T) {
	two, one := Words([]string{"a", "b"}), Words([]string{"1"})
	for want, inputs := range map[string]Inputs{
		"equally long": Linked(two, one),
		"is empty":     Product(two, Words(nil)),
		"more than":    List(strings.NewReader(strings.Repeat("x", longestInput+1)), "list", false),
	} {
		if _, err := collect(inputs); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
