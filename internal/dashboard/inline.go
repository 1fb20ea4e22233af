package dashboard

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"html"
	"io/fs"
	"path"
	"regexp"
	"strings"
)

// A report is the page as one file. Its modules are data: URLs, which cannot use relative imports,
// so an import map names them. Only scripts with the nonce run, so text from a task cannot.

const reportPolicy = "default-src 'none'; script-src 'nonce-%[1]s'; style-src 'nonce-%[1]s'; img-src data:; " +
	"base-uri 'none'; form-action 'none'"

var (
	styleTag  = regexp.MustCompile(`<link rel="stylesheet" href="page/([^"]+)">`)
	scriptTag = regexp.MustCompile(`<script type="module" src="page/([^"]+)"></script>`)
	iconTag   = regexp.MustCompile(`(<link rel="icon" href=")page/([^"]+)(" type="([^"]+)">)`)
	charset   = `<meta charset="utf-8">`

	// imported matches a relative import.
	imported = regexp.MustCompile(`\b(from|import)(\s*)(?:"(\.[^"]+)"|'(\.[^']+)')`)
)

// inline makes one file of the page, with the answers that it would ask for.
func inline(files fs.FS, recorded map[string]any) ([]byte, error) {
	answers, err := json.Marshal(recorded) // escapes "<", so it is safe inside a script tag
	if err != nil {
		return nil, fmt.Errorf("record the answers: %w", err)
	}
	var failed error
	read := func(name string) string {
		b, err := fs.ReadFile(files, name)
		if err != nil && failed == nil {
			failed = fmt.Errorf("read the page: %w", err)
		}
		return string(b)
	}
	data := func(kind, text string) string {
		return "data:" + kind + ";base64," + base64.StdEncoding.EncodeToString([]byte(text))
	}
	nonce := rand.Text()
	page := read("index.html")
	page = strings.Replace(page, charset,
		charset+"\n  "+`<meta http-equiv="Content-Security-Policy" content="`+fmt.Sprintf(reportPolicy, nonce)+`">`, 1)
	page = styleTag.ReplaceAllStringFunc(page, func(tag string) string {
		return `<style nonce="` + nonce + `">` + read(styleTag.FindStringSubmatch(tag)[1]) + `</style>`
	})
	page = iconTag.ReplaceAllStringFunc(page, func(tag string) string {
		m := iconTag.FindStringSubmatch(tag)
		return m[1] + data(html.UnescapeString(m[4]), read(m[2])) + m[3]
	})
	page = scriptTag.ReplaceAllStringFunc(page, func(tag string) string {
		modules := map[string]string{}
		first := scriptTag.FindStringSubmatch(tag)[1]
		for left := []string{first}; len(left) > 0; left = left[1:] {
			if name := left[0]; modules[named(name)] == "" {
				text, others := bare(name, read(name))
				modules[named(name)] = data("text/javascript", text)
				left = append(left, others...)
			}
		}
		m, _ := json.Marshal(map[string]any{"imports": modules})
		return `<script type="application/json" id="recorded">` + string(answers) + "</script>\n" +
			`<script type="importmap" nonce="` + nonce + `">` + string(m) + "</script>\n" +
			`<script type="module" nonce="` + nonce + `">import "` + named(first) + `"</script>`
	})
	return []byte(page), failed
}

// named is the name of a module in the import map.
func named(file string) string { return "raygo/" + file }

// bare rewrites a module's relative imports to names of the import map, and returns the imported
// files.
func bare(file, text string) (string, []string) {
	var others []string
	text = imported.ReplaceAllStringFunc(text, func(s string) string {
		m := imported.FindStringSubmatch(s)
		other := path.Join(path.Dir(file), m[3]+m[4])
		others = append(others, other)
		return m[1] + m[2] + `"` + named(other) + `"`
	})
	return text, others
}
