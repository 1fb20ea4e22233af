// Package govalue encodes Go values for another Go process, preserving Go's semantics.
//
// Both sides have the same type, so the bytes do not describe it. Each type gets a [Plan] once: a pair of functions
// that write and read its memory. Unlike gob, the encoding distinguishes nil from empty, and preserves time zones,
// unexported fields and the fields beside an embedded marshaler. It copies slices of plain data in one piece.
//
// # Format
//
// A value is the byte [Magic], eight bytes of a hash of the type's structure, and the data. Another version of the
// format must change that hash. A count is an unsigned varint; a length is a count of 0 for nil, or n+1.
//
//	integer     a varint
//	flat data   bools, numbers, and arrays and structs of those: their memory on a little-endian 64-bit
//	            machine, with zeros as padding
//	string      count · bytes
//	slice       length · elements. Before 4 KiB or more of flat ones stand a byte n and n zeros, to align them.
//	map         length · (key · element)…
//	struct      its base fields in order, and then its extra ones, which are mostly the unexported. An optional
//	            one follows a byte that says whether it is there. The hash tells whether the value has extra fields.
//	pointer     0 for nil, or 1 · value. The same goes for the output of a codec or a marshaler.
//	interface   see dynamic.go
//	time        see time.go
//	ref         count · the Host's encoding of the ref
//
// Map entries are sorted, so that equal values encode to equal bytes, provided that their own marshalers are
// deterministic. canonical.go has the exceptions.
package govalue
