// Package govalue encodes Go values for another Go process, by Go's own rules.
//
// Both sides have the same type, so the bytes do not describe it. Each type gets a [Plan] once: a pair of
// functions that write and read its memory. Unlike gob, it keeps nil apart from empty, a time's zone, unexported
// fields and those beside an embedded marshaler, and it copies slices of plain data in one piece.
//
// # Format
//
// A value is the byte [Magic], eight bytes of a hash of the type's structure, and the data. Another version of
// the format must change that hash. A count is an unsigned varint; a length is a count of 0 for nil, or n+1.
//
//	integer     a varint
//	flat data   bools, numbers, and arrays and structs of those: their memory on a little-endian 64-bit
//	            machine, with zeros as padding
//	string      count · bytes
//	slice       length · elements. Before 4 KiB or more of flat ones stand a byte n and n zeros, to align them.
//	map         length · (key · element)…
//	struct      its base fields in order, and then its extra ones, which are mostly the unexported. An optional
//	            one follows a byte that says whether it is there. The hash tells whether the value has extra fields.
//	pointer     0 for nil, or 1 · value. The same goes for what a codec or a marshaler has made of a value.
//	interface   see dynamic.go
//	time        see time.go
//	ref         count · what the Host has made of it
//
// Equal values give equal bytes, as far as their own marshalers do. So the entries of a map are sorted.
// canonical.go has the exceptions.
package govalue
