// Package shell runs a command on a cluster once for each input, in the manner of GNU parallel.
//
// A [Template] turns an input into a command (template.go; script.go for shell code). The files that
// the command names are sent with it (ship.go). A worker lays them out in a temporary copy of the
// user's directories (workspace.go), runs the command (process.go), and streams back its output and
// the files that it changed (task.go). Those wait in a spool until all earlier commands have ended.
// Then the files are put in place (install.go), the output is printed and the job log is written, so
// that a logged command is never missing either.
package shell

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// How an input is understood.
const (
	// AsAuto takes an input for a file if there is one of that name, and otherwise for text.
	AsAuto = "auto"
	// AsFile requires each input to be a file or directory, which is sent with its command.
	AsFile = "file"
	// AsText never sends the file that an input names.
	AsText = "text"
)

// Forms lists the valid values of Options.As.
var Forms = []string{AsAuto, AsFile, AsText}

// Options say what is run, and how.
type Options struct {
	Template *Template
	// As is one of Forms.
	As string
	// BaseFiles are files and directories that are sent with every command.
	BaseFiles []string
	// WorkDir, if set, is the directory on the peers in which commands run. No files are copied
	// then.
	WorkDir string
	// Overwrite lets commands replace and remove the user's files.
	Overwrite bool
	// Discard says that the files which commands write are not copied back.
	Discard bool
	// Jobs is how many commands run at once.
	Jobs Jobs
	// CPUs is how many CPUs each command reserves.
	CPUs float64
	// ShareCPUs says that, if Jobs is set, each command reserves the fraction of a CPU at which
	// that many fit at once, instead of CPUs.
	ShareCPUs bool
	// GPUs and Memory, in bytes, are what else each command reserves.
	GPUs   float64
	Memory int64
	// NoteGPUs asks for a note if the peers have GPUs, since the commands will see none.
	NoteGPUs bool
	// Retries is how often a command that failed runs again.
	Retries int
	// Timeout limits each run of a command. 0 means no limit.
	Timeout time.Duration
	// Most is how many bytes are kept of each of a command's stdout and stderr. 0 keeps all.
	Most int64
	// Halt says that the first command that fails cancels all others.
	Halt bool
	// Labels is a selector for the peers that may run commands. If it is empty, all may.
	Labels string
	// Log records the commands that end, and says which to skip. It may be nil.
	Log *JobLog
	// TempDir is where the output of a command waits until all earlier ones are delivered.
	TempDir string
	// Note prints a remark about the whole run. It must not be nil.
	Note func(text string)
}

// ErrHalted is the fault of commands that Options.Halt cancelled.
var ErrHalted = errors.New("cancelled because another command failed")

const (
	// maxWindow bounds the commands that are under way or wait for their turn to be printed.
	maxWindow = 10_000
	// aheadBytes limits sending files ahead. Once there is a command under way for each CPU,
	// another begins only while the files of those under way are smaller than this in total.
	aheadBytes = 1 << 30
)

// runner owns the state of a run. Each command under way has a goroutine, which owns its Result until
// it sends the command to ended.
type runner struct {
	o *Options
	// task is the remote function that runs one command, with this run's CPUs and labels.
	task *raygo.Generator1[Call, Piece]
	// dir is the user's working directory, with its links resolved.
	dir     string
	shipper *shipper
	// window is the most commands that are under way at once.
	window int
	// cpus is the number of CPUs of the peers that may run commands, and at least 1.
	cpus int

	// seq is the number of inputs that have been taken.
	seq int
	// slots has the commands under way. An index plus 1 is the command's {%}, and nil is a free
	// slot.
	slots []*pending
	// underWay counts the commands in slots, and shipped the bytes of the files that were sent with them.
	underWay int
	shipped  int64
	// queue has the commands that are not delivered yet, in the order of their inputs.
	queue []*pending
	// ended receives each command that has ended. It has room for window, so a send never blocks.
	ended chan *pending
}

// pending is a command that has begun, and whose Result has not been passed on yet.
type pending struct {
	Result
	// slot is its index in runner.slots while it is under way.
	slot int
	// ended says that finish has seen it, so its Result may be delivered.
	ended bool
}

// Run runs a command for each input, and passes each result to done, in order. ctx must carry a
// session. An error from done ends the run; a failed command is only a Result. When ctx ends, the
// results that are complete are still passed on.
func Run(ctx context.Context, o *Options, inputs Inputs, done func(*Result) error) error {
	r, err := newRunner(ctx, o)
	if err != nil {
		return err
	}
	running, stop := context.WithCancelCause(ctx)
	var goroutines sync.WaitGroup
	defer goroutines.Wait()
	defer stop(nil)
	// Results are delivered beside the loop, so that a slow reader of the output holds up no command.
	deliveries, delivered := make(chan *Result), make(chan error, 1)
	goroutines.Go(func() { delivered <- r.deliver(deliveries, done) })

	var inputErr error
	for next := readAhead(running, inputs); next != nil || len(r.queue) > 0; {
		take, cancelled := next, running.Done()
		if !r.hasRoom() {
			take = nil
		}
		if next == nil {
			cancelled = nil
		}
		var deliver chan<- *Result
		var first *Result
		if len(r.queue) > 0 && r.queue[0].ended {
			deliver, first = deliveries, &r.queue[0].Result
		}
		select {
		case in, ok := <-take:
			inputErr = in.err
			if !ok || in.err != nil || running.Err() != nil {
				next = nil
			} else {
				r.begin(running, &goroutines, in.values)
			}
		case p := <-r.ended:
			r.finish(running, p)
			if o.Halt && !p.OK() {
				stop(ErrHalted)
			}
		case deliver <- first:
			r.queue[0], r.queue = nil, r.queue[1:]
		case err := <-delivered:
			return err
		case <-cancelled:
			next = nil
		}
	}
	close(deliveries)
	return errors.Join(<-delivered, inputErr, ctx.Err())
}

func newRunner(ctx context.Context, o *Options) (*runner, error) {
	cpus, gpus, err := usable(ctx, o.Labels)
	if err != nil {
		return nil, fmt.Errorf("ask how many CPUs there are: %w", err)
	}
	if gpus > 0 && o.NoteGPUs {
		o.Note("the commands see no GPU: --num-gpus 1 gives each one, and --num-gpus 0 omits this note")
	}
	window, each := o.plan(cpus)
	options := append(retryOptions(o.Retries), raygo.NumCPUs(each), raygo.NumGPUs(o.GPUs), raygo.Memory(o.Memory))
	if o.Labels != "" {
		options = append(options, raygo.Strategy(raygo.Labels(o.Labels)))
	}
	r := &runner{o: o, task: runTask.Options(options...), cpus: max(1, int(cpus)), window: window}
	r.ended = make(chan *pending, r.window)
	if r.dir, err = os.Getwd(); err == nil {
		r.dir, err = filepath.EvalSymlinks(r.dir) // so that .. is the same directory in the copy
	}
	if err != nil {
		return nil, fmt.Errorf("find the working directory: %w", err)
	}
	r.shipper, err = newShipper(r.dir, o)
	return r, err
}

// input is one element of Inputs, in a form that a channel can carry.
type input struct {
	values []string
	err    error
}

// readAhead reads inputs in a goroutine. Nobody waits for it, because a read of standard input cannot be
// interrupted.
func readAhead(ctx context.Context, inputs Inputs) <-chan input {
	next := make(chan input)
	go func() {
		defer close(next)
		for values, err := range inputs {
			select {
			case next <- input{values, err}:
			case <-ctx.Done():
				return
			}
		}
	}()
	return next
}

// hasRoom reports whether another command may begin.
func (r *runner) hasRoom() bool {
	return r.underWay < r.window && len(r.queue) < maxWindow && (r.underWay < r.cpus || r.shipped < aheadBytes)
}

// begin submits the command for an input, unless the job log has it.
func (r *runner) begin(ctx context.Context, goroutines *sync.WaitGroup, input []string) {
	r.seq++
	p := &pending{Result: Result{Seq: r.seq, Input: input, shipment: &shipment{}}}
	p.received.dir = r.o.TempDir
	p.slot = slices.Index(r.slots, nil)
	if p.slot < 0 {
		p.slot, r.slots = len(r.slots), append(r.slots, nil)
	}
	values, missing := r.shipper.values(input)
	c, err := r.o.Template.fill(values, p.Seq, p.slot+1)
	if err == nil {
		p.Command = c.shown
	}
	if r.o.Log.skips(p.Command) {
		return
	}
	call := Call{Dir: r.dir, Discard: r.o.Discard, Timeout: r.o.Timeout, Retries: r.o.Retries, Most: r.o.Most}
	p.Fault = errors.Join(missing, err)
	switch {
	case p.Fault != nil:
	case r.o.WorkDir != "":
		call.Dir, call.InPlace = r.o.WorkDir, true
	default:
		if p.shipment, err = r.shipper.ship(ctx, c, values); err != nil {
			p.Fault = fmt.Errorf("ship the input (--as text sends none): %w", err)
		}
		call.Files, p.shipment.files, p.sent = p.shipment.files, nil, p.shipment.size
	}
	r.slots[p.slot], r.queue = p, append(r.queue, p)
	r.underWay++
	r.shipped += p.sent
	if p.Fault != nil {
		r.ended <- p
		return
	}
	call.Args, call.Env, call.Portable = c.args, c.env, c.portable
	submit := func() *raygo.Stream[Piece] { return r.task.Remote(ctx, call) }
	stream := submit() // here, so that commands start in the order of the inputs
	goroutines.Go(func() {
		p.await(ctx, stream, submit, r.o)
		r.ended <- p
	})
}

// finish frees the slot and the stored files of a command that has ended. If the run was cancelled
// before the command reported its end, its fault becomes ErrHalted or errInterrupted.
func (r *runner) finish(ctx context.Context, p *pending) {
	if p.Fault != nil && p.Peer == "" && ctx.Err() != nil {
		p.Fault = errInterrupted
		if errors.Is(context.Cause(ctx), ErrHalted) {
			p.Fault = ErrHalted
		}
	}
	p.ended, r.slots[p.slot] = true, nil
	r.underWay--
	r.shipped -= p.sent
	r.shipper.release(p.shipment)
}

// errInterrupted is the fault of commands that were cut short because the run's context ended.
// Their results are not delivered.
var errInterrupted = errors.New("interrupted")

// deliver brings back the files of each result, passes it to done, and logs it.
func (r *runner) deliver(results <-chan *Result, done func(*Result) error) error {
	in := &installer{dir: r.dir, overwrite: r.o.Overwrite, written: map[string]int{}, links: map[string]bool{}}
	for result := range results {
		if errors.Is(result.Fault, errInterrupted) {
			continue
		}
		in.install(result)
		err := done(result)
		// A command that has no exit status, as when the cluster was lost, is for --resume to run.
		if err == nil && r.o.Log != nil && result.Peer != "" {
			err = r.o.Log.add(result)
		}
		if err := errors.Join(err, result.received.discard()); err != nil {
			return err
		}
	}
	return nil
}

// Commands passes the command for each input to show, as a line for a shell. It runs nothing.
func Commands(t *Template, inputs Inputs, show func(line string) error) error {
	seq := 0
	for input, err := range inputs {
		if err != nil {
			return err
		}
		seq++
		values := make([]value, len(input))
		for i, text := range input {
			values[i].text = text
		}
		c, err := t.fill(values, seq, 1)
		if err == nil {
			err = show(c.shown)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
