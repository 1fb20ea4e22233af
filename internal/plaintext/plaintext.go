// Package plaintext keeps a user's text, such as a task's name, from steering a terminal.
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
