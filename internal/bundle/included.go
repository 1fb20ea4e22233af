package bundle

import (
	"archive/zip"
	"io"
	"strings"
)

// includePrefix begins the name of an empty entry that stands for the files of an archive. FOLDER/CID follows. Stored
// bundles have this text, so it must not change.
const includePrefix = "/needs-raygo-0.6.0/"

// An Included archive has files of a bundle. Peers may have it already, as after an upload over HTTP. Of two files
// with one name, the bundle's own counts, or else that of the earlier archive.
type Included struct {
	CID    string
	Folder string // of the bundle, which gets the archive's files
	File   string // the archive's path at this peer, which the caller of Unpack sets
}

// Includes lists the archives that a bundle includes. A damaged one has none, and Unpack reports the damage.
func Includes(bundle io.ReaderAt, size int64) (all []Included) {
	z, err := zip.NewReader(bundle, size)
	if err != nil {
		return nil
	}
	for _, f := range z.File {
		if rest, ok := strings.CutPrefix(f.Name, includePrefix); ok {
			folder, cid, _ := strings.Cut(rest, "/")
			all = append(all, Included{CID: cid, Folder: folder})
		}
	}
	return all
}

// entryName returns the name of the entry that stands for the archive.
func (in *Included) entryName() string { return includePrefix + in.Folder + "/" + in.CID }

// replaceIn returns the entries of a bundle with those of the archive in the place of the one that stands for them.
func (in *Included) replaceIn(bundle, archive []*zip.File) (entries []*zip.File) {
	standIn := in.entryName()
	taken := map[string]bool{}
	for _, f := range bundle {
		if f.Name != standIn {
			entries = append(entries, f)
			taken[f.Name] = true
		}
	}
	for _, f := range archive {
		f.Name = in.Folder + "/" + f.Name
		if !taken[f.Name] {
			entries = append(entries, f)
		}
	}
	return entries
}
