package ipc

import "time"

// The states of a job. The last three are final. FINISHED means that the driver succeeded, FAILED
// that it failed or was lost, and STOPPED that somebody ended the job.
const (
	JobRunning  = "RUNNING"
	JobDetached = "DETACHED"
	JobFinished = "FINISHED"
	JobFailed   = "FAILED"
	JobStopped  = "STOPPED"
	// JobUnknown is the state of a detached job whose owner is not among the peers that answered.
	JobUnknown = "UNKNOWN"
)

// JobRow is one job.
type JobRow struct {
	JobID    string    `cbor:"1,keyasint" json:"job_id"`
	Name     string    `cbor:"2,keyasint" json:"name"`
	State    string    `cbor:"3,keyasint" json:"state"` // one of the Job constants
	Program  string    `cbor:"4,keyasint" json:"program"`
	CID      string    `cbor:"5,keyasint,omitempty" json:"program_cid"`
	PID      int       `cbor:"6,keyasint" json:"driver_pid"`
	Started  time.Time `cbor:"7,keyasint" json:"start_time"`
	Ended    time.Time `cbor:"8,keyasint,omitempty" json:"end_time,omitzero"`
	Tasks    int       `cbor:"9,keyasint" json:"tasks"`     // all that it has had
	Finished int       `cbor:"10,keyasint" json:"finished"` // ended with a value
	Failed   int       `cbor:"11,keyasint" json:"failed"`
	PeerID   string    `cbor:"12,keyasint" json:"peer_id"` // the owner
	// Followers have copies of the job's log. One takes over if the owner dies.
	Followers []string `cbor:"13,keyasint,omitempty" json:"followers,omitempty"`
	// Reason says why the job failed, was stopped, or is held back.
	Reason string `cbor:"14,keyasint,omitempty" json:"reason,omitempty"`
	// BelongsTo says who submitted the job: a peer, or "user NAME".
	BelongsTo string `cbor:"15,keyasint,omitempty" json:"belongs_to"`
	// User is that NAME. Without one it is LOGIN@HOST as the submitter's machine has said, which gives no rights.
	// Member is the submitter's peer ID, and Token the ID of the token by which that joined. Owners older than 0.4.0
	// leave all three empty.
	User   string `cbor:"60,keyasint,omitempty" json:"user"`
	Member string `cbor:"61,keyasint,omitempty" json:"submitted_by,omitempty"`
	Token  string `cbor:"62,keyasint,omitempty" json:"token_id,omitempty"`
	// Stopped counts the failed tasks that were unfinished when the job ended.
	Stopped int `cbor:"17,keyasint,omitempty" json:"stopped"`
	// Past is set if the job ended before its peer last started. Its history is read from disk.
	Past bool `cbor:"16,keyasint,omitempty" json:"past,omitempty"`
	// Cut is set if its history on disk was damaged, so that its counts and lists may be too short.
	Cut bool `cbor:"24,keyasint,omitempty" json:"history_cut,omitempty"`
	// Submitted is set if its program runs on the cluster. Such a job is RUNNING until that has ended.
	Submitted bool `cbor:"30,keyasint,omitempty" json:"submitted,omitempty"`
	// ExitCode is that of a submitted program, once it has ended by itself.
	ExitCode *int `cbor:"31,keyasint,omitempty" json:"exit_code,omitempty"`
	// ProgramState is the final state of its program, while the job stays for its detached actors.
	ProgramState string `cbor:"32,keyasint,omitempty" json:"program_state,omitempty"`
	// Command and Metadata are what a job was submitted with. Other users do not see them.
	Command  []string          `cbor:"40,keyasint,omitempty" json:"command,omitempty"`
	Metadata map[string]string `cbor:"41,keyasint,omitempty" json:"metadata,omitempty"`
	// Priority and TimeLimit are those of the job's Script.
	Priority  int           `cbor:"70,keyasint,omitempty" json:"priority,omitempty"`
	TimeLimit time.Duration `cbor:"71,keyasint,omitempty" json:"time_limit_ns,omitempty"`

	// Waiting is set while the job stands still: see JobWait. Its State does not change for that.
	Waiting *JobWait `cbor:"72,keyasint,omitempty" json:"waiting,omitempty"`
	// CPUSeconds and GPUSeconds are what its tasks, actors, placement groups and submitted program have reserved.
	CPUSeconds float64 `cbor:"73,keyasint,omitempty" json:"cpu_seconds"`
	GPUSeconds float64 `cbor:"74,keyasint,omitempty" json:"gpu_seconds"`
	// Breakdown is set if the Query asks for the Detail of this job by its job_id.
	Breakdown *Breakdown `cbor:"75,keyasint,omitempty" json:"breakdown,omitempty"`
	// Calls is set together with Breakdown. Owners older than 0.6.0 leave it nil.
	Calls *CallPaths `cbor:"76,keyasint,omitempty" json:"calls,omitempty"`
	// ShortLog is when the job last continued from a log that a power cut may have shortened, or zero.
	ShortLog time.Time `cbor:"77,keyasint,omitzero" json:"short_log_time,omitzero"`
}

// Warning explains ShortLog to the job's user. It is empty if that is zero.
func (r *JobRow) Warning() string {
	if r.ShortLog.IsZero() {
		return ""
	}
	return "at " + r.ShortLog.UTC().Format(time.DateTime) + " UTC, job " + r.JobID + " continued from a log that was " +
		"not synced when its machine stopped. If its other peers stopped too, the last calls and checkpoints before " +
		"that may be lost; raygo-peer --job-log sync prevents this"
}

// CallPaths counts the calls of a job by whether they have passed through its owner. It begins anew with each owner.
type CallPaths struct {
	Direct int `cbor:"1,keyasint,omitempty" json:"direct"`
	// ThroughOwner has the others, the commonest reason first.
	ThroughOwner []CallDetour `cbor:"2,keyasint,omitempty" json:"through_owner"`
}

// CallDetour counts the calls that have passed through the owner for one reason.
type CallDetour struct {
	Reason string `cbor:"1,keyasint" json:"reason"`
	Calls  int    `cbor:"2,keyasint" json:"calls"`
}

// A submission ID is the name that a client of Ray's Jobs API knows a job by. It is also the job's Name.
const (
	// SubmissionKey is the key of the ID in the job's Metadata.
	SubmissionKey = "raygo.submission_id"
	// SubmissionNamespace has a key for each ID that is taken. Its value is the ID of the job, a space, and the
	// time in seconds since 1970.
	SubmissionNamespace = "raygo.submissions"
)

// AllCopiesGone is the Reason of a job that has failed because no peer has its log. Stored histories are compared with
// this text, so it must not change.
const AllCopiesGone = "every peer that had its log is gone for good, and no other has seen it end; run it again"
