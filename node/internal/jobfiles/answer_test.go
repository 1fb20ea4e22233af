package jobfiles

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
)

func TestAFolderIsOnlyItsUsersAndItsClusters(t *testing.T) {
	shelf := jobdir.Shelf{Dir: t.TempDir(), Retention: time.Hour}
	f, err := shelf.Open(ipc.JobFolder{Job: model.NewJobID().String(), BelongsTo: "ada", Cluster: "lab"}, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.WriteFile(filepath.Join(f.Held.Dir, "model"), nil, 0o600), f.Close()); err != nil {
		t.Fatal(err)
	}
	for _, op := range []string{ipc.FolderList, ipc.FolderRead, ipc.FolderRemove} {
		for _, c := range []struct {
			cluster, user string
			may           bool
		}{{"lab", "bob", false}, {"lab", "", false}, {"other", "ada", false}, {"lab", "ada", true}} {
			s := New(Config{
				Self: "self", Cluster: c.cluster, Dir: shelf.Dir,
				Registerer: prometheus.NewRegistry(), Logger: slog.New(slog.DiscardHandler),
			})
			caller := member.Caller{Identity: c.user}
			listed, _ := onlyFor(caller, "", s.findHere(""))
			_, err := s.Answer(t.Context(), caller, &ipc.FolderAsk{Op: op, Holder: "self", ID: f.ID})
			did := err == nil && (op != ipc.FolderRemove || !f.Exists())
			if did != c.may || (len(listed.Folders) == 1) != c.may {
				t.Errorf("%s for %+v: %v, and %d folders are listed", op, c, err, len(listed.Folders))
			}
		}
	}
}

func TestKeepDoesNotOutwaitItsContextForAnotherFolder(t *testing.T) {
	s := New(Config{Dir: t.TempDir(), LastingDir: t.TempDir(), Registerer: prometheus.NewRegistry()})
	s.keeping <- struct{}{}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if s.keep(ctx, jobdir.Folder{JobFolder: ipc.JobFolder{Files: 1}}) {
		t.Error("it claims a copy")
	}
}
