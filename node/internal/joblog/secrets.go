package joblog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/model"
)

// A job's secret variables are not in its log, which any peer may replicate. The peers of the job's user keep them in
// a file beside the log: a header, and each NAME=VALUE followed by a zero byte.
const (
	secretsSuffix  = ".secrets"
	secretsKind    = "job secrets"
	secretsVersion = 1
)

func (d *Dir) secretsFile(job model.JobID) string {
	return filepath.Join(d.path, job.String()+secretsSuffix)
}

// SetSecrets stores a job's secrets, unless they are stored already or the job has no log here. They are removed with
// the log. This call and Secrets may overlap with any other.
func (d *Dir) SetSecrets(job model.JobID, variables []string) error {
	if d == nil || len(variables) == 0 || !d.Has(job) {
		return nil
	}
	if _, err := os.Stat(d.secretsFile(job)); err == nil {
		return nil
	}
	content := append(format.Header(secretsKind, secretsVersion), strings.Join(variables, "\x00")+"\x00"...)
	if err := atomicfile.WriteSynced(d.secretsFile(job), content); err != nil || d.Has(job) {
		return err
	}
	return d.removeSecrets(job) // The log was removed meanwhile.
}

// Secrets returns what SetSecrets has stored. It returns none if d is nil.
func (d *Dir) Secrets(job model.JobID) ([]string, error) {
	if d == nil {
		return nil, nil
	}
	content, err := os.ReadFile(d.secretsFile(job))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		content, err = format.Body(d.secretsFile(job), content, secretsKind, secretsVersion)
	}
	return strings.FieldsFunc(string(content), func(r rune) bool { return r == 0 }), err
}

func (d *Dir) removeSecrets(job model.JobID) error {
	if err := os.Remove(d.secretsFile(job)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
