package jobfiles

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sdk/ipc"
)

func open(dir string) *Store {
	return New(Config{
		Self: "self", Dir: dir, Registerer: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
	})
}

func TestFilesSurviveARestartAndAreOnlyTheirUsers(t *testing.T) {
	dir, job, id := t.TempDir(), t.TempDir(), raygo.NewJobID()
	os.WriteFile(filepath.Join(job, "caf\xe9"), []byte("content"), 0o600)
	os.WriteFile(filepath.Join(dir, "outside"), nil, 0o600)
	os.Symlink(filepath.Join(dir, "outside"), filepath.Join(job, "link"))
	syscall.Mkfifo(filepath.Join(job, "pipe"), 0o600)
	m := &ipc.Manifest{Job: ipc.JobRow{BelongsTo: "ada", Ended: time.Now()}, Submitter: "laptop"}
	if err := open(dir).Collect(id, m, &Folder{jobDir: job, path: job}, nil); err != nil {
		t.Fatal(err)
	}
	s := open(dir)
	m, err := s.manifest(id)
	if err != nil || len(m.Files) != 1 || len(m.Omitted) != 2 || !s.Awaited() {
		t.Fatalf("%+v: %v", m, err)
	}
	read := func(user string) error {
		r := ipc.FilesReader{Part: func(offset int64) ([]byte, error) {
			q := &ipc.Query{ID: id.String(), Part: &ipc.FilesPart{Holder: "self", Offset: offset}}
			a, err := s.Answer(t.Context(), member.Caller{Identity: user}, q)
			if err != nil {
				return nil, err
			}
			return a.Data, nil
		}}
		return r.Copy(io.Discard, &m.Files[0])
	}
	if own, others := read("ada"), read("bob"); own != nil || others == nil {
		t.Errorf("its user got %v, and another %v", own, others)
	}
	for _, damaged := range []string{"Content", "con"} {
		os.WriteFile(s.path(id, dataName), []byte(damaged), 0o600)
		if read("ada") == nil {
			t.Errorf("%q was taken for the file", damaged)
		}
	}
}

func TestTheOldestJobMakesRoom(t *testing.T) {
	s := open(t.TempDir())
	var ids []raygo.JobID
	for i := range maxBytes/ipc.MaxJobFileBytes + 1 {
		ids = append(ids, raygo.NewJobID())
		m := &ipc.Manifest{Files: []ipc.JobFile{{Name: "large", Size: ipc.MaxJobFileBytes}}}
		m.Job.Ended = time.Unix(int64(i), 0)
		if err := s.save(ids[i], m, func(*os.File) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
	for i, id := range ids {
		if _, err := s.manifest(id); (err != nil) != (i == 0) {
			t.Errorf("job %d: %v", i, err)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	manifest := ipc.Marshal(&ipc.Manifest{Files: []ipc.JobFile{{Name: "a/b", Size: 3}}})
	f.Add(wire.Encoded(&wire.FilesAnswer{Held: true, Manifest: manifest}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var a wire.FilesAnswer
		var m ipc.Manifest
		if wire.Decoded(b, &a) != nil || ipc.Unmarshal(a.Manifest, &m) != nil || check(&m) != nil {
			return
		}
		if m.Size() < 0 || m.Size() > ipc.MaxJobFileBytes+MaxOutput {
			t.Errorf("a manifest of %d bytes was accepted", m.Size())
		}
	})
}
