package shell

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// An input is not pasted into shell code. The code refers to an environment variable instead, in the
// way that suits the quotes around the placeholder. A shell does not parse what a variable expands
// to, so an input stays data even where this file misjudges the quoting.

// quoting is the kind of text in which a placeholder stands.
type quoting int

const (
	// bare is text outside of all quotes.
	bare quoting = iota
	singleQuotes
	// dollarQuotes is text in $'…'.
	dollarQuotes
	doubleQuotes
	// document is the body of a here-document.
	document
	// quotedDocument is a here-document whose delimiter is quoted, so that nothing expands in it.
	quotedDocument
	// arithmetic is text that the shell evaluates as an expression, as in $((…)) or an array's
	// index.
	arithmetic
)

// position describes the context of a marker, the word that stands for a placeholder while shell
// code is parsed.
type position struct {
	quoting quoting
	// outer has the quoting in each script around this one, as in sh -c '…', from the inside out.
	outer []quoting
	// line is the line with the marker, and end the delimiter of the here-document that it is in, if any.
	line string
	end  string
}

// script replaces the markers in shell code with the values of their placeholders. code is what
// runs: it refers to the values by variables, which are added to c.env. shown is an equivalent for
// the user, with the values written out.
func (c *command) script(marked string) (code, shown string, err error) {
	positions, err := c.analyze(marked)
	if err != nil {
		return "", "", fmt.Errorf("the command is not valid shell code: %w", err)
	}
	done := 0
	for _, at := range marker.FindAllStringIndex(marked, -1) {
		m := marked[at[0]:at[1]]
		h, ok := c.holes[m]
		if !ok {
			continue
		}
		p, found := positions[m]
		if err := c.check(h, p); err != nil {
			return "", "", err
		}
		var references, literals []string
		for i, v := range h.values {
			references = append(references, c.reference(v, p.quoting))
			literals = append(literals, literal(h.shown[i], p.quoting))
		}
		reference, written := strings.Join(references, " "), strings.Join(literals, " ")
		if !found { // in a comment, which a newline would end
			written = oneLine(written)
		}
		for _, q := range p.outer {
			written = literal(written, q)
			if q == doubleQuotes { // not with \$, which backquotes around it would undo
				reference = `"` + quote(reference) + `"`
			} else {
				reference = literal(reference, q)
			}
		}
		before := marked[done:at[0]]
		if len(p.outer) == 0 {
			before = disarm(before, p.quoting)
		}
		code, shown, done = code+before+reference, shown+before+written, at[1]
	}
	return code + marked[done:], shown + marked[done:], nil
}

// number matches the inputs that are safe in arithmetic: numbers and operators, but no names.
var number = regexp.MustCompile(`^([-+*/%(). 0-9]+|0[xX][[:xdigit:]]+)$`)

// check refuses the two kinds of input that would be run as code in spite of any quoting: one in
// arithmetic that is not numeric, and one that would end a quoted here-document.
func (c *command) check(h hole, p position) error {
	switch p.quoting {
	case arithmetic:
		for _, v := range h.shown {
			if !number.MatchString(v) && v != "{%}" {
				return fmt.Errorf("the command computes with %q, which is not a number", v)
			}
		}
	case quotedDocument:
		filled := strings.Join(c.split(p.line, func(h hole) []string { return h.values }), " ")
		for line := range strings.SplitSeq(filled, "\n") {
			if strings.TrimLeft(line, "\t") == p.end {
				return fmt.Errorf("the input would end the here-document: choose another delimiter than %s", p.end)
			}
		}
	}
	return nil
}

// reference adds a variable for value to c.env, and returns code that expands to exactly that value
// within quoting q. Nothing expands in a quoted here-document, so there it returns the value
// itself.
func (c *command) reference(value string, q quoting) string {
	if q == quotedDocument {
		return value
	}
	variable := fmt.Sprintf("RAYGO_INPUT_%d", len(c.env)+1)
	c.env = append(c.env, variable+"="+value)
	switch q {
	case bare:
		return `"${` + variable + `}"`
	case singleQuotes:
		return `'"${` + variable + `}"'`
	case dollarQuotes:
		return `'"${` + variable + `}"$'`
	}
	return "${" + variable + "}"
}

// literal escapes text so that a shell reads it unchanged within quoting q.
func literal(text string, q quoting) string {
	switch {
	case q == bare:
		return quote(text)
	case q == quotedDocument, q == arithmetic, !strings.ContainsAny(text, "'\"\\$`"):
		return text
	case q == singleQuotes:
		return "'" + quote(text) + "'"
	case q == dollarQuotes:
		return "'" + quote(text) + "$'"
	case q == doubleQuotes:
		return strings.ReplaceAll(literal(text, document), `"`, `\"`)
	}
	return strings.NewReplacer(`\`, `\\`, "$", `\$`, "`", "\\`").Replace(text)
}

var plainWord = regexp.MustCompile(`^[-+./_[:alnum:]]+$`)

// quote quotes a word for a shell, if it needs that.
func quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'"'"'`) + "'"
}

// disarm keeps a $ or \ at the end of code from acting on the reference that follows it.
func disarm(code string, q quoting) string {
	if q != bare && q != doubleQuotes && q != document {
		return code
	}
	escapes := func(s string) bool { return (len(s)-len(strings.TrimRight(s, `\`)))%2 == 1 }
	rest, dollar := strings.CutSuffix(code, "$")
	switch {
	case dollar && !escapes(rest) && !strings.HasSuffix(rest, "$"):
		return rest + `\$`
	case escapes(code) && q == bare:
		return code[:len(code)-1]
	case escapes(code):
		return code + `\`
	}
	return code
}

// analyze parses shell code and the scripts inside it, and returns the position of each marker. It
// also adds the words that may be paths to c.names.
func (c *command) analyze(code string) (map[string]position, error) {
	code = strings.ReplaceAll(strings.ToValidUTF8(code, "?"), "\r", "?") // the parser is stricter than sh
	file, err := syntax.NewParser().Parse(strings.NewReader(code), "")
	if err != nil {
		file, err = syntax.NewParser(syntax.Variant(syntax.LangPOSIX)).Parse(strings.NewReader(code), "")
	}
	if err != nil {
		return nil, err
	}
	positions := map[string]position{}
	var scripts []string
	var around []syntax.Node
	syntax.Walk(file, func(n syntax.Node) bool {
		if n == nil {
			around = around[:len(around)-1]
			return true
		}
		around = append(around, n)
		switch n := n.(type) {
		case *syntax.Lit:
			locate(positions, n.Value, around)
		case *syntax.SglQuoted:
			locate(positions, n.Value, around)
		case *syntax.Word:
			c.noteName(n, around[len(around)-2])
		case *syntax.Stmt:
			scripts = append(scripts, innerScripts(n)...)
		}
		return true
	})
	for _, script := range slices.DeleteFunc(scripts, isMarker) {
		inner, err := c.analyze(script)
		if err != nil && marker.MatchString(script) {
			return nil, fmt.Errorf("in the script inside it: %w", err)
		}
		for m, p := range inner {
			p.outer = append(p.outer, positions[m].quoting)
			positions[m] = p
		}
	}
	return positions, nil
}

// locate records the position of each marker in text. around is the path from the root of the
// syntax tree to the node that has the text.
func locate(positions map[string]position, text string, around []syntax.Node) {
	for line := range strings.SplitSeq(text, "\n") {
		for _, m := range marker.FindAllString(line, -1) {
			p := positionIn(around)
			p.line = line
			positions[m] = p
		}
	}
}

// positionIn returns the quoting that holds at the last node of around, which is a path from the
// root of the syntax tree.
func positionIn(around []syntax.Node) (p position) {
	quoted := func(q quoting) {
		if p.quoting != arithmetic { // which evaluates quoted text too
			p.quoting = q
		}
	}
	for i, n := range around {
		switch n := n.(type) {
		case *syntax.CmdSubst, *syntax.ProcSubst:
			p.quoting = bare
		case *syntax.DblQuoted:
			quoted(doubleQuotes)
		case *syntax.SglQuoted:
			quoted(singleQuotes)
			if n.Dollar {
				quoted(dollarQuotes)
			}
		case *syntax.ArithmExp, *syntax.ArithmCmd, *syntax.LetClause, *syntax.CStyleLoop:
			p.quoting = arithmetic
		case *syntax.BinaryTest:
			if slices.Contains(strings.Fields("-eq -ne -lt -le -gt -ge"), n.Op.String()) {
				p.quoting = arithmetic
			}
		case *syntax.Assign:
			if around[i+1] == n.Index {
				p.quoting = arithmetic
			}
		case *syntax.ParamExp:
			if next := around[i+1]; next == n.Index || n.Slice != nil && next != n.Param {
				p.quoting = arithmetic
			}
		case *syntax.Redirect:
			if around[i+1] == n.Hdoc {
				p.quoting, p.end = document, textOf(n.Word)
				if n.Word.Lit() != p.end {
					p.quoting = quotedDocument
				}
			}
		}
	}
	return p
}

var (
	// anyEscape matches a backslash and the character that it escapes outside of quotes.
	anyEscape = regexp.MustCompile(`(?s)\\(.)`)
	// quotedEscape matches the few escapes that count within double quotes.
	quotedEscape = regexp.MustCompile("\\\\([\"$\\\\`])")
)

// textOf returns a word without its quotes. An expansion, whose value is not known, becomes "_".
func textOf(word *syntax.Word) string { return joinParts(word.Parts, anyEscape) }

// joinParts is textOf for the parts of a word. escape matches the escapes to remove from their
// literal text.
func joinParts(parts []syntax.WordPart, escape *regexp.Regexp) string {
	var b strings.Builder
	for _, part := range parts {
		switch part := part.(type) {
		case *syntax.Lit:
			b.WriteString(escape.ReplaceAllString(part.Value, "$1"))
		case *syntax.SglQuoted:
			b.WriteString(part.Value)
		case *syntax.DblQuoted:
			b.WriteString(joinParts(part.Parts, quotedEscape))
		default:
			b.WriteString("_")
		}
	}
	return b.String()
}

// noteName adds a word to c.names, with its placeholders filled, if it stands where a path can.
func (c *command) noteName(word *syntax.Word, parent syntax.Node) {
	use := useAny
	if slices.ContainsFunc(word.Parts, isPattern) {
		use = usePattern
	}
	switch parent := parent.(type) {
	case *syntax.CallExpr, *syntax.Assign, *syntax.WordIter, *syntax.UnaryTest:
	case *syntax.Redirect:
		switch op := parent.Op.String(); {
		case parent.Hdoc != nil:
			return
		case op == ">>", op == "&>>":
			use = useAppend
		case op == ">", op == "&>", op == ">|":
			use = useWrite
		}
	default:
		return
	}
	text := textOf(word)
	for _, filled := range c.split(text, func(h hole) []string { return h.values }) {
		c.names = append(c.names, name{path: filled, use: use, fromInput: marker.MatchString(text)})
	}
}

// isPattern reports whether a part of a word has a wildcard that the shell would expand.
func isPattern(part syntax.WordPart) bool {
	lit, ok := part.(*syntax.Lit)
	return ok && strings.ContainsAny(anyEscape.ReplaceAllString(lit.Value, ""), "*?[")
}

// innerScripts returns the text that a statement has a shell parse once more: the arguments of eval,
// the script of sh -c, or a here-document for sh.
func innerScripts(s *syntax.Stmt) []string {
	call, ok := s.Cmd.(*syntax.CallExpr)
	if !ok || len(call.Args) == 0 {
		return nil
	}
	var words []string
	for _, word := range call.Args {
		words = append(words, textOf(word))
	}
	if words[0] == "eval" {
		return []string{strings.Join(words[1:], " ")}
	}
	if i := scriptIndex(words); i >= 0 {
		return words[i : i+1]
	}
	isOperand := func(word string) bool { return !strings.HasPrefix(word, "-") }
	if !isShell(words[0]) || slices.ContainsFunc(words[1:], isOperand) {
		return nil
	}
	var scripts []string
	for _, r := range s.Redirs {
		if r.Hdoc != nil {
			scripts = append(scripts, joinParts(r.Hdoc.Parts, quotedEscape))
		}
	}
	return scripts
}

func isShell(word string) bool {
	return slices.Contains([]string{"sh", "ash", "bash", "dash", "ksh", "zsh"}, path.Base(word))
}

// scriptIndex finds the script in a command such as "env bash -e -c SCRIPT". It returns -1 if there is
// none.
func scriptIndex(words []string) int {
	shell := slices.IndexFunc(words, isShell)
	if shell < 0 {
		return -1
	}
	hasScript := false
	for i := shell + 1; i < len(words); i++ {
		word := words[i]
		switch {
		case strings.HasPrefix(word, "--"):
		case strings.HasPrefix(word, "-"), strings.HasPrefix(word, "+"):
			hasScript = hasScript || strings.Contains(word, "c")
			if strings.ContainsAny(word, "oO") {
				i++ // the name of the option
			}
		case hasScript:
			return i
		default:
			return -1
		}
	}
	return -1
}
