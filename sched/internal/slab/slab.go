// Package slab allocates small, short-lived structs in batches.
package slab

// size is how many structs one allocation holds. It is small because a struct that is still in use
// keeps the others of its allocation, and all that they point to, from being collected.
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
