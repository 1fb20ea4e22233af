package jobs

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
)

// The secrets among a driver's environment variables are not in JobInfo.Env, which every executor and follower gets.
// They travel with the name of the job's program, and only between peers of one user: see Table.SecretsFor.

// Environment returns the driver's variables, with the secrets that this peer has. It is whole once the job is
// launchable.
func (j *Job) Environment() []string { return slices.Concat(j.Env, j.Secrets()) }

// Secrets returns the job's secret variables as NAME=VALUE. There are none at a peer of another user.
func (j *Job) Secrets() []string {
	if secrets := j.secrets.Load(); secrets != nil {
		return *secrets
	}
	return nil
}

// setSecrets takes the secrets that have come with the name of the job's program.
func (j *Job) setSecrets(secrets []string) {
	j.secrets.Store(&secrets)
	j.table.JobLogs.NoteSecrets(j.ID, secrets)
}

// SecretsFor returns the secrets of a job that another member may have. A peer has only those of its own user.
func (t *Table) SecretsFor(asker member.Caller, id model.JobID) ([]string, error) {
	if !t.Self.Caller().SharesSecretsWith(asker) {
		return nil, nil
	}
	if j := t.Find(id); j != nil && j.secrets.Load() != nil {
		return j.Secrets(), nil
	}
	return t.JobLogs.Secrets(id)
}
