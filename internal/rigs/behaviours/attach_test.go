package behaviours

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// readerRole is a program that attaches to a job and has a call of it write lines at
// a peer.
func readerRole() {
	ctx, s, err := raygo.Init(context.Background(), raygo.Attach(os.Getenv("BEHAVIOURS_JOB")))
	if err == nil {
		_, err = raygo.Get(ctx, say.Options(peertest.On(os.Getenv("BEHAVIOURS_PEER"))).Remote(ctx, "word", 3))
		err = errors.Join(err, s.Close())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
