package ipc

// LeftBehind names files of a program's folder that one rule has kept from travelling with it. A peer adds the rule to
// an error that misses one of them.
type LeftBehind struct {
	// Rule is a clause that follows "was not sent, because", with the remedy.
	Rule string `cbor:"1,keyasint"`
	// Paths are files, directories or patterns of path.Match, relative to the folder.
	Paths []string `cbor:"2,keyasint"`
}
