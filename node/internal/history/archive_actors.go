package history

import (
	"errors"
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// member is what a batch does not say of a class: the actor and the placement group that its tasks belong to, and
// the function behind their name.
type member struct {
	Actor model.TaskID `cbor:"1,keyasint,omitzero"`
	Group model.TaskID `cbor:"2,keyasint,omitzero"`

	Original string `cbor:"3,keyasint,omitempty"`
}

// withMembers puts the record of its members before a batch, unless all its tasks are ordinary.
func (w *writer) withMembers(batch []byte) []byte {
	if !slices.ContainsFunc(w.members, func(m member) bool { return m != member{} }) {
		return batch
	}
	return append(appendCBOR(nil, kindMembers, w.members), batch...)
}

// Rows are states of actors and placement groups, oldest first. A later row replaces an earlier one of
// the same ID.
type Rows struct {
	Actors []ipc.ActorRow
	Groups []ipc.GroupRow
}

// AddRows records rows of a job. Call it before Job records the job's end.
func (a *Files) AddRows(job model.JobID, rows *Rows) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	k := a.toWrite(job)
	if k == nil {
		return fmt.Errorf("write the history of job %s: the archive does not know the job", job)
	}
	return errors.Join(writeRows(a, k, kindActor, rows.Actors), writeRows(a, k, kindGroup, rows.Groups))
}

// writeRows writes a record for each row, several at a time. mu is held.
func writeRows[R any](a *Files, k *kept, kind byte, rows []R) (tooLarge error) {
	var records []byte
	for i := range rows {
		if record := appendCBOR(nil, kind, &rows[i]); len(record) <= maxRecord {
			records = append(records, record...)
		} else {
			tooLarge = fmt.Errorf("write the history of job %s: a row has %d bytes, and the limit is %d",
				k.id, len(record), maxRecord)
		}
		if len(records) >= fullBatch || len(records) > 0 && i == len(rows)-1 {
			if err := a.write(k, records); err != nil {
				return err
			}
			records = records[:0]
		}
	}
	return tooLarge
}

// ReadRows calls actor and group with the rows of a job, in the order in which they were added.
func (a *Files) ReadRows(job model.JobID, actor func(*ipc.ActorRow), group func(*ipc.GroupRow)) error {
	_, err := a.eachRecord(job, func(kind byte, body []byte) bool {
		switch kind {
		case kindActor:
			return decodeRow(body, actor)
		case kindGroup:
			return decodeRow(body, group)
		}
		return true
	})
	return err
}

func decodeRow[R any](body []byte, f func(*R)) bool {
	var row R
	if ipc.Unmarshal(body, &row) != nil {
		return false
	}
	f(&row)
	return true
}
