package raygo

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// noteFilesWait is how long the end of a program waits to learn where its files are.
const noteFilesWait = 3 * time.Second

// noteFiles tells the user where the files are that the job has written into directories of its peers.
func (s *attachment) noteFiles(job string) {
	q := &ipc.Query{Op: ipc.QueryFolders, Folders: &ipc.FolderAsk{Op: ipc.FolderNote, Job: job}}
	for said := ""; ; {
		ctx, cancel := context.WithTimeout(context.Background(), noteFilesWait)
		var a ipc.FolderAnswer
		err := s.query(ctx, q, &a)
		cancel()
		if err != nil { // a peer that is gone cannot say
			return
		}
		if a.Text != "" && a.Text != said {
			fmt.Fprintln(os.Stderr, "(raygo)", a.Text)
		}
		if !a.More {
			return
		}
		said = a.Text
	}
}
