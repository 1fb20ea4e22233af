package output

import (
	"fmt"
	"unicode/utf8"
)

// Text returns a line as the valid UTF-8 that messages need. Each other byte is written as \xNN.
func Text(line []byte) string {
	if utf8.Valid(line) {
		return string(line)
	}
	var text []byte
	for len(line) > 0 {
		r, size := utf8.DecodeRune(line)
		if r == utf8.RuneError && size == 1 {
			text = fmt.Appendf(text, `\x%02x`, line[0])
		} else {
			text = append(text, line[:size]...)
		}
		line = line[size:]
	}
	return string(text)
}
