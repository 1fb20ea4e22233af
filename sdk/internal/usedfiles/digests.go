package usedfiles

import (
	"crypto/sha256"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/platform"
)

// settled is the time after a file's last change from which another change surely gives it another time.
const settled = 2 * time.Second

// version identifies one content of a file.
type version struct {
	path          string
	inode         uint64
	size, changed int64
}

// digests has those of the files that this process has read, since many calls name the same. At maxFiles it is emptied.
var digests = struct {
	sync.Mutex
	of map[version][]byte
}{of: map[version][]byte{}}

// digestOf returns the hash of a regular file's content.
func digestOf(path string, info fs.FileInfo, now time.Time) ([]byte, error) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok || now.Sub(platform.ChangeTime(stat)) < settled {
		return readDigest(path, info.Size())
	}
	v := version{path, stat.Ino, info.Size(), platform.ChangeTime(stat).UnixNano()}
	digests.Lock()
	defer digests.Unlock()
	if digest := digests.of[v]; digest != nil {
		return digest, nil
	}
	digest, err := readDigest(path, info.Size())
	if err != nil {
		return nil, err
	}
	if len(digests.of) >= maxFiles {
		clear(digests.of)
	}
	digests.of[v] = digest
	return digest, nil
}

func readDigest(path string, size int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	digest := sha256.New()
	_, err = io.Copy(digest, io.LimitReader(file, size))
	return digest.Sum(nil), err
}
