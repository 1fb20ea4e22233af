// Package plaintext keeps user-supplied text, such as a task's name, from sending control sequences to a terminal.
package plaintext

import (
	"strings"
	"unicode"
)

// Of replaces each control character with a space, except for line ends and tabs.
func Of(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return ' '
		}
		return r
	}, text)
}
