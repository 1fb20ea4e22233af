package transcript

import (
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// ErrText is wrapped by errors about text that is no transcript.
var ErrText = errors.New("not a transcript")

// Bounds of what text may ask for: a line is read into memory.
const (
	// maxDepth bounds how deeply values are nested.
	maxDepth = 16
	// maxBytes bounds the bytes that the fields of one line stand for together.
	maxBytes = 256 << 20
)

// parseNamed reads what appendNamed wrote, up to the end of the text.
func parseNamed(s string, kinds map[string]reflect.Type) (reflect.Value, error) {
	p := &parser{s: s}
	v, err := p.named(kinds, 0)
	if err == nil && p.s != "" {
		err = fmt.Errorf("%q is left over", p.s)
	}
	if err != nil {
		return v, fmt.Errorf("%w: read %.200q: %w", ErrText, s, err)
	}
	return v, nil
}

// parser reads values from the beginning of s, each by its type.
type parser struct {
	s string
	// spent counts the bytes that the fields so far stand for. It is at most maxBytes.
	spent int
}

func (p *parser) space() { p.s = strings.TrimLeft(p.s, " ") }

// take consumes the character sign if it is next, and reports whether it was.
func (p *parser) take(sign byte) bool {
	if p.s == "" || p.s[0] != sign {
		return false
	}
	p.s = p.s[1:]
	return true
}

// token consumes and returns the text before the next space, equals sign or bracket.
func (p *parser) token() string {
	i := strings.IndexAny(p.s, " =[]{}()")
	if i < 0 {
		i = len(p.s)
	}
	t := p.s[:i]
	p.s = p.s[i:]
	return t
}

// named reads the name of one of the kinds and then its fields, and returns a pointer to the struct.
func (p *parser) named(kinds map[string]reflect.Type, depth int) (reflect.Value, error) {
	name := p.token()
	t := kinds[name]
	if t == nil {
		return reflect.Value{}, fmt.Errorf("there is no %q", name)
	}
	v := reflect.New(t)
	return v, p.fields(v.Elem(), depth)
}

// fields reads name=value until something else stands there.
func (p *parser) fields(v reflect.Value, depth int) error {
	for {
		p.space()
		if p.s == "" || p.s[0] == '}' || p.s[0] == ')' {
			return nil
		}
		name := p.token()
		if slices.Contains(retired[v.Type()], name) && p.take('=') {
			if err := p.skipValue(); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			continue
		}
		i := fieldOf(v.Type(), name)
		if i < 0 || !p.take('=') {
			return fmt.Errorf("%s has no field %q", kindName(v.Type().Name()), name)
		}
		if err := p.value(v.Field(i), depth+1); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
}

func fieldOf(t reflect.Type, name string) int {
	for i := range t.NumField() {
		if fieldName(t.Field(i)) == name {
			return i
		}
	}
	return -1
}

// value reads into v whatever its type calls for. depth is how deeply v is nested.
func (p *parser) value(v reflect.Value, depth int) error {
	if depth > maxDepth {
		return errors.New("values lie too deep in one another")
	}
	if ok, err := p.scalar(v); ok {
		return err
	}
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return p.value(v.Elem(), depth)
	case reflect.Interface:
		if !p.take('(') {
			return errors.New("a message stands in ( )")
		}
		m, err := p.named(messages, depth)
		if err != nil {
			return err
		}
		v.Set(m)
		return p.end(')')
	case reflect.Struct:
		if !p.take('{') {
			return errors.New("fields stand in { }")
		}
		if err := p.fields(v, depth); err != nil {
			return err
		}
		return p.end('}')
	case reflect.Map:
		return p.pairs(v, depth)
	case reflect.Slice:
		return p.list(v, depth)
	}
	return fmt.Errorf("no text stands for a %s", v.Type())
}

// end consumes the bracket that must close a value.
func (p *parser) end(sign byte) error {
	p.space()
	if !p.take(sign) {
		return fmt.Errorf("%q is missing", sign)
	}
	return nil
}

func (p *parser) pairs(v reflect.Value, depth int) error {
	if !p.take('{') {
		return errors.New("pairs stand in { }")
	}
	t := v.Type()
	v.Set(reflect.MakeMap(t))
	for {
		p.space()
		if p.s == "" || p.s[0] == '}' {
			return p.end('}')
		}
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		if err := p.value(key, depth+1); err != nil {
			return err
		}
		if !p.take('=') {
			return errors.New("a pair is key=value")
		}
		if err := p.value(value, depth+1); err != nil {
			return err
		}
		v.SetMapIndex(key, value)
	}
}

func (p *parser) list(v reflect.Value, depth int) error {
	if !p.take('[') {
		return errors.New("a list stands in [ ]")
	}
	v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	for {
		p.space()
		if p.s == "" || p.s[0] == ']' {
			return p.end(']')
		}
		item, before := reflect.New(v.Type().Elem()).Elem(), len(p.s)
		if err := p.value(item, depth+1); err != nil {
			return err
		}
		if len(p.s) == before {
			return fmt.Errorf("%.20q is no item", p.s)
		}
		v.Set(reflect.Append(v, item))
	}
}

// scalar reads what has no parts. It reports whether the type is one of those.
func (p *parser) scalar(v reflect.Value) (bool, error) {
	var x any
	var err error
	switch v.Interface().(type) {
	case model.JobID:
		x, err = parseJob(p.token())
	case model.TaskID:
		x, err = ParseTask(p.token())
	case model.ObjectID:
		x, err = parseObject(p.token())
	case model.ProcID:
		x, err = parseProc(p.token())
	case []byte:
		x, err = p.bytes(p.token())
	case time.Duration:
		x, err = time.ParseDuration(p.token())
	case model.Quantity:
		var f float64
		if f, err = strconv.ParseFloat(p.token(), 64); err == nil {
			x, err = model.QuantityOf(f)
		}
	case model.Code:
		x, err = parseNumber[model.Code](p.token())
	case model.TaskState:
		x, err = parseNumber[model.TaskState](p.token())
	default:
		return p.plain(v)
	}
	if err == nil {
		v.Set(reflect.ValueOf(x))
	}
	return true, err
}

// plain reads what Go itself knows: numbers, strings, names of numbers.
func (p *parser) plain(v reflect.Value) (bool, error) {
	if names := enums[v.Type()]; names != nil {
		t := p.token()
		for i, name := range names {
			if t == name {
				v.SetUint(uint64(i))
				return true, nil
			}
		}
		n, err := strconv.ParseUint(t, 10, 8)
		v.SetUint(n)
		return true, err
	}
	switch v.Kind() {
	case reflect.Bool:
		b, err := strconv.ParseBool(p.token())
		v.SetBool(b)
		return true, err
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		n, err := strconv.ParseInt(p.token(), 10, v.Type().Bits())
		v.SetInt(n)
		return true, err
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		n, err := strconv.ParseUint(p.token(), 10, v.Type().Bits())
		v.SetUint(n)
		return true, err
	case reflect.Float64:
		f, err := strconv.ParseFloat(p.token(), 64)
		v.SetFloat(f)
		return true, err
	case reflect.String:
		s, err := p.word()
		v.SetString(s)
		return true, err
	}
	return false, nil
}

// word reads a string, which may be quoted.
func (p *parser) word() (string, error) {
	if !strings.HasPrefix(p.s, `"`) {
		return p.token(), nil
	}
	quoted, err := strconv.QuotedPrefix(p.s)
	if err != nil {
		return "", err
	}
	p.s = p.s[len(quoted):]
	return strconv.Unquote(quoted)
}

func parseJob(s string) (model.JobID, error) {
	return model.ParseJobID(s + strings.Repeat("0", max(0, 2*len(model.JobID{})-len(s))))
}

func parseProc(s string) (model.ProcID, error) {
	tag, number, ok := strings.Cut(s, ":")
	if !ok {
		n, err := strconv.ParseUint(s, 10, 64)
		return model.ProcID(n), err
	}
	t, err := strconv.ParseUint(tag, 16, 32)
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(number, 10, 32)
	return model.ProcID(t<<32 | n), err
}

// ParseTask reads a task's ID as transcripts have it, or as commands print it.
func ParseTask(s string) (model.TaskID, error) {
	part := strings.Split(s, "/")
	if len(part) != 3 {
		return model.ParseTaskID(s)
	}
	job, err := parseJob(part[0])
	if err != nil {
		return model.TaskID{}, err
	}
	proc, err := parseProc(part[1])
	if err != nil {
		return model.TaskID{}, err
	}
	seq, err := strconv.ParseUint(part[2], 10, 32)
	return model.NewTaskID(job, proc, uint32(seq)), err
}

func parseObject(s string) (model.ObjectID, error) {
	text, index, _ := strings.Cut(s, ".")
	task, err := ParseTask(text)
	if err != nil {
		return model.ObjectID{}, err
	}
	switch index {
	case "all":
		return task.Object(model.CompletedIndex), nil
	case "stream":
		return task.Object(model.StreamIndex), nil
	}
	i, err := strconv.ParseUint(index, 10, 32)
	return task.Object(uint32(i)), err
}

// parseNumber reads what the String method of a small number wrote.
func parseNumber[N interface {
	~uint8
	String() string
}](s string) (N, error) {
	for i := range 256 {
		if n := N(i); n.String() == s {
			return n, nil
		}
	}
	return 0, fmt.Errorf("there is no %q", s)
}

// bytes makes bytes that stand for those of a length and a sum, or reads bytes that are written out.
func (p *parser) bytes(s string) ([]byte, error) {
	if digits, ok := strings.CutPrefix(s, "0x"); ok {
		return hex.DecodeString(digits)
	}
	length, sum, _ := strings.Cut(strings.TrimPrefix(s, "#"), ":")
	n, err := strconv.ParseInt(length, 10, 32)
	switch {
	case err != nil || !strings.HasPrefix(s, "#") || n < 0:
		return nil, fmt.Errorf("bytes are written as #LENGTH, #LENGTH:SUM or 0xHEX, not %.40q", s)
	case int(n) > maxBytes-p.spent:
		return nil, fmt.Errorf("a line that stands for more than %d bytes", maxBytes)
	}
	p.spent += int(n)
	return fill(int(n), sum)
}

// sumSize is how many bytes a sum has.
const sumSize = 4

// fill makes n bytes that stand in for the recorded ones: their hexadecimal sum, and then zeros.
func fill(n int, sum string) ([]byte, error) {
	b := make([]byte, n)
	s, err := hex.DecodeString(sum)
	if err != nil || len(s) > min(n, sumSize) {
		return nil, fmt.Errorf("the sum of %d bytes has %d bytes in hexadecimal at most, not %.40q",
			n, min(n, sumSize), sum)
	}
	copy(b, s)
	return b, nil
}

func parseEvent(s string) (msg.Event, error) {
	v, err := parseNamed(s, events)
	if err != nil {
		return nil, err
	}
	return v.Interface().(msg.Event), nil
}
