package format

import (
	"errors"
	"testing"
)

func TestBody(t *testing.T) {
	for file, want := range map[string]string{
		"":                       "",
		"plain\ntext":            "plain\ntext",
		"raygo thing 2\nbody\n":  "body\n",
		"raygo thing 2\r\nbody":  "body",
		"raygo other 9\nbody":    "raygo other 9\nbody",
		"raygo thing nine\nbody": "raygo thing nine\nbody",
	} {
		if got, err := Body("f", []byte(file), "thing", 2); string(got) != want || err != nil {
			t.Errorf("%q gives %q, %v", file, got, err)
		}
	}
	if _, err := Body("f", Header("thing", 3), "thing", 2); !errors.Is(err, ErrNewer) {
		t.Errorf("a newer version gives %v", err)
	}
}
