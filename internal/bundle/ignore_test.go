package bundle

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func TestAnIgnoreFileMeansTheSameHoweverItIsSaved(t *testing.T) {
	const text = "# secrets\n.env\nclé\n.rayignore\n"
	wide := func(order binary.AppendByteOrder) (data []byte) {
		for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
			data = order.AppendUint16(data, unit)
		}
		return data
	}
	for name, saved := range map[string]string{
		"LF": text, "CRLF": strings.ReplaceAll(text, "\n", "\r\n"), "CR": strings.ReplaceAll(text, "\n", "\r"),
		"marked":   "\ufeff" + text,
		"UTF-16LE": string(wide(binary.LittleEndian)), "UTF-16BE": string(wide(binary.BigEndian)),
	} {
		dir := t.TempDir()
		for file, content := range map[string]string{".rayignore": saved, ".env": "", "clé": "", "kept": ""} {
			if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if l, err := List(dir); err != nil || len(l.Files) != 1 || l.Files[0].Name != "kept" {
			t.Errorf("%s: have %+v, %v", name, l, err)
		}
	}
}
