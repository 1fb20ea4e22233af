package rawjson

import (
	"encoding/json"
	"testing"
)

func TestWhatPythonWritesIsRead(t *testing.T) {
	var got String
	err := json.Unmarshal([]byte(`"r\udce9sum\u00e9 \ud83d\udce9 \\udce9\n"`), &got)
	if want := String("r\xe9sumé \U0001f4e9 \\udce9\n"); err != nil || got != want {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
}

func FuzzAnyBytesComeBack(f *testing.F) {
	f.Add("r\xe9sumé \"\\udce9\x00\ufffd\xed\xb3\xa9 <\u2028")
	f.Fuzz(func(t *testing.T, text string) {
		b, err := json.Marshal(String(text))
		if err != nil {
			t.Fatal(err)
		}
		var got String
		if err := json.Unmarshal(b, &got); err != nil || string(got) != text {
			t.Errorf("%q is written %s and read %q, %v", text, b, got, err)
		}
	})
}
