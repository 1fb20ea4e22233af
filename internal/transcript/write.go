package transcript

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Text is an event, an effect, a message, or a value of one, in one line.
func Text(x any) string {
	v := reflect.ValueOf(x)
	if v.Kind() == reflect.Pointer && v.Elem().Kind() == reflect.Struct {
		return string(appendNamed(nil, v.Elem()))
	}
	return string(appendValue(nil, v))
}

// appendNamed writes a struct with its name: submit task=01/1/1.
func appendNamed(b []byte, v reflect.Value) []byte {
	return appendFields(append(b, kindName(v.Type().Name())...), v, true)
}

// appendFields writes the fields that are not empty. spaced says that something stands
// before the first.
func appendFields(b []byte, v reflect.Value, spaced bool) []byte {
	t := v.Type()
	for i := range v.NumField() {
		f := v.Field(i)
		if f.IsZero() {
			continue
		}
		if spaced {
			b = append(b, ' ')
		}
		spaced = true
		b = append(append(b, fieldName(t.Field(i))...), '=')
		if env, isEnv := f.Interface().(map[string]string); isEnv && t.Field(i).Name == "Env" {
			f = reflect.ValueOf(concealed(env))
		}
		b = appendValue(b, f)
	}
	return b
}

// readByCore are the variables whose values the core interprets. It only compares those of others.
var readByCore = []string{
	model.ImportsVariable, model.PerPeerVariable, model.UpgradeVariable, msg.DevicesVariable, msg.LimitVariable,
}

// concealedValue matches what concealed makes of a value.
var concealedValue = regexp.MustCompile(`^sum:[0-9a-f]{8}$`)

// sumKey is the key of the sums of variables. It is written nowhere, so a reader cannot test a guess of a password.
var sumKey = sync.OnceValue(rand.Text)

// concealed returns environment variables with a sum in place of each value that may be a secret. A sum stays as it is,
// so a replay prints what was recorded.
func concealed(env map[string]string) map[string]string {
	env = maps.Clone(env)
	for name, value := range env {
		if !slices.Contains(readByCore, name) && !concealedValue.MatchString(value) {
			mac := hmac.New(sha256.New, []byte(sumKey()))
			_, _ = mac.Write([]byte(value))
			env[name] = "sum:" + hex.EncodeToString(mac.Sum(nil)[:sumSize])
		}
	}
	return env
}

func appendValue(b []byte, v reflect.Value) []byte {
	if text, ok := scalar(v); ok {
		return append(b, text...)
	}
	switch v.Kind() {
	case reflect.Pointer:
		return appendValue(b, v.Elem())
	case reflect.Interface: // a message
		return append(appendNamed(append(b, '('), v.Elem().Elem()), ')')
	case reflect.Struct:
		return append(appendFields(append(b, '{'), v, false), '}')
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int {
			return cmp.Compare(string(appendValue(nil, a)), string(appendValue(nil, b)))
		})
		b = append(b, '{')
		for i, k := range keys {
			if i > 0 {
				b = append(b, ' ')
			}
			b = appendValue(append(appendValue(b, k), '='), v.MapIndex(k))
		}
		return append(b, '}')
	case reflect.Slice, reflect.Array:
		b = append(b, '[')
		for i := range v.Len() {
			if i > 0 {
				b = append(b, ' ')
			}
			b = appendValue(b, v.Index(i))
		}
		return append(b, ']')
	}
	panic(fmt.Sprintf("transcript: no text for %s", v.Type())) // one of our own types has a field of a new kind
}

// scalar returns the text of a value that has no parts, and false for any other.
func scalar(v reflect.Value) (string, bool) {
	switch x := v.Interface().(type) {
	case model.JobID:
		return jobText(x), true
	case model.TaskID:
		return taskText(x), true
	case model.ObjectID:
		return objectText(x), true
	case model.ProcID:
		return procText(x), true
	case []byte:
		return bytesText(x), true
	case time.Time:
		return x.UTC().Format(time.RFC3339Nano), true
	case time.Duration, model.Quantity, model.Code, model.TaskState:
		return x.(fmt.Stringer).String(), true
	}
	if names := enums[v.Type()]; names != nil && int(v.Uint()) < len(names) {
		return names[v.Uint()], true
	}
	switch v.Kind() {
	case reflect.Bool:
		return strconv.FormatBool(v.Bool()), true
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return strconv.FormatInt(v.Int(), 10), true
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return strconv.FormatUint(v.Uint(), 10), true
	case reflect.Float64:
		return strconv.FormatFloat(v.Float(), 'g', -1, 64), true
	case reflect.String:
		return word(v.String()), true
	}
	return "", false
}

// enums are the names of numbers that have some.
var enums = map[reflect.Type][]string{
	reflect.TypeFor[model.Status]():        {"ok", "failed", "retry", "notStarted", "cancelled", "died"},
	reflect.TypeFor[msg.ValueKind]():       {"none", "inline", "stored", "failed", "composite"},
	reflect.TypeFor[model.CancelOutcome](): {"neverStarted", "stopped", "alreadyDone", "unreachable"},
	reflect.TypeFor[model.StrategyKind]():  {"default", "spread", "pack", "affinity", "labels"},
}

// word is a string, in quotes if it has more than letters, digits and a few signs.
func word(s string) string {
	plain := func(r rune) bool {
		return r < 128 && (r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' ||
			strings.ContainsRune("_-./:+@%", r))
	}
	if s == "" || strings.ContainsFunc(s, func(r rune) bool { return !plain(r) }) {
		return strconv.Quote(s)
	}
	return s
}

func jobText(j model.JobID) string {
	s := j.String()
	for len(s) > 2 && strings.HasSuffix(s, "00") {
		s = s[:len(s)-2]
	}
	return s
}

// procText is the tag of the process's peer, if it has one, and its number there.
func procText(p model.ProcID) string {
	if tag := model.PeerTag(p); tag != 0 {
		return fmt.Sprintf("%x:%d", tag, uint32(p))
	}
	return strconv.FormatUint(uint64(p), 10)
}

func taskText(t model.TaskID) string {
	return jobText(t.Job()) + "/" + procText(t.Proc()) + "/" + strconv.FormatUint(uint64(t.Seq()), 10)
}

func objectText(o model.ObjectID) string {
	switch i := o.Index(); i {
	case model.CompletedIndex:
		return taskText(o.Task()) + ".all"
	case model.StreamIndex:
		return taskText(o.Task()) + ".stream"
	default:
		return taskText(o.Task()) + "." + strconv.FormatUint(uint64(i), 10)
	}
}

// bytesText is the length of bytes and their sum. Up to sumSize bytes are their own sum, and
// so are those that fill made.
func bytesText(b []byte) string {
	length := "#" + strconv.Itoa(len(b))
	sum := b[:min(len(b), sumSize)]
	if len(bytes.Trim(b[len(sum):], "\x00")) > 0 {
		h := fnv.New32a()
		_, _ = h.Write(b)
		sum = h.Sum(nil)
	}
	if len(bytes.Trim(sum, "\x00")) == 0 {
		return length
	}
	return length + ":" + hex.EncodeToString(sum)
}
