package ipc

import "strings"

// An actor with checkpoints can move to the code of another program. It stays in its job, so that program's files
// travel as archives. The program's peer attaches to the actor's job, and makes the request there.

// The questions about an actor's code. Query.ID is the actor.
const (
	// QueryActorBuild is answered with the Build of the class that the actor has now.
	QueryActorBuild = "actor-build"
	// QueryUpgrade moves the actor to the code in Query.Upgrade. The answer is true, and comes when that has
	// loaded the actor's checkpoint.
	QueryUpgrade = "upgrade"
)

// Upgrade is the code that an actor is to move to.
type Upgrade struct {
	// Class is that of the new constructor. Of its options only Env, Actor.Class and Actor.Meta count. Env is laid
	// over the actor's own, except that the archives of the old code are left out.
	Class Class `cbor:"1,keyasint"`
	// Args is the argument section that the new constructor's worker gets. It has no refs.
	Args []byte `cbor:"2,keyasint"`
}

// BuildPrefix stands before a CID in ArchivesVariable if the class runs a Go executable of that archive, and not the
// job's program. The archive has one for each platform, as go/OS-ARCH. A peer before 0.6.0 finds no archive of such a
// name and hands the task back, so it never runs the wrong code.
const BuildPrefix = "build:"

// BuildIn returns the CID of the archive with the executable, if the value of ArchivesVariable names one, or "".
func BuildIn(archives string) string {
	for name := range strings.FieldsSeq(archives) {
		if cid, ok := strings.CutPrefix(name, BuildPrefix); ok {
			return cid
		}
	}
	return ""
}

// ArchivesIn returns the CIDs in a value of ArchivesVariable.
func ArchivesIn(archives string) []string {
	return strings.Fields(strings.ReplaceAll(archives, BuildPrefix, ""))
}
