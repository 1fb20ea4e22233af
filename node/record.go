package node

import (
	"cmp"
	"fmt"
	"os"

	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/transcript"
)

// maxRecord bounds the file of Config.Record.
const maxRecord = 1 << 30

// recording is the file of Config.Record; without one it has no Recorder.
type recording struct {
	*transcript.Recorder
	file *os.File
}

// newCore makes the peer's core, and records what happens to it if that is wanted.
func (n *Node) newCore(cfg sched.Config) error {
	n.core = sched.New(cfg)
	if n.cfg.Record == "" {
		return nil
	}
	// The file is private, because it names functions and their settings.
	f, err := os.OpenFile(n.cfg.Record, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return fmt.Errorf("make the recording: %w", err)
	}
	n.record = recording{transcript.NewRecorder(f, maxRecord, cfg), f}
	return nil
}

func (n *Node) endRecord() {
	if n.record.Recorder == nil {
		return
	}
	if err := cmp.Or(n.record.Err(), n.record.file.Close()); err != nil {
		n.log.Warn("the recording has ended early", "file", n.cfg.Record, "err", err)
	}
}
