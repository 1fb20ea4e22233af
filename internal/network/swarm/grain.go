package swarm

import "github.com/raygo/raygo/objects"

// grain says how an object is cut into blocks for a transfer. For a direct fetch it is the binary
// logarithm of their size.
type grain uint8

const (
	// byCID stands for the blocks that the object's CID is made of.
	byCID grain = 0
	// finest and coarsest bound the grain that a request may name.
	finest, coarsest grain = 16, 20
)

// grainFor chooses the blocks of a direct fetch. All receivers must choose alike.
func grainFor(size uint64) grain {
	switch {
	case size <= objects.BlockSize || size > 16<<30:
		return coarsest
	case size <= 64<<20:
		// A peer passes a block on only when it has all of it, so a broadcast needs many more blocks
		// than it has receivers.
		return 17
	}
	return 18 // such a block stays in a CPU's own cache while it is copied and encrypted
}

func (g grain) valid() bool { return g == byCID || (g >= finest && g <= coarsest) }

// size is the length of every block but the last.
func (g grain) size() int {
	if g == byCID {
		return objects.BlockSize
	}
	return 1 << g
}

// offset is where block i begins.
func (g grain) offset(i int) int64 { return int64(i) * int64(g.size()) }

// blocks is how many blocks an object has. An empty one has one.
func (g grain) blocks(size uint64) int {
	each := uint64(g.size())
	return max(1, int((size+each-1)/each))
}

// blockLen is the length of block i of an object.
func (g grain) blockLen(size uint64, i int) int {
	return int(min(max(int64(size)-g.offset(i), 0), int64(g.size())))
}

// target is what a request is about: an object or a file, cut in one way.
type target struct {
	Key
	grain grain
}
