package behaviours

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/p2p"
)

// tidy begins something, and undoes it when its context ends: it makes the file of a
// name, and renames it in the end.
var tidy = raygo.Func1(tidyFn, raygo.MaxRetries(0))

func tidyFn(ctx context.Context, path string) (string, error) {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return "", err
	}
	select {
	case <-ctx.Done():
	case <-time.After(time.Minute):
	}
	time.Sleep(100 * time.Millisecond) // the work of cleaning up
	return context.Cause(ctx).Error(), os.Rename(path, path+".tidied")
}

// tidyRole has a tidy task run at each peer that it is told of, and one wait for another.
func tidyRole() {
	opts := []raygo.InitOption{p2p.Embedded(p2p.Config{NumCPUs: 2})}
	raygo.Main(func(ctx context.Context) error {
		dir := os.Getenv("BEHAVIOURS_DIR")
		free := context.WithoutCancel(ctx) // it is the end of the job that ends them
		var refs []raygo.Ref[string]
		for i, id := range append(strings.Fields(os.Getenv("BEHAVIOURS_PEERS")), "") {
			strategy := raygo.Strategy(raygo.Default())
			if id != "" {
				strategy = peertest.On(id)
			}
			path := filepath.Join(dir, string(rune('a'+i)))
			refs = append(refs, tidy.Options(strategy).Remote(free, path))
			if err := awaitPath(ctx, path); err != nil {
				return err
			}
		}
		if _, err := os.Stdout.WriteString("ready\n"); err != nil || os.Getenv("BEHAVIOURS_RETURN") != "" {
			return err
		}
		_, err := raygo.GetAll(ctx, refs)
		return err
	}, opts...)
}

var slowTidy = raygo.Func1(slowTidyFn, raygo.MaxRetries(0))

// slowTidyFn is like tidyFn, but cleaning up lasts until the file path.go is there.
func slowTidyFn(ctx context.Context, path string) (bool, error) {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return false, err
	}
	<-ctx.Done()
	if err := awaitPath(context.WithoutCancel(ctx), path+".go"); err != nil {
		return false, err
	}
	return true, os.Rename(path, path+".tidied")
}
