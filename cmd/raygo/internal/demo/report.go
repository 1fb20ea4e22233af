package demo

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/dustin/go-humanize"

	"github.com/raygo/raygo/cmd/internal/show"
)

// Print writes the result for people. With the default flags it fits a screen of 80 by 24.
func (r *Result) Print(w io.Writer) {
	r.printTop(w)
	r.printTotals(w)
	fmt.Fprintf(w, "Where tasks ran (%d in %.2f s)\n", r.Tasks, r.Seconds)
	var fetched int64
	for i := range r.Peers {
		r.Peers[i].print(w, i+1)
		for _, f := range r.Peers[i].Fetched {
			fetched += f.Bytes
		}
	}
	r.printTransfers(w, fetched)
}

// printTransfers separates the text that placement has moved from the rest of the fetched bytes. On new peers, most
// of that rest is the executable, which does not grow with the input.
func (r *Result) printTransfers(w io.Writer, fetched int64) {
	size := func(n int64) string { return humanize.Bytes(uint64(max(n, 0))) }
	fmt.Fprintln(w, "What moved between peers")
	fmt.Fprintf(w, "  %s of the %s of text: %d of %d scans ran beside their data\n",
		size(r.Locality.Moved), size(r.Put), r.Locality.Beside, r.Locality.Tasks)
	fmt.Fprintf(w, "  %s besides: this %s program to each peer that lacked it, and indexes\n",
		size(fetched-r.Locality.Moved), size(r.ProgramSize))
}

func (r *Result) printTop(w io.Writer) {
	const columns = 4
	fmt.Fprintf(w, "Top identifiers, of %s that occur %s times\n",
		humanize.Comma(r.Distinct), humanize.Comma(r.Totals.Occurrences))
	table := tabwriter.NewWriter(w, 0, 0, 0, ' ', 0)
	for i, e := range r.Top {
		end := "\t"
		if (i+1)%columns == 0 || i+1 == len(r.Top) {
			end = "\n"
		}
		fmt.Fprintf(table, " %2d. %s %s%s", i+1, e.Word, humanize.Comma(e.Count), end)
	}
	_ = table.Flush()
}

// printTotals prints each total beside a command that counts the same without raygo.
func (r *Result) printTotals(w io.Writer) {
	list, grep := "find . -type f -name '*.go'", "grep -rahow --include='*.go'"
	text := list + " -exec cat {} +"
	if !r.Golang {
		list, text, grep = "LC_ALL=C grep -rIl ''", "LC_ALL=C grep -rIl --null '' | xargs -0 cat", "grep -rIhow"
	}
	fmt.Fprintf(w, "Totals, and how to confirm them in %s\n", shellQuote(r.Folder))
	row := func(name string, n int64, command string) {
		fmt.Fprintf(w, "  %-7s %11s   %s\n", name, humanize.Comma(n), command)
	}
	row("files", r.Totals.Files, list+" | wc -l")
	row("lines", r.Totals.Lines, text+" | wc -l")
	row("bytes", r.Totals.Bytes, text+" | wc -c")
	if word := r.Word.Word; word != "" {
		row("'"+word+"'", r.Word.Count, "LC_ALL=C "+grep+" "+shellQuote(word)+" . | wc -l")
	}
}

// print says how many tasks ran on a peer.
func (s *Share) print(w io.Writer, number int) {
	work := show.Many(s.Tasks, "tasks")
	if s.Bridge {
		work = "only a bridge"
	}
	fmt.Fprintf(w, "  peer %d, %s: %s\n", number, s.Peer, work)
}

func shellQuote(s string) string {
	plain := func(c rune) bool {
		return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.ContainsRune("/._-+@", c)
	}
	if s != "" && strings.IndexFunc(s, func(c rune) bool { return !plain(c) }) < 0 {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
