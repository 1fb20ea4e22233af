package swarm

import (
	"github.com/ipfs/go-cid"
	"github.com/raygo/raygo"
	"github.com/raygo/raygo/objects"
)

// StoreSink writes an object into the store. The object is invisible until Commit.
func StoreSink(s *objects.Store, id raygo.ObjectID) Sink {
	return &storeSink{store: s, id: id, draft: s.Draft(id.Job())}
}

// FileSink writes a temporary file in dir, and Commit renames it to its CID.
func FileSink(dir string, c cid.Cid) Sink { return &fileSink{dir: dir, cid: c} }
