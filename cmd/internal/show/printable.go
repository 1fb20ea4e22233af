package show

import "unicode"

// Printable keeps what another machine has said from steering the terminal.
func Printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return ' '
}
