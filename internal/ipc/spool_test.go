package ipc

import (
	"bytes"
	"encoding/binary"
	"os"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

// spooled is a worker's end and its peer's, after the handshake.
func spooled(t testing.TB, pair func(testing.TB, int) (*Conn, *Conn)) (worker, peer *Conn) {
	t.Helper()
	worker, peer = pair(t, 0)
	arena, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer arena.Close()
	var welcome sync.WaitGroup
	defer welcome.Wait()
	welcome.Go(func() {
		_, _, err := peer.Read()
		if err == nil {
			err = peer.OfferSpool()
		}
		if err == nil {
			err = peer.SendWelcome(&Welcome{Version: 1}, arena)
		}
		if err != nil {
			t.Error(err)
		}
	})
	_, got, err := worker.Handshake(t.Context(), &Hello{Role: RoleWorker, Spool: true})
	if err != nil {
		t.Fatal(err)
	}
	_ = got.Close()
	return worker, peer
}

// Close sends nothing more, so it stands for the worker's death.
func TestWhatWasKeptOutlivesItsSender(t *testing.T) {
	both(t, func(t *testing.T, pair func(testing.TB, int) (*Conn, *Conn)) {
		rapid.Check(t, func(r *rapid.T) {
			worker, peer := spooled(t, pair)
			defer peer.Close()
			defer worker.Close()
			var got [][]byte
			var reader sync.WaitGroup
			reader.Go(func() {
				for _, p, err := peer.Read(); err == nil; _, p, err = peer.Read() {
					got = append(got, bytes.Clone(p))
				}
			})
			if rapid.Bool().Draw(r, "dies with frames unread") {
				_ = peer.Send(func(b []byte) []byte { return End(Begin(b, TypeRecall)) })
			}
			var sent [][]byte
			kept := 0
			for i := range rapid.IntRange(1, 30).Draw(r, "frames") {
				size := rapid.SampledFrom([]int{1, 200, 30_000, spoolMost - headerLen, 300_000}).Draw(r, "size")
				sent = append(sent, bytes.Repeat([]byte{byte(i)}, size))
				b, at := Begin(nil, TypeResult)
				_, err := worker.AppendFrames(End(append(b, sent[i]...), at))
				switch rapid.IntRange(0, 3).Draw(r, "then") {
				case 0:
					err = worker.Flush()
				case 1, 2:
					err, kept = worker.Keep(), len(sent)
				}
				if err != nil {
					r.Fatal(err)
				}
			}
			_ = worker.Close()
			reader.Wait()
			if len(got) < kept || len(got) > len(sent) {
				r.Fatalf("%d frames came; %d were kept, of %d", len(got), kept, len(sent))
			}
			for i := range got {
				if !bytes.Equal(got[i], sent[i]) {
					r.Fatalf("frame %d is not what was sent", i)
				}
			}
		})
	})
}

func TestKeepSendsNothingWhileTheSpoolHasRoom(t *testing.T) {
	worker, _ := spooled(t, sockets)
	frame := End(Begin(nil, TypeResult))
	if _, err := worker.AppendFrames(frame); err != nil {
		t.Fatal(err)
	}
	if err := worker.Keep(); err != nil || worker.Backlog() != len(frame) {
		t.Fatalf("%d bytes wait, want %d: %v", worker.Backlog(), len(frame), err)
	}
}

// A worker can write anything into its spool, and change its size.
func FuzzSpool(f *testing.F) {
	f.Add(uint64(5), int8(0), End(Begin(nil, TypeResult)))
	f.Add(uint64(1<<lengthBits-1), int8(-3), []byte("short"))
	f.Fuzz(func(t *testing.T, head uint64, off int8, content []byte) {
		worker, peer := spooled(t, sockets)
		head += (worker.sent + uint64(off)) << lengthBits
		file := append(binary.NativeEndian.AppendUint64(nil, head), content...)
		if err := peer.spoolFile.Truncate(0); err != nil {
			t.Fatal(err)
		}
		if _, err := peer.spoolFile.WriteAt(file, 0); err != nil {
			t.Fatal(err)
		}
		_ = worker.Close()
		read := 0
		for _, p, err := peer.Read(); err == nil; _, p, err = peer.Read() {
			read += headerLen + len(p)
			if read > min(len(content), spoolMost) {
				t.Fatalf("%d bytes were read from a spool of %d", read, len(content))
			}
		}
	})
}
