package main

import (
	"context"
	"fmt"
	"os"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

func init() {
	mainOptions = append(mainOptions, raygo.Namespace("frozen"))
	commands["make"], commands["use"], commands["await"] = makeShelf, useShelf, await
}

var (
	NewShelf = raygo.Actor0(newShelf, raygo.NumCPUs(0), raygo.MaxRestarts(-1))
	GiveBack = raygo.Method1((*shelf).giveBack, raygo.MaxRetries(-1))
	Unwrap   = raygo.Method1((*shelf).unwrap, raygo.MaxRetries(-1))
)

// Row has fields that CBOR alone would not keep as they are. So a build of today encodes it in a way that builds
// before 0.5.0 cannot read without the peer's help.
type Row struct {
	When   time.Time
	Tags   map[string]any
	Values []float64
}

// Parcel has a ref inside. For builds of 0.2.0, the peer has to rewrite its ID.
type Parcel struct{ Content raygo.Ref[string] }

type shelf struct{}

func newShelf(context.Context) (*shelf, error) { return &shelf{}, nil }

func (*shelf) giveBack(_ context.Context, r Row) (Row, error) { return r, nil }

func (*shelf) unwrap(ctx context.Context, p Parcel) (string, error) { return raygo.Get(ctx, p.Content) }

// makeShelf makes a detached actor and a detached group with the given name, and prints their IDs.
func makeShelf(ctx context.Context) error {
	actor := NewShelf.Options(raygo.Named(os.Args[2]), raygo.KeepAlive()).Remote(ctx)
	if _, err := raygo.Get(ctx, GiveBack.Remote(ctx, actor, Row{})); err != nil {
		return err
	}
	spec := raygo.GroupSpec{Bundles: []raygo.Bundle{{"CPU": 0.25}}, Name: os.Args[2], KeepAlive: true}
	group, err := spec.Reserve(ctx)
	if err != nil {
		return err
	}
	fmt.Println(actor.ID(), group.ID())
	return group.Ready(ctx)
}

// useShelf finds what makeShelf has made, checks that both work, and prints their IDs.
func useShelf(ctx context.Context) error {
	actor, err := raygo.GetActor[*shelf](ctx, os.Args[2])
	if err != nil {
		return err
	}
	for _, size := range []int{1, 50_000} {
		sent := Row{time.Unix(1e9, 0).In(time.FixedZone("X", 3600)), map[string]any{"n": size}, make([]float64, size)}
		got, err := raygo.Get(ctx, GiveBack.Remote(ctx, actor, sent))
		if err != nil {
			return err
		}
		if !got.When.Equal(sent.When) || fmt.Sprint(got.Tags) != fmt.Sprint(sent.Tags) || len(got.Values) != size {
			return fmt.Errorf("a row came back as %v, %v and %d values", got.When, got.Tags, len(got.Values))
		}
	}
	content, err := raygo.Put(ctx, "content")
	if err != nil {
		return err
	}
	if got, err := raygo.Get(ctx, Unwrap.Remote(ctx, actor, Parcel{content})); got != "content" {
		return fmt.Errorf("a ref in an argument gave %q, %v", got, err)
	}
	group, err := raygo.GetGroup(ctx, os.Args[2])
	if err != nil {
		return err
	}
	fmt.Println(actor.ID(), group.ID())
	_, err = raygo.Get(ctx, Square.Options(raygo.InGroup(group, 0)).Remote(ctx, 3))
	return err
}

// await is for raygo submit. It needs a resource that only the tests' peers offer.
func await(ctx context.Context) error {
	fmt.Println("begun")
	n, err := raygo.Get(ctx, Square.Options(raygo.Resource("thawed", 1)).Remote(ctx, 7))
	fmt.Println("ended with", n)
	return err
}
