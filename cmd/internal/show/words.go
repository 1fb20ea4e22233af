package show

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/text"

	"github.com/raygo/raygo/internal/ipc"
)

// Bytes formats a size in binary units, such as 1.5 MiB.
func Bytes(n int64) string {
	if n < 0 {
		return "-" + Bytes(-n)
	}
	return humanize.IBytes(uint64(n))
}

// Count formats a number with commas between the thousands.
func Count[N int | int64](n N) string { return humanize.Comma(int64(n)) }

// Many formats a count with a noun, given in the plural: 1 task, 2,000 tasks.
func Many[N int | int64](n N, things string) string {
	if n == 1 {
		things = strings.TrimSuffix(things, "s")
	}
	return Count(n) + " " + things
}

// Time formats t in the local zone. The zero time gives "".
func Time(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format("2006-01-02 15:04:05.000")
}

// Took formats the time from start to end, or until now if end is zero.
func Took(start, end time.Time) string {
	if start.IsZero() {
		return ""
	}
	if end.IsZero() {
		return Duration(time.Since(start)) + " so far"
	}
	return Duration(end.Sub(start))
}

// Duration formats d with about three significant digits.
func Duration(d time.Duration) string {
	switch {
	case d >= time.Hour:
		return d.Round(time.Minute).String()
	case d >= time.Minute:
		return d.Round(time.Second).String()
	case d >= time.Second:
		return d.Round(10 * time.Millisecond).String()
	case d >= time.Millisecond:
		return d.Round(10 * time.Microsecond).String()
	}
	return d.Round(time.Microsecond).String()
}

// Quantities formats amounts of resources, such as CPU=1 disk=2.
func Quantities(m map[string]float64) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, k+"="+Quantity(k, m[k]))
	}
	return strings.Join(parts, " ")
}

// Quantity formats an amount of the named resource. An amount of memory is a size in bytes.
func Quantity(name string, v float64) string {
	if name == "memory" {
		return strings.ReplaceAll(Bytes(int64(v)), " ", "")
	}
	return strconv.FormatFloat(v, 'f', -1, 64)
}

// Labels formats labels, such as disk=ssd zone=eu.
func Labels(m map[string]string) string {
	var parts []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		parts = append(parts, k+"="+m[k])
	}
	return strings.Join(parts, " ")
}

// ID shortens a peer's ID to its first and last characters. It returns any other text unchanged.
func ID(s string) string {
	if len(s) > 16 && strings.HasPrefix(s, "12D3") {
		return s[:6] + "…" + s[len(s)-8:]
	}
	return s
}

// Int formats n, but returns "" for 0.
func Int(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

// Cut truncates line to width columns.
func Cut(line string, width int) string { return text.Trim(line, width) }

// Printable maps a character that cannot be printed to a space. With strings.Map, it keeps text
// from another machine from sending control sequences to the terminal.
func Printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return ' '
}

// WorkerCPU formats a worker's use as a percentage of one CPU. It is empty if that was not measured.
func WorkerCPU(r ipc.WorkerRow) string {
	if r.Use == nil {
		return ""
	}
	return fmt.Sprintf("%.0f%%", 100*r.Use.CPUs)
}
