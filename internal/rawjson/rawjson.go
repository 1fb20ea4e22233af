// Package rawjson carries text that need not be UTF-8, such as a path, through JSON to and from
// Python. encoding/json would replace the other bytes. Here byte 0xE9 is written \udce9, which is
// how Python holds it (PEP 383).
package rawjson

import (
	"bytes"
	"encoding/json"
	"fmt"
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

// UnmarshalJSON implements json.Unmarshaler.
func (s *String) UnmarshalJSON(b []byte) error {
	var text string
	if err := json.Unmarshal(b, &text); err != nil || b[0] != '"' {
		return err
	}
	// b is valid, so the parts between raw bytes are too.
	var out []byte
	from := 1
	decode := func(to int) {
		_ = json.Unmarshal([]byte(`"`+string(b[from:to])+`"`), &text)
		out = append(out, text...)
	}
	const size = len(`\udce9`)
	for at := 1; at < len(b)-1; at++ {
		if b[at] != '\\' {
			continue
		}
		switch unit := codeUnit(b[at:]); {
		case 0xd800 <= unit && unit < 0xdc00 && codeUnit(b[at+size:])>>10 == 0xdc00>>10: // two make up one character
			at += 2*size - 1
		case 0xdc80 <= unit && unit <= 0xdcff:
			decode(at)
			out, from = append(out, byte(unit)), at+size
			at += size - 1
		default:
			at++ // the next may be a backslash
		}
	}
	decode(len(b) - 1)
	*s = String(out)
	return nil
}

// codeUnit is the number in the escape \uXXXX that valid JSON begins with, or 0.
func codeUnit(b []byte) uint64 {
	digits, found := bytes.CutPrefix(b, []byte(`\u`))
	if !found {
		return 0
	}
	unit, _ := strconv.ParseUint(string(digits[:4]), 16, 16)
	return unit
}
