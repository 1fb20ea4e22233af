//go:build slow

package examples

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
)

func TestHello(t *testing.T) {
	wantLines(t, run(t, "hello"), "[1 4 9 16]")
}

func TestTheReadmeShowsThisProgram(t *testing.T) { wantProgram(t, "README.md", "hello") }

// wantProgram fails the test unless a page has the whole of an example.
func wantProgram(t *testing.T, page, example string) {
	t.Helper()
	text, err := os.ReadFile("../../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile(filepath.Join(folder, example, "main.go"))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(text, []byte("```go\n"+string(program)+"```\n")) {
		t.Errorf("no ```go block of %s is sdk/examples/%s/main.go: copy the program there", page, example)
	}
}

func TestBasics(t *testing.T) {
	wantLines(t, run(t, "basics"),
		"7 squared is 49",
		"squares, in the order of the arguments: [1 4 9 16 25]",
		"3² + 4² = 25",
		"1² + 2² + 3² + 100 = 114",
		"the digits of 42: [4 2]",
		"the sum of 100000 zeros: 0",
		"so does what needs its result: true",
		"not there after 50 ms: true",
		"cancelled: true",
		"ended by its own timeout: true",
	)
}

// behaviour 240
func TestDivide(t *testing.T) {
	wantLines(t, run(t, "divide"), "1000000 numbers sorted: true, none lost: true")
}

// wantOf counts again, in the simplest way.
func wantOf(text string) (words, different int) {
	seen := map[string]bool{}
	for _, w := range strings.FieldsFunc(strings.ToLower(text), func(r rune) bool {
		return (r < 'a' || r > 'z') && r < 0x80
	}) {
		words++
		seen[w] = true
	}
	return words, len(seen)
}

func TestMapReduceOfAFolder(t *testing.T) {
	dir := t.TempDir()
	line := "The quick brown fox jumps over the lazy dog; the dog sleeps.\n"
	text := strings.Repeat(line, 30_000)
	for i := range 3 { // several chunks, of which each is a task
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("part%d.txt", i)), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	words, different := wantOf(text)
	size := 3 * (len(text) + 1)
	wantLines(t, run(t, "mapreduce", dir),
		fmt.Sprintf("%d words, %d different, in %d bytes, by 3 map tasks", 3*words, different, size),
		fmt.Sprintf("%7d the", 3*3*30_000),
		fmt.Sprintf("%7d dog", 2*3*30_000),
	)
}

func TestMapReduceOfGosDocumentation(t *testing.T) {
	out := run(t, "mapreduce")
	if !strings.Contains(out, " the\n") || !strings.Contains(out, " map tasks\n") {
		t.Errorf("the word 'the' is not among the most frequent:\n%s", out)
	}
}

func TestMonteCarlo(t *testing.T) {
	// Eight seeds are busy twice, one crashes its worker once.
	wantLines(t, run(t, "montecarlo"),
		"licences: 2",
		"9 of 40 tasks were tried again",
	)
}

func TestPipeline(t *testing.T) {
	// 17984 primes up to 200000, and their sum, are well known.
	wantLines(t, run(t, "pipeline"),
		"17984 primes up to 200000 in 200 batches, their sum is 1709600813",
		"batch 0 has 168 primes",
		"batch 1 has 135 primes",
		"batch 2 has 127 primes",
	)
}

func TestPool(t *testing.T) {
	binary := build(t, "pool")
	t.Setenv("PATH", filepath.Dir(peertest.Command(t))+":"+os.Getenv("PATH")) // It embeds no peer.
	out, _ := execute(t, binary)
	wantLines(t, out, "prime 1 is 2", "prime 1000 is 7919", "prime 500000 is 7368787")
}

func TestSweep(t *testing.T) {
	out := run(t, "sweep")
	wantLines(t, out, "setting 5 of 18 was good enough")
	if !strings.Contains(out, ", loss 5e-05; ") || !strings.Contains(out, "settings diverged\n") {
		t.Errorf("the sweep did not find the line:\n%s", out)
	}
}
