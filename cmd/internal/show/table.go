package show

import (
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/raygo/raygo/internal/ipc"
)

// Column is one column of a list of R.
type Column[R any] struct {
	Head string
	// Detail says that a table has the column only with --detail.
	Detail bool
	// Short says that the cells are peers' IDs, which a table shortens unless --detail is given.
	Short bool
	// Cell returns the column's text for a row.
	Cell func(R) string
}

// List prints rows in p's format. A table gets a footer, in which what is the plural noun for the
// rows.
func List[R any](p Printer, what string, rows ipc.Rows[R], columns []Column[R], detail bool) error {
	return p.Value(rows, func(w io.Writer) {
		Rows(w, rows.Rows, columns, detail)
		fmt.Fprintln(w, Footer(what, len(rows.Rows), rows.Total, rows.Truncated, rows.Peers))
		if rows.Forgotten > 0 {
			notice := "older entries are no longer listed"
			if _, areTasks := any(rows.Rows).([]ipc.TaskRow); areTasks {
				notice += "; 'raygo summary' counts them"
			}
			fmt.Fprintln(w, Count(rows.Forgotten), notice)
		}
		if rows.Next != "" {
			fmt.Fprintln(w, "next page: --page", rows.Next)
		}
	})
}

// Rows prints a table alone; without rows it prints nothing.
func Rows[R any](w io.Writer, rows []R, columns []Column[R], detail bool) {
	if len(rows) == 0 {
		return
	}
	t := newTable(w)
	head := table.Row{}
	for _, c := range columns {
		if detail || !c.Detail {
			head = append(head, c.Head)
		}
	}
	t.AppendHeader(head)
	for _, r := range rows {
		line := table.Row{}
		for _, c := range columns {
			if detail || !c.Detail {
				cell := c.Cell(r)
				if c.Short && !detail {
					cell = ID(cell)
				}
				line = append(line, oneLine(cell))
			}
		}
		t.AppendRow(line)
	}
	t.Render()
}

// Fields prints one row with a line for each column, without truncating.
func Fields[R any](w io.Writer, r R, columns []Column[R]) {
	t := newTable(w)
	for _, c := range columns {
		if v := c.Cell(r); v != "" {
			t.AppendRow(table.Row{strings.ToLower(c.Head) + ":", plainText(v)})
		}
	}
	t.Render()
}

// newTable returns a table without borders, so that awk can split it.
func newTable(w io.Writer) table.Writer {
	t := table.NewWriter()
	t.SetOutputMirror(w)
	style := table.StyleDefault
	style.Box.PaddingLeft, style.Box.PaddingRight = "", "  "
	style.Options = table.OptionsNoBordersAndSeparators
	style.Format.Header = text.FormatUpper
	t.SetStyle(style)
	t.SuppressTrailingSpaces()
	return t
}

// Footer says how many rows were shown, and which peers answered.
func Footer(what string, shown, total int, truncated bool, peers ipc.Asked) string {
	s := Many(total, what)
	if truncated || shown < total {
		s = fmt.Sprintf("%s of %s shown; --limit N shows more, --filter KEY=VALUE fewer",
			Count(shown), Many(total, what))
	}
	return s + "; " + Answered(peers)
}

// Answered says how many of the peers answered, and which did not.
func Answered(peers ipc.Asked) string {
	if peers.Cut {
		return "from the peer's history, which is truncated: some rows are missing"
	}
	if peers.Kept {
		return "from the peer's history"
	}
	s := fmt.Sprintf("%d of %d peers answered", peers.Answered, peers.Asked)
	if len(peers.Missing) == 0 {
		return s
	}
	names := make([]string, len(peers.Missing))
	for i, p := range peers.Missing {
		names[i] = ID(p)
	}
	s += ", not " + strings.Join(names, ", ")
	if more := peers.Asked - peers.Answered - len(names); more > 0 {
		s += fmt.Sprintf(" and %d more", more)
	}
	return s
}

// widestCell is the most characters that a cell of a table shows.
const widestCell = 120

// plainText collapses white space and control characters, so that a user's text cannot steer the terminal.
func plainText(s string) string { return strings.Join(strings.Fields(strings.Map(Printable, s)), " ") }

// oneLine makes plain text of a cell, and truncates it to widestCell.
func oneLine(s string) string {
	s = plainText(s)
	if r := []rune(s); len(r) > widestCell {
		return string(r[:widestCell-1]) + "…"
	}
	return s
}
