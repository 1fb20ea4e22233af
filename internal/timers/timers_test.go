package timers

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func TestTimersComeInOrderAndNotEarly(t *testing.T) {
	var h Heap[int]
	for _, n := range rand.New(rand.NewPCG(1, 1)).Perm(100) {
		h.Push(time.Unix(int64(n), 0), n)
	}
	h.Keep(func(n int) bool { return n%10 == 0 })
	var got []int
	for h.Due(time.Unix(50, 0)) {
		got = append(got, h.Pop())
	}
	if !slices.Equal(got, []int{0, 10, 20, 30, 40, 50}) || h.Next().Unix() != 60 {
		t.Errorf("due: %v, next at %d", got, h.Next().Unix())
	}
}
