package python

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path/filepath"

	"github.com/raygo/raygo/internal/jobdir"
)

// download fetches the archives that a class names by URL, and moves c into that of the working_dir. This comes before
// packages are installed, since their requirements may be in it. raygo/_env/_urls.py does the work, with the rights and
// the variables of a worker.
func (j *Job) download(ctx context.Context, box Sandbox, in *Interpreter, setup *setup, c *Command, s *start) error {
	var folders []string
	for _, url := range setup.WorkURLs {
		folders = append(folders, filepath.Join(box.Dir(), unpackedName("working_dir", url), "work"))
	}
	for _, url := range setup.ModulesURLs {
		folders = append(folders, filepath.Join(box.Dir(), unpackedName("py_modules", url), "modules"))
	}
	if len(folders) == 0 || !exists(filepath.Join(s.SDK, "raygo", "_env", "_remote_files.py")) {
		return nil // with the package of 0.4.0, the worker downloads them
	}
	if !all(folders, exists) {
		err := runDownload(ctx, box, in, setup.Timeout, *c, s)
		if err != nil && setup.namesPython() {
			box.Say(fmt.Sprintf("raygo: the worker's own Python repeats a download that has failed: %v", err))
			return nil // it may have the cloud's library, which this one lacks
		}
		if err != nil {
			return fmt.Errorf("download the files of the runtime environment: %w", err)
		}
	}
	if len(setup.WorkURLs) > 0 {
		c.Dir, c.Moved = folders[0], false
	}
	return nil
}

func runDownload(ctx context.Context, box Sandbox, in *Interpreter, timeout int, c Command, s *start) error {
	file, err := s.write(box)
	if err != nil {
		return err
	}
	ctx, cancel := withSetupTimeout(ctx, timeout)
	defer cancel()
	c.Args = []string{in.Path, filepath.Join(s.SDK, "raygo", "_boot.py"), file, "download"}
	if err := box.Run(ctx, &c); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// unpackedName is the folder of an archive in the job's directory.
func unpackedName(field, url string) string {
	sum := sha256.Sum256([]byte(field + url))
	return jobdir.EnvPrefix + hex.EncodeToString(sum[:16])
}
