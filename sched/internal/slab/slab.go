// Package slab owns the allocation of small, short-lived structs, several at a time.
package slab

// size is small because one struct that is kept keeps its neighbours and all that they point to.
const size = 16

// Of hands out structs. None is handed out twice, so a receiver may keep it. The zero value is
// ready for use.
type Of[T any] struct{ rest []T }

// New returns a zero T.
func (s *Of[T]) New() *T {
	if len(s.rest) == 0 {
		s.rest = make([]T, size)
	}
	v := &s.rest[0]
	s.rest = s.rest[1:]
	return v
}
