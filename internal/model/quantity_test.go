package model_test

import (
	"testing"

	"github.com/raygo/raygo/internal/model"
)

func TestSizesAsPeopleWriteThem(t *testing.T) {
	for n, want := range map[int64]string{
		0: "0 bytes", 1000: "1000 bytes", 1024: "1 KiB", 1536: "1.5 KiB", 1<<20 - 1: "1024 KiB", 200 << 30: "200 GiB",
		17693155732: "16.5 GiB", 1 << 62: "4 EiB",
	} {
		if got := model.SizeText(n); got != want {
			t.Errorf("%d is %q, want %q", n, got, want)
		}
	}
}
