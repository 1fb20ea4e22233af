package objects

import (
	"fmt"
	"hash/crc32"
	"slices"
)

const (
	// chunkSize is how many bytes of a spilled object one checksum covers.
	chunkSize = 64 << 10
	// copyStep is how much goes to or from a spill file at a time. It stays in the CPU's cache meanwhile.
	copyStep = 4 * chunkSize
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksums has the CRC-32C of each chunk of a spilled object. Only this process writes its spill
// files, so they need a guard against damage, and none against forgery.
type checksums []uint32

// add appends the checksums of b, which begins at a chunk.
func (c checksums) add(b []byte) checksums {
	for chunk := range slices.Chunk(b, chunkSize) {
		c = append(c, crc32.Checksum(chunk, castagnoli))
	}
	return c
}

// check compares whole chunks, which begin at off in the object, with their checksums.
func (c checksums) check(b []byte, off int64) error {
	for chunk := range slices.Chunk(b, chunkSize) {
		if crc32.Checksum(chunk, castagnoli) != c[off/chunkSize] {
			return fmt.Errorf("at byte %d: %w", off, ErrCorrupt)
		}
		off += chunkSize
	}
	return nil
}
