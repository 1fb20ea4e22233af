package history

import (
	"slices"
	"testing"
)

func TestARingKeepsTheLast(t *testing.T) {
	r := ring[int]{limit: 3}
	var went []int
	for i := range 8 {
		if old, gone := r.add(i); gone {
			went = append(went, old)
		}
	}
	var have []int
	r.each(func(v *int) { have = append(have, *v) })
	if !slices.Equal(have, []int{5, 6, 7}) || !slices.Equal(went, []int{0, 1, 2, 3, 4}) {
		t.Errorf("it has %v, gone are %v", have, went)
	}
}
