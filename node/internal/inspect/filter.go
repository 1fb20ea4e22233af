package inspect

import (
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// The default and the largest number of rows in a list.
const (
	defaultRows = 100
	maxRows     = 100_000
)

// condition is one filter: a column is, or is not, a value.
type condition struct {
	column, value string
	field         int // of the row
	not           bool
}

// filter keeps the rows that meet all conditions, up to a limit, and counts the
// others too.
type filter[R any] struct {
	conditions []condition
	limit      int
	redact     func(*R) // removes what the asker may not see
	rows       ipc.Rows[R]
}

func newFilter[R any](q *ipc.Query) (*filter[R], error) {
	f := &filter[R]{limit: q.Limit, rows: ipc.Rows[R]{Rows: []R{}, Peers: ipc.Asked{Asked: 1, Answered: 1}}}
	switch {
	case f.limit == 0:
		f.limit = defaultRows
	case f.limit < 0 || f.limit > maxRows:
		return nil, fmt.Errorf("limit %d: must be between 1 and %d", q.Limit, maxRows)
	}
	columns := columnsOf[R]()
	for _, s := range q.Filters {
		c, err := parseCondition(s)
		if err != nil {
			return nil, err
		}
		var ok bool
		if c.field, ok = columns[c.column]; !ok {
			return nil, fmt.Errorf("filter %q: there is no column %q; there are %s",
				s, c.column, strings.Join(slices.Sorted(maps.Keys(columns)), ", "))
		}
		f.conditions = append(f.conditions, c)
	}
	return f, nil
}

// filtered returns those of the rows that a question asks for. redact may be nil.
func filtered[R any](q *ipc.Query, rows []R, redact func(*R)) (*ipc.Rows[R], error) {
	f, err := newFilter[R](q)
	if err != nil {
		return nil, err
	}
	f.redact = redact
	for i := range rows {
		f.add(&rows[i])
	}
	return &f.rows, nil
}

// filteredHere is filtered for rows of the book. It says whether they come from the archive, and how many were dropped.
func filteredHere[R any](in *Inspector, q *ipc.Query, rows []R, dropped int, redact func(*R)) (*ipc.Rows[R], error) {
	answer, err := filtered(q, rows, redact)
	if err == nil {
		answer.Peers, answer.Forgotten = in.alone(), dropped
	}
	return answer, err
}

// idAsked is the ID of a task, an actor or a group that a question's filters require in a column; zero if
// they require none.
func idAsked(q *ipc.Query, column string) model.TaskID {
	for _, filter := range q.Filters {
		c, _ := parseCondition(filter) // newFilter reports a malformed one
		if id, err := model.ParseTaskID(c.value); err == nil && c.column == column && !c.not {
			return id
		}
	}
	return model.TaskID{}
}

// valueAsked is the value that a question's filters require in a column, or "".
func valueAsked(q *ipc.Query, column string) string {
	for _, filter := range q.Filters {
		c, _ := parseCondition(filter) // newFilter reports a malformed one
		if c.column == column && !c.not {
			return c.value
		}
	}
	return ""
}

// fixedWords maps the columns with a fixed vocabulary to their letter case, so that filters ignore
// case.
var fixedWords = map[string]func(string) string{
	"state": strings.ToUpper, "type": strings.ToUpper, "error_type": strings.ToUpper,
	"strategy": strings.ToUpper, "scheduling_state": strings.ToUpper,
	"reachability": strings.ToLower, "isolation_tier": strings.ToLower,
}

// parseCondition reads "k=v" or "k!=v"; the value may have more of "=".
func parseCondition(s string) (condition, error) {
	k, v, ok := strings.Cut(s, "=")
	c := condition{
		column: strings.TrimSpace(strings.TrimSuffix(k, "!")), value: strings.TrimSpace(v),
		not: strings.HasSuffix(k, "!"),
	}
	if fixed := fixedWords[c.column]; fixed != nil {
		c.value = fixed(c.value)
	}
	if !ok || c.column == "" {
		return c, fmt.Errorf("filter %q: want column=value or column!=value", s)
	}
	return c, nil
}

// columnsOf are a row's columns by their JSON names, with their fields.
func columnsOf[R any]() map[string]int {
	t := reflect.TypeFor[R]()
	columns := make(map[string]int, t.NumField())
	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		columns[name] = i
	}
	return columns
}

// columnText is a column's value as people write it: as in JSON, without quotes.
// What is empty is "".
func columnText(v reflect.Value) string {
	switch v.Kind() {
	case reflect.String:
		return v.String()
	case reflect.Map, reflect.Slice:
		if v.Len() == 0 {
			return ""
		}
	case reflect.Int, reflect.Int64:
		return strconv.FormatInt(v.Int(), 10)
	case reflect.Bool:
		return strconv.FormatBool(v.Bool())
	}
	if v.IsZero() {
		return ""
	}
	if m, ok := v.Interface().(encoding.TextMarshaler); ok {
		b, err := m.MarshalText()
		if err == nil {
			return string(b)
		}
	}
	b, err := json.Marshal(v.Interface())
	if err != nil {
		return ""
	}
	return string(b)
}

// meets redacts a row and then tests it, so that a filter cannot probe hidden text.
func (f *filter[R]) meets(row *R) bool {
	if f.redact != nil {
		f.redact(row)
	}
	if len(f.conditions) == 0 {
		return true
	}
	have := reflect.ValueOf(row).Elem()
	for _, c := range f.conditions {
		if (columnText(have.Field(c.field)) == c.value) == c.not {
			return false
		}
	}
	return true
}

// add takes a row if it meets the conditions. It must not hold the loop when
// there are conditions: they are compared as text.
func (f *filter[R]) add(row *R) {
	if !f.meets(row) {
		return
	}
	f.count(1)
	if len(f.rows.Rows) < f.limit {
		f.rows.Rows = append(f.rows.Rows, *row)
	}
}

func (f *filter[R]) count(n int) {
	f.rows.Total += n
	f.rows.Truncated = f.rows.Total > f.limit
}

// Resolve returns the one ID that has the prefix. what names the kind of ID in errors.
func Resolve(what, prefix string, ids []string) (string, error) {
	found := map[string]bool{}
	last := ""
	for _, id := range ids {
		if id == prefix {
			return id, nil
		}
		if strings.HasPrefix(id, prefix) {
			found[id], last = true, id
		}
	}
	switch len(found) {
	case 0:
		return "", model.Fail(model.CodeRefused, "there is no %s %s here; see 'raygo list %ss'",
			what, prefix, what)
	case 1:
		return last, nil
	}
	return "", model.Fail(model.CodeRefused, "%s %s is not unique: %d IDs begin with it; use a longer prefix",
		what, prefix, len(found))
}

// jobIn is the job whose ID a question has, or jobAsked if it has none.
func jobIn(q *ipc.Query) (model.JobID, error) {
	if q.ID == "" {
		return jobAsked(q)
	}
	id, err := model.ParseJobID(q.ID)
	if err != nil {
		return id, model.Fail(model.CodeRefused, "%q is not a job ID: %v", q.ID, err)
	}
	return id, nil
}

// jobAsked is the one job that a question is about, by a filter job_id=ID; zero for all.
func jobAsked(q *ipc.Query) (id model.JobID, err error) {
	for _, f := range q.Filters {
		text, ok := strings.CutPrefix(f, "job_id=")
		if !ok {
			return id, model.Fail(model.CodeRefused, "filter %q: the only filter allowed here is job_id=ID", f)
		}
		if id, err = model.ParseJobID(text); err != nil {
			return id, model.Fail(model.CodeRefused, "filter %q: %v", f, err)
		}
	}
	return id, nil
}
