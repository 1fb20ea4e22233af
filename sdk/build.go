package raygo

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

// The class of a named actor says which build it runs. A program that asks for that actor with GetIfExists can then
// tell its user if the code is not its own.

const (
	thisPlatform = runtime.GOOS + "/" + runtime.GOARCH
	// unknownBuild is compared with no other. Programs before 0.6.0 name none, and are other builds for certain.
	unknownBuild = "unknown"
	// buildWait bounds the wait for the answer about an actor's build. Without it nothing is said.
	buildWait = 5 * time.Second
	// maxCompared bounds the actors about which a process asks.
	maxCompared = 1024
)

// ownBuild returns this program's platform and a checksum of its executable, which is quicker than a hash.
var ownBuild = sync.OnceValue(func() string {
	self, err := platform.OpenSelf()
	if err != nil {
		return unknownBuild
	}
	defer self.Close()
	sum := crc32.NewIEEE()
	size, err := io.Copy(sum, self)
	if err != nil {
		return unknownBuild
	}
	return fmt.Sprintf("%s %d-%08x", thisPlatform, size, sum.Sum32())
})

// buildOfNewActors returns the build that an actor runs if this process creates it.
func (s *attachment) buildOfNewActors() string {
	if s.conf.inside || s.conf.attach != "" { // The job's program need not be this one.
		return unknownBuild
	}
	return ownBuild()
}

// compared has the actors whose build this process has asked for.
var compared = struct {
	sync.Mutex
	actors map[model.TaskID]bool
}{actors: map[model.TaskID]bool{}}

// isFirstComparison reports whether this process has yet to ask for an actor's build, and notes that it does.
func isFirstComparison(actor model.TaskID) bool {
	compared.Lock()
	defer compared.Unlock()
	if compared.actors[actor] || len(compared.actors) == maxCompared {
		return false
	}
	compared.actors[actor] = true
	return true
}

// tellOfOtherBuild says once if an actor that existed already runs another build than this program.
func (s *attachment) tellOfOtherBuild(ctx context.Context, actor model.TaskID, o *model.ActorOptions) {
	isOfThisProgram := actor.Job() == s.welcome.Job && s.conf.attach == ""
	if s.conf.inside || isOfThisProgram || !isFirstComparison(actor) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, buildWait)
	defer cancel()
	var theirs string
	if s.query(ctx, &ipc.Query{Op: ipc.QueryActorBuild, ID: actor.String()}, &theirs) != nil {
		return
	}
	isComparable := theirs == "" || strings.HasPrefix(theirs, thisPlatform+" ")
	if !isComparable || theirs == ownBuild() || ownBuild() == unknownBuild {
		return
	}
	remedy := "To run this build, kill the actor with raygo.Kill, which discards its state"
	if o.Checkpoint {
		remedy = "raygo.Upgrade moves it to this build, with its state"
	}
	say("actor %q exists already, and runs the code of another build. %s.", o.Name, remedy)
}
