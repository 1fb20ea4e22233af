package history

import "bytes"

// maxBacklog bounds the bytes of attempts that wait for the disk. Further ones count as missing. The states
// of jobs may take as much again.
const maxBacklog = 8 << 20

// backlog has what could not be written yet.
type backlog struct {
	records []waitingRecord
	bytes   int
	// running is the encoding of the last Running, or nil if that is written.
	running []byte
}

type waitingRecord struct {
	job *kept
	// before is the job's state at the time, with which a new segment has to begin.
	before state
	record []byte
}

// write appends a record to a job's segments. After an error the record waits for CatchUp, or for the next write.
// mu is held.
func (a *Files) write(k *kept, record []byte) error {
	w := waitingRecord{k, state{Row: k.row, Before: k.told}, record}
	err := a.writeBacklog()
	if err == nil {
		err = a.writeRecord(&w)
	}
	if err == nil {
		return a.makeRoom(k.segments[len(k.segments)-1])
	}
	b := &a.backlog
	if b.bytes < maxBacklog || (record[recordHead] == kindState && b.bytes < 2*maxBacklog) {
		w.record = bytes.Clone(record)
		b.records = append(b.records, w)
		b.bytes += len(record)
	}
	return err
}

// writeBacklog writes the records that wait. mu is held.
func (a *Files) writeBacklog() error {
	b := &a.backlog
	for ; len(b.records) > 0; b.records = b.records[1:] {
		if err := a.writeRecord(&b.records[0]); err != nil {
			return err
		}
		b.bytes -= len(b.records[0].record)
	}
	b.records = nil
	return nil
}

// CatchUp writes what earlier calls could not.
func (a *Files) CatchUp() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := a.writeBacklog(); err != nil {
		return err
	}
	if err := a.writeRunning(); err != nil {
		return err
	}
	return a.Mark()
}
