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
	line  bool // words[0] is a line for a shell; otherwise words are a program and its arguments
	// shell is the name of the user's shell.
	shell       string
	placeholder *regexp.Regexp // its groups are a column and a modifier
	whole       string         // the placeholder for the input as it is
	columns     int            // of each input; 0 if that differs from line to line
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
	perlExpression = regexp.MustCompile(`\{-?[0-9]*=.+=\}`)
	shellSyntax    = regexp.MustCompile("^[A-Za-z_][A-Za-z0-9_]*=|[ \t\n;|&<>()$`]")
	shellWords     = strings.Fields(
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
	text    string
	shipped bool // it names a file or directory that is sent with the command
}

// rootMark stands for the directory on the peer under which the user's files lie. No argument can
// contain this byte.
const rootMark = "\x00"

// hole is one occurrence of a placeholder, and what fills it.
type hole struct {
	values []string // as the command gets them
	shown  []string // as the user would type them
}

// markerOf is the text that stands for a hole while a command is parsed. To a shell it is a name.
func markerOf(hole int) string { return fmt.Sprintf("RAYGOHOLE%dX", hole) }

var marker = regexp.MustCompile(`RAYGOHOLE([0-9]+)X`)

// isMarker reports whether a script is nothing but a placeholder. With "sh -c {}" the user asks to run
// the inputs, and there is no code for them to be data in.
func isMarker(script string) bool { return script != "" && marker.FindString(script) == script }

// command is a template that is filled with one input.
type command struct {
	args  []string
	env   []string // the values that shell code in args refers to
	shown string   // an equivalent line for a shell
	names []name   // words that may name local files
	// holes has what fills each placeholder, by its marker.
	holes map[string]hole

	portable bool // see Call.Portable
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
	useAny     use = iota
	usePattern     // the shell expands it
	useWrite       // after >
	useAppend      // after >>
)

// fill makes the command for one input.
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

// marked returns the words with a marker for each placeholder, and records the holes in c. Without a
// placeholder, the input is appended.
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
	endsInAtom = regexp.MustCompile(`[[:alnum:]\]).\\]$`)
	startsWord = regexp.MustCompile(`(^|\s)["']?$`)
)

// choose returns the values that a placeholder's column selects: all for "", and from the end for a
// negative one.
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

// holeOf applies a modifier to values. With guardDash, a file's name cannot be taken for an option.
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

// split fills the holes of a word. Each further value of a hole begins a new word.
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

// shape matches the shown form of this command for any input.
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
