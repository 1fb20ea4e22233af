package shell

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Template is a command with placeholders.
type Template struct {
	words []string
	// line says that words is a single line of shell code. Otherwise words are a program and its
	// arguments.
	line bool
	// shell is the name of the user's shell.
	shell string
	// placeholder matches any placeholder. Group 1 is the number of its column, if it has one. Its
	// modifier, such as "/." or "#", is group 2 after a column and group 4 otherwise.
	placeholder *regexp.Regexp
	// whole is the placeholder for the unchanged input, usually "{}".
	whole string
	// columns is the number of values in each input, or 0 if that varies.
	columns int
}

// NewTemplate checks a command. whole is the placeholder for the unchanged input, usually "{}".
// columns is the number of values in each input, or 0 if it varies.
func NewTemplate(words []string, whole string, columns int) (*Template, error) {
	t := &Template{words: words, whole: whole, columns: columns, shell: callersShell()}
	if len(words) == 1 && words[0] != whole || needsShell(words[0]) {
		t.words, t.line = []string{strings.TrimRight(strings.Join(words, " "), "\n")}, true
	}
	t.placeholder = regexp.MustCompile(regexp.QuoteMeta(whole) +
		`|\{(-?[1-9][0-9]{0,3})(\.|/|//|/\.)?\}|\{()(\.|/|//|/\.|#|%)\}`)
	if slices.ContainsFunc(words, perlExpression.MatchString) {
		return nil, errors.New("{= … =} needs Perl and is not supported: use {.}, {/}, {//}, {/.} or $(…)")
	}
	sample := slices.Repeat([]value{{text: "1"}}, max(columns, 1))
	_, err := t.fill(sample, 1, 1)
	return t, err
}

var (
	// perlExpression matches GNU parallel's {= … =}, which is refused.
	perlExpression = regexp.MustCompile(`\{-?[0-9]*=.+=\}`)
	// shellSyntax matches an assignment, white space, or a character that is special to a shell.
	shellSyntax = regexp.MustCompile("^[A-Za-z_][A-Za-z0-9_]*=|[ \t\n;|&<>()$`]")
	// shellWords are the keywords and builtins that only a shell can run.
	shellWords = strings.Fields(
		"! . : { [[ case cd eval exec exit export for if set source ulimit umask until while")
)

// needsShell reports whether the first word of a command is shell code, not the name of a program.
func needsShell(word string) bool {
	return slices.Contains(shellWords, word) || shellSyntax.MatchString(word) && !isRegular(word)
}

// Operator returns an argument that a shell would take for an operator, but which the program gets
// as text. It returns "" if there is none.
func (t *Template) Operator() string {
	for _, word := range t.words[1:] {
		if slices.Contains([]string{"|", "||", "&&", ";", "<", ">", ">>", "2>", "2>&1"}, word) {
			return word
		}
	}
	return ""
}

// value is one column of an input.
type value struct {
	text string
	// shipped says that text names a file or directory that is sent with the command.
	shipped bool
}

// rootMark stands for the temporary directory on the peer that has the copies of the user's files.
// The worker replaces it. No real argument can contain this byte.
const rootMark = "\x00"

// hole is one occurrence of a placeholder, and what fills it.
type hole struct {
	// values are what the command gets: one for each column that the placeholder selects.
	values []string
	// shown are the same values as the user would type them, for messages and the job log.
	shown []string
}

// markerOf returns the marker of the hole with that number: the text that stands for the hole while
// the command is parsed. A shell's parser reads it as a plain word.
func markerOf(hole int) string { return fmt.Sprintf("RAYGOHOLE%dX", hole) }

var marker = regexp.MustCompile(`RAYGOHOLE([0-9]+)X`)

// isMarker reports whether a script is nothing but one marker. With "sh -c {}" the user asks to run
// the inputs as code, so they are passed on as they are.
func isMarker(script string) bool { return script != "" && marker.FindString(script) == script }

// command is a template that is filled with one input.
type command struct {
	args []string
	// env has variables as NAME=VALUE. They include the inputs, to which shell code in args refers.
	env []string
	// shown is an equivalent line for a shell, for the user and the job log.
	shown string
	// names are the words that may name local files, which are then sent with the command.
	names []name
	// holes has what fills each placeholder, by its marker.
	holes map[string]hole

	// portable says that args run shell code which any sh reads as bash does.
	portable bool
}

// name is a word of a command that may be a path.
type name struct {
	path string
	// use is what the command does with the path.
	use use
	// fromInput says that a placeholder has filled a part of the word.
	fromInput bool
}

// use says what a command does with a path, as far as its syntax tells.
type use int

const (
	// useAny means that the syntax does not tell.
	useAny use = iota
	// usePattern is a word with wildcards, which the shell expands.
	usePattern
	// useWrite is the target of >.
	useWrite
	// useAppend is the target of >>.
	useAppend
)

// fill makes the command for one input. seq and slot are the values of {#} and {%}.
func (t *Template) fill(input []value, seq, slot int) (*command, error) {
	c := &command{holes: map[string]hole{}}
	script := 0
	if !t.line {
		script = scriptIndex(t.words)
	}
	words, err := t.marked(c, script, input, seq, slot)
	if err != nil {
		return nil, err
	}
	var shown []string
	for i, word := range words {
		if i != script || !t.line && isMarker(word) {
			for _, arg := range c.split(word, func(h hole) []string { return h.values }) {
				c.args = append(c.args, arg)
				c.names = append(c.names, name{path: arg, fromInput: marker.MatchString(word)})
			}
			for _, arg := range c.split(word, func(h hole) []string { return h.shown }) {
				shown = append(shown, quote(arg))
			}
			continue
		}
		code, literal, err := c.script(word)
		if err != nil {
			return nil, err
		}
		if t.line {
			c.portable = isPortable(word)
			c.args, shown = shellCommand(t.shell, code, c.portable), []string{literal}
		} else {
			c.args, shown = append(c.args, code), append(shown, quote(literal))
		}
	}
	if !t.line && (isFunction(t.words[0]) || isBuiltin(t.words[0])) {
		c.args = slices.Concat(shellCommand("bash", `"$@"`, false), []string{"bash"}, c.args)
	}
	c.env = append(c.env, "PARALLEL_SEQ="+strconv.Itoa(seq), "PARALLEL_JOBSLOT="+strconv.Itoa(slot))
	c.shown = strings.Join(shown, " ")
	return c, nil
}

// marked returns the template's words with a marker in place of each placeholder, and records the
// holes in c. If there is no placeholder, it appends one for the whole input. script is the index
// of the word that is shell code, or -1.
func (t *Template) marked(c *command, script int, input []value, seq, slot int) ([]string, error) {
	words := slices.Clone(t.words)
	guardDash := !slices.Contains(strings.Fields(strings.Join(words, " ")), "--")
	add := func(h hole) string {
		m := markerOf(len(c.holes))
		c.holes[m] = h
		return m
	}
	for i, word := range words {
		var b strings.Builder
		done := 0
		for _, at := range t.placeholder.FindAllStringSubmatchIndex(word, -1) {
			before, text := word[:at[0]], word[at[0]:at[1]]
			if i == script && text != t.whole && strings.HasSuffix(before, "$") {
				continue // the shell's ${1} or ${#}
			}
			groups := t.placeholder.FindStringSubmatch(text)
			column, modifier := groups[1], groups[2]+groups[4]
			chosen, ok := t.choose(input, column)
			if !ok && endsInAtom.MatchString(before) {
				continue // a count in a regular expression
			}
			if !ok {
				return nil, fmt.Errorf("%s names a list of inputs that is not there: there are %d", text, t.columns)
			}
			h := holeOf(chosen, modifier, guardDash && startsWord.MatchString(before))
			switch modifier {
			case "#":
				h = hole{values: []string{strconv.Itoa(seq)}, shown: []string{strconv.Itoa(seq)}}
			case "%": // a job log must show the same command in each run
				h = hole{values: []string{strconv.Itoa(slot)}, shown: []string{text}}
			}
			b.WriteString(word[done:at[0]] + add(h))
			done = at[1]
		}
		words[i] = b.String() + word[done:]
	}
	switch {
	case len(c.holes) > 0:
	case t.line:
		words[0] += " " + add(holeOf(input, "", guardDash))
	default:
		words = append(words, add(holeOf(input, "", guardDash)))
	}
	return words, nil
}

var (
	// endsInAtom matches text after which {2} may be a repetition count of a regular expression.
	endsInAtom = regexp.MustCompile(`[[:alnum:]\]).\\]$`)
	// startsWord matches text after which a placeholder is the beginning of a word.
	startsWord = regexp.MustCompile(`(^|\s)["']?$`)
)

// choose returns the values that a placeholder's column selects: all for "", and one counted from
// the end for a negative number. A column that the input lacks gives an empty value. The result is
// then false, unless the number of columns varies.
func (t *Template) choose(input []value, column string) ([]value, bool) {
	if column == "" {
		return input, true
	}
	n, _ := strconv.Atoi(column) // the pattern admits only numbers
	if n < 0 {
		n += len(input) + 1
	}
	if n < 1 || n > len(input) {
		return []value{{}}, t.columns == 0
	}
	return input[n-1 : n], true
}

// holeOf returns the hole for values, with a modifier such as "/." applied to each. The absolute
// path of a file that is sent gets rootMark in front. With guardDash, such a file's name that
// begins with a dash gets "./", so that it is not taken for an option.
func holeOf(values []value, modifier string, guardDash bool) hole {
	var h hole
	for _, v := range values {
		text := modify(v.text, modifier)
		h.shown = append(h.shown, text)
		switch keepsDir := modifier != "/" && modifier != "/."; {
		case v.shipped && keepsDir && path.IsAbs(text):
			text = rootMark + text
		case v.shipped && guardDash && strings.HasPrefix(text, "-"):
			text = "./" + text
		}
		h.values = append(h.values, text)
	}
	return h
}

// modify cuts a path as GNU parallel does. Unlike package path, it cleans nothing.
func modify(text, modifier string) string {
	base := text[strings.LastIndexByte(text, '/')+1:]
	extension := ""
	if dot := strings.LastIndexByte(base, '.'); dot >= 0 {
		extension = base[dot:]
	}
	switch modifier {
	case ".":
		return strings.TrimSuffix(text, extension)
	case "/":
		return base
	case "/.":
		return strings.TrimSuffix(base, extension)
	case "//":
		trimmed := strings.TrimRight(text, "/")
		dir := strings.TrimRight(trimmed[:strings.LastIndexByte(trimmed, '/')+1], "/")
		switch {
		case dir != "":
			return dir
		case path.IsAbs(text):
			return "/"
		}
		return "."
	}
	return text
}

// split replaces the markers in a word with what values returns for their holes. If a hole has
// several values, each after the first begins a new word.
func (c *command) split(word string, values func(hole) []string) []string {
	words, done := []string{""}, 0
	for _, at := range marker.FindAllStringIndex(word, -1) {
		h, ok := c.holes[word[at[0]:at[1]]]
		if !ok {
			continue
		}
		all := values(h)
		words[len(words)-1] += word[done:at[0]] + all[0]
		words, done = append(words, all[1:]...), at[1]
	}
	words[len(words)-1] += word[done:]
	return words
}

// shape returns a pattern that matches this template's command for any input, once unquoted has
// been applied to it. It tells which lines of a job log come from this template.
func (t *Template) shape() *regexp.Regexp {
	text := t.placeholder.ReplaceAllString(strings.Join(t.words, " "), rootMark)
	parts := strings.Split(unquoted(oneLine(text)), rootMark)
	if len(parts) == 1 {
		parts = []string{parts[0] + " ", ""}
	}
	for i := range parts {
		parts[i] = regexp.QuoteMeta(parts[i])
	}
	return regexp.MustCompile(`^` + strings.Join(parts, ".*") + `$`)
}

// unquoted removes from a command what depends on how it was quoted.
func unquoted(command string) string {
	return strings.ToValidUTF8(quotingSigns.Replace(command), "?")
}

var quotingSigns = strings.NewReplacer(`"`, "", `'`, "", `\`, "")
