package show

import "unicode"

// Printable maps a character that cannot be printed to a space. With strings.Map, it keeps text
// from another machine from sending control sequences to the terminal.
func Printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return ' '
}
