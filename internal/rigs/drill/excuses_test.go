//go:build slow

package drill

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestTheManualAdmitsEveryExcuse(t *testing.T) {
	link := regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)
	for _, e := range excuses {
		page, err := os.ReadFile(filepath.Join("../../../docs", e.page))
		if err != nil {
			t.Errorf("the excuse %q: %v", e.what, err)
			continue
		}
		text := strings.Join(strings.Fields(link.ReplaceAllString(string(page), "$1")), " ")
		if e.quote == "" || !strings.Contains(text, e.quote) {
			t.Errorf("the drills accept that %s, but docs/%s does not say %q: "+
				"quote its new wording in excuses.go, or remove the excuse", e.what, e.page, e.quote)
		}
	}
}
