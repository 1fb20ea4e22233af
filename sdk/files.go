package raygo

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/raygo/raygo/sdk/ipc"
)

// noteFilesWait is how long the end of a program waits to learn where its files are.
const noteFilesWait = 3 * time.Second

// noteFiles tells the user where the files are that the job has written into directories of its peers.
func (s *attachment) noteFiles(job string) {
	ctx, cancel := context.WithTimeout(context.Background(), noteFilesWait)
	defer cancel()
	var a ipc.FolderAnswer
	q := &ipc.Query{Op: ipc.QueryFolders, Folders: &ipc.FolderAsk{Op: ipc.FolderNote, Job: job}}
	if s.query(ctx, q, &a) == nil && a.Text != "" { // a peer that is gone, or of release 0.3.0, cannot say
		fmt.Fprintln(os.Stderr, "(raygo)", a.Text)
	}
}
