package loop

import (
	"cmp"
	"fmt"
	"os"

	"github.com/raygo/raygo/internal/transcript"
	"github.com/raygo/raygo/sched"
)

// maxRecord bounds the file of Config.Record.
const maxRecord = 1 << 30

// recording is the file of Config.Record; without one it has no Recorder.
type recording struct {
	*transcript.Recorder
	file *os.File
}

func startRecording(path string, cfg sched.Config) (recording, error) {
	if path == "" {
		return recording{}, nil
	}
	// A peer that is restarted after a crash must not erase the recording of that crash.
	if last, err := os.Lstat(path); err == nil && last.Mode().IsRegular() && last.Size() > 0 {
		if err := os.Rename(path, path+".1"); err != nil {
			return recording{}, fmt.Errorf("keep the last recording: %w", err)
		}
	}
	// The file is private, because it names functions and their settings.
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return recording{}, fmt.Errorf("make the recording: %w", err)
	}
	return recording{transcript.NewRecorder(f, maxRecord, cfg), f}, nil
}

// Close ends the recording, if there is one.
func (l *Loop) Close() {
	if l.record.Recorder == nil {
		return
	}
	if err := cmp.Or(l.record.Err(), l.record.file.Close()); err != nil {
		l.cfg.Logger.Warn("the recording has ended early", "file", l.cfg.Record, "err", err)
	}
}
