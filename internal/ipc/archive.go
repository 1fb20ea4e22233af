package ipc

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
)

// An archive is a zip file with files of a job that its program lacks: the folder of a Go program, large files of a
// PythonEnv, modules that were imported after init, or an upload over HTTP. Peers keep and fetch it by its CID, as they
// do a program.

// ArchivesVariable in the Env of a class has the CIDs of the archives that its tasks read, with spaces between them.
// A worker of the class starts only when its peer has them.
const ArchivesVariable = "RAYGO_ARCHIVES"

// ArchiveMark is the comment of such a zip file, and so its last bytes. It keeps a task from getting another job's
// bundle by its CID, which is no secret. In a PythonEnv, ArchiveMark and a CID stand in for the bytes of a zip file.
const ArchiveMark = "raygo-archive::"

// QueryArchive adds an archive to the asker's job. Query.Archive has a part of it, and the answer to the last part is
// its CID. With Query.ID instead, the job keeps the archive with that CID, which another job has added. The
// answer is then empty while that is on its way. With both, the answer is the ArchivePart of that archive which
// begins at the given Offset. It waits for as long as the transfer to this peer makes progress.
const QueryArchive = "archive"

// ArchivePart is a part of an archive. A process sends one at a time, in order.
type ArchivePart struct {
	Offset int64  `cbor:"1,keyasint,omitempty"`
	Data   []byte `cbor:"2,keyasint,omitempty"`
	Last   bool   `cbor:"3,keyasint,omitempty"`
	// Release, with Query.ID, lets peers remove that archive once no task or actor of the job names it.
	Release bool `cbor:"4,keyasint,omitempty"`
}

// ReadArchivePart reads the part of an archive that begins at an offset.
func ReadArchivePart(path string, offset int64) (*ArchivePart, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data := make([]byte, 1<<20)
	n, err := f.ReadAt(data, offset)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return &ArchivePart{Offset: offset, Data: data[:n], Last: err != nil}, nil
}

// WorkingDir is the archive in which the workers of a Go program run. Its file stays open until the Welcome.
type WorkingDir struct {
	// FD is the driver's descriptor for it, which a peer on Linux opens. Elsewhere it opens Path.
	FD   int    `cbor:"1,keyasint"`
	Path string `cbor:"2,keyasint"`
	// LeftBehind has what it lacks of the directory.
	LeftBehind []LeftBehind `cbor:"3,keyasint,omitempty"`
}

// WorkingDirVariable has the path of a worker's copy of that directory.
const WorkingDirVariable = "RAYGO_WORKING_DIR"

// ArchiveNamedBy returns the CID that stands in for the files of a PythonEnv, if one does.
func ArchiveNamedBy(files []byte) (cid string, ok bool) {
	name, ok := bytes.CutPrefix(files, []byte(ArchiveMark))
	if !ok {
		return "", false
	}
	return string(name), true
}

// Archives returns the CIDs of the archives that the class names.
func (c *Class) Archives() (cids []string) {
	cids = ArchivesIn(c.Options.Env[ArchivesVariable])
	text := c.Options.Env[PythonVariable]
	var env PythonEnv
	// The mark's length is a multiple of three, so its encoding does not depend on what follows.
	mayName := strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(ArchiveMark)))
	if !mayName || json.Unmarshal([]byte(text), &env) != nil {
		return cids
	}
	for _, files := range [][]byte{env.Work, env.Modules, env.Own} {
		if cid, ok := ArchiveNamedBy(files); ok {
			cids = append(cids, cid)
		}
	}
	return cids
}
