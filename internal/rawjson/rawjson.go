// Package rawjson carries text that need not be UTF-8, such as a path, through JSON to and from
// Python. encoding/json would replace the other bytes. Here byte 0xE9 is written \udce9, which is
// how Python holds it (PEP 383).
package rawjson

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"unicode/utf8"
)

// String is text with any bytes.
type String string

// Strings converts a list.
func Strings(list []string) []String {
	out := make([]String, len(list))
	for i, s := range list {
		out[i] = String(s)
	}
	return out
}

// MarshalJSON implements json.Marshaler.
func (s String) MarshalJSON() ([]byte, error) {
	out := []byte{'"'}
	for rest := string(s); rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		switch {
		case r == utf8.RuneError && size == 1:
			out = fmt.Appendf(out, `\udc%02x`, rest[0])
		case r < ' ' || r == '"' || r == '\\':
			out = fmt.Appendf(out, `\u%04x`, r)
		default:
			out = append(out, rest[:size]...)
		}
		rest = rest[size:]
	}
	return append(out, '"'), nil
}

// escape matches one escape of a JSON string, or the two that make up one character. Its group is
// a raw byte.
var escape = regexp.MustCompile(`(?i)\\ud[89ab]..\\ud[c-f]..|\\udc([89a-f].)|\\u....|\\.`)

// UnmarshalJSON implements json.Unmarshaler.
func (s *String) UnmarshalJSON(b []byte) error {
	var text string
	if err := json.Unmarshal(b, &text); err != nil || b[0] != '"' {
		return err
	}
	*s = String(escape.ReplaceAllFunc(b[1:len(b)-1], func(e []byte) []byte {
		if raw, err := strconv.ParseUint(string(escape.FindSubmatch(e)[1]), 16, 8); err == nil {
			return []byte{byte(raw)}
		}
		_ = json.Unmarshal([]byte(`"`+string(e)+`"`), &text) // all of b was valid
		return []byte(text)
	}))
	return nil
}
