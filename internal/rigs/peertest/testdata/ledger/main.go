// Command ledger is a user's program with a named actor that has checkpoints. The tags "second" and "broken" make
// other builds of it.
//
//	ledger make PEER GATE EVERY  makes the actor at a peer; prints its job
//	ledger load                  calls it until stdin ends, and checks each count; prints each build that answers
//	ledger upgrade               moves it to this build
//	ledger ask                   prints the builds of the actor and of a task that it starts
//	ledger forgetful             tries to upgrade an actor without checkpoints
//	ledger keep                  prints a detached job, and the ID of a value that it keeps
//	ledger read JOB ID           prints that value
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// Ledger counts the calls of each caller.
type Ledger struct {
	Counts map[int]int
	// Gate names a file. While that exists, the second build does not finish a restore.
	Gate string
}

var (
	NewLedger = raygo.Actor1(newLedger, raygo.Named("ledger"), raygo.KeepAlive(), raygo.GetIfExists(),
		raygo.Checkpoint(0))
	NewForgetful = raygo.Actor0(newForgetful)

	Add      = raygo.Method1((*Ledger).Add)
	Delegate = raygo.Method0((*Ledger).Delegate, raygo.ReadOnly())
	Issue    = raygo.Func0(issue)
	Quote    = raygo.Func0(quote, raygo.MemoizeVersion("1"), raygo.Inputs())
)

func newLedger(_ context.Context, gate string) (*Ledger, error) {
	return &Ledger{Counts: map[int]int{}, Gate: gate}, nil
}

func newForgetful(ctx context.Context) (*Ledger, error) { return newLedger(ctx, "") }

func issue(context.Context) (Receipt, error) { return Receipt{Count: 7, Build: build}, nil }

// Add counts a call.
func (l *Ledger) Add(_ context.Context, caller int) (Receipt, error) {
	l.Counts[caller]++
	return Receipt{Count: l.Counts[caller], Build: build}, nil
}

// Delegate returns the receipt of a task.
func (l *Ledger) Delegate(ctx context.Context) (Receipt, error) {
	return raygo.Get(ctx, Issue.Remote(ctx))
}

// MarshalBinary saves the state.
func (l *Ledger) MarshalBinary() ([]byte, error) {
	if build == "renamed" {
		return json.Marshal(struct{ Totals map[int]int }{l.Counts})
	}
	return json.Marshal(l)
}

// UnmarshalBinary loads the state.
func (l *Ledger) UnmarshalBinary(b []byte) error {
	if build == "broken" {
		return errors.New("unknown format")
	}
	if build == "renamed" {
		return json.Unmarshal(b, &struct{ Totals *map[int]int }{&l.Counts})
	}
	return json.Unmarshal(b, l)
}

// AfterRestore waits at the gate, and leaves a sign of that beside it.
func (l *Ledger) AfterRestore(context.Context) error {
	for build == "second" {
		if _, err := os.Stat(l.Gate); err != nil {
			break
		}
		if err := os.WriteFile(l.Gate+".reached", nil, 0o600); err != nil {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
	return nil
}

func main() {
	options := []raygo.InitOption{raygo.Namespace("shop")}
	switch os.Args[1] {
	case "keep":
		options = append(options, raygo.Detached())
	case "read":
		options = append(options, raygo.Attach(os.Args[2]))
	}
	commands := map[string]func(context.Context) error{
		"make": create, "load": load, "upgrade": upgrade, "ask": ask, "forgetful": forgetful,
		"keep": keep, "read": read, "cached": cached,
	}
	raygo.Main(commands[os.Args[1]], options...)
}

func create(ctx context.Context) error {
	every, err := time.ParseDuration(os.Args[4])
	if err != nil {
		return err
	}
	at := raygo.Strategy(raygo.NodeAffinity(os.Args[2], true))
	ledger := NewLedger.Options(at, raygo.Checkpoint(every)).Remote(ctx, os.Args[3])
	_, err = raygo.Get(ctx, Add.Remote(ctx, ledger, 0))
	fmt.Println(raygo.Info(ctx).JobID)
	return err
}

func load(ctx context.Context) error {
	ledger, err := raygo.GetActor[*Ledger](ctx, "ledger")
	if err != nil {
		return err
	}
	calls := make(chan raygo.Ref[Receipt], 16)
	more, stop := context.WithCancel(ctx)
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	go func() {
		defer close(calls)
		for ; more.Err() == nil; time.Sleep(time.Millisecond) {
			calls <- Add.Remote(ctx, ledger, os.Getpid())
		}
	}()
	var last Receipt
	for call := range calls {
		receipt, err := raygo.Get(ctx, call)
		if err != nil {
			return err
		}
		if receipt.Count != last.Count+1 {
			return fmt.Errorf("%+v follows %+v", receipt, last)
		}
		if receipt.Build != last.Build {
			fmt.Println(receipt.Build)
		}
		last = receipt
	}
	return nil
}

func upgrade(ctx context.Context) error {
	ledger, err := raygo.GetActor[*Ledger](ctx, "ledger")
	if err != nil {
		return err
	}
	return raygo.Upgrade(ctx, ledger)
}

func ask(ctx context.Context) error {
	own := Add.Remote(ctx, NewLedger.Remote(ctx, ""), 0)
	delegated := Delegate.Remote(ctx, NewLedger.Remote(ctx, ""))
	receipts, err := raygo.GetAll(ctx, []raygo.Ref[Receipt]{own, delegated})
	if err != nil {
		return err
	}
	fmt.Println(receipts[0].Build, receipts[1].Build)
	return nil
}

func forgetful(ctx context.Context) error { return raygo.Upgrade(ctx, NewForgetful.Remote(ctx)) }

func keep(ctx context.Context) error {
	result := Issue.Remote(ctx)
	fmt.Println(raygo.Info(ctx).JobID, result.ID())
	_, err := raygo.Get(ctx, result)
	return err
}

func read(ctx context.Context) error {
	receipt, err := raygo.Get(ctx, raygo.RefOf[Receipt](ctx, os.Args[3]))
	fmt.Println(receipt.Count, receipt.Build)
	return err
}

func quote(context.Context) (string, error) { return os.Args[2], nil }

// cached prints the result of a cached call that reads the command line.
func cached(ctx context.Context) error {
	quote := Quote
	if os.Args[2] == "-across-builds" {
		quote = quote.Options(raygo.AcrossBuilds())
	}
	text, err := raygo.Get(ctx, quote.Remote(ctx))
	fmt.Println(text)
	return err
}
