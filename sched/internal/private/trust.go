package private

// These say when a private path is given a rest, and for how many calls.
const (
	missesInARow = 3
	leastRest    = 4
	mostRest     = 256
)

// trust remembers whether a private path has paid off lately. A call that ends up at the owner costs more than one
// that goes there at once. So after some such calls in a row, the next ones skip the path, and then it is tried again.
type trust struct {
	misses int
	// rest is the length of the last rest in calls, and skips what is left of it.
	rest, skips int
}

func (tr *trust) hit() { *tr = trust{} }

func (tr *trust) miss() {
	tr.misses++
	if tr.misses >= missesInARow && tr.skips == 0 {
		tr.rest = min(max(2*tr.rest, leastRest), mostRest)
		tr.skips = tr.rest
	}
}

// rests reports whether the next call would skip the path.
func (tr *trust) rests() bool { return tr.skips > 0 }

// skip reports whether a call is to skip the path, and counts it if so.
func (tr *trust) skip() bool {
	if tr.skips == 0 {
		return false
	}
	tr.skips--
	return true
}
