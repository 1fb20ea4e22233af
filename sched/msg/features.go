package msg

import (
	"fmt"
	"math/bits"
	"strings"
)

// Features is a set of additions to the protocol between peers. Each side of a link names the ones
// that it has, and a peer uses a feature only towards peers that have it too. That lets neighbouring
// releases work in one cluster.
//
// A new field or kind of message needs no feature if a peer may safely skip it. It needs one if the
// sender relies on its effect, or waits for an answer.
type Features uint64

// The features. A bit keeps its meaning for good: only append, here and in featureNames.
const (
	// FeatureKeep says that the peer writes objects of detached jobs to disk when their owner asks.
	FeatureKeep Features = 1 << iota
	// FeatureClaims says that the peer sets room aside for a Call that is Overdue.
	FeatureClaims
	// FeatureActors says that the peer runs actors, and can read the log of a job that has some.
	FeatureActors
	// FeatureRejoin says that the peer keeps a job without a log while the link to its owner is broken.
	FeatureRejoin
	// FeatureGrace says that the peer can own a job whose program runs elsewhere, and takes part in
	// the directory. It is named after the grace period, which came in the same release.
	FeatureGrace
	// FeatureDirect says that the peer serves direct fetches of objects, and takes connections for them.
	FeatureDirect
	// FeatureFolders says that the peer keeps all that jobs write, and answers wire.OpFolders.
	FeatureFolders
	// FeatureMedium says that the peer, as an owner, has medium values in stores copied, and as an
	// executor keeps the order of a pipeline of calls, and saves such values even without the job's log.
	FeatureMedium
	// FeatureFounder says that the peer tells its Standing, and holds no polls to found a directory.
	FeatureFounder
	// FeatureVouch says that the peer passes Replica.VouchAge on, and heeds it as an owner.
	FeatureVouch
	// FeaturePlans says that the peer, as an executor, heeds Bring and Assigned.SlotOf, and sets Stand.StoredPercent.
	FeaturePlans
	// FeatureBackups says that the peer sends Want.Results as an executor, and heeds it as an owner.
	FeatureBackups
	// FeatureCordon says that the peer drains in two phases, on command too, and heeds Leaving.Undone.
	FeatureCordon
	// FeatureLong says that the peer reads an Assign or a Bring of up to wire.MaxLongMessage bytes.
	FeatureLong
	// FeatureProceed says that the peer, as an executor, holds a task that is Unlogged until Proceed.
	FeatureProceed
	// FeatureUpgrades says that the peer can follow a job while an actor of it moves to new code, and runs that.
	FeatureUpgrades
	// FeatureCache says that the peer keeps the results of memoized calls on disk, and answers wire.OpCache.
	FeatureCache
	// FeaturePrivate says that the peer knows private calls: it publishes and takes them, and serves routes.
	FeaturePrivate
	// FeatureCacheChecks says that the peer caches results with their conditions, and loads them into its own store.
	FeatureCacheChecks
)

// featureNames has the name of each feature, in the order of their bits.
var featureNames = [...]string{
	"keep",
	"claims",
	"actors",
	"rejoin",
	"grace",
	"direct",
	"folders",
	"medium",
	"founder",
	"vouch",
	"plans",
	"backups",
	"cordon",
	"long",
	"proceed",
	"upgrades",
	"cache",
	"private",
	"cache-checks",
}

// AllFeatures is what this build has.
const AllFeatures Features = 1<<len(featureNames) - 1

// RequiredFeatures is what 0.3.0 has. A member that lacks one gets no link, so no code asks for them. Clients of 0.3.0
// are admitted because programs that were built with its sdk/p2p have one inside.
const RequiredFeatures = FeatureKeep | FeatureClaims | FeatureActors | FeatureRejoin | FeatureGrace

// RequiredOfPeers is what 0.5.0 has. Only a client gets a link without them.
const RequiredOfPeers = RequiredFeatures | FeatureDirect | FeatureFolders | FeatureMedium | FeatureFounder |
	FeatureVouch | FeaturePlans | FeatureBackups | FeatureCordon

// Has reports whether every feature of want is in the set.
func (f Features) Has(want Features) bool { return f&want == want }

// Names lists the features in the set. One of a later release is given by the number of its bit.
func (f Features) Names() []string {
	names := make([]string, 0, bits.OnesCount64(uint64(f)))
	for ; f != 0; f &= f - 1 {
		bit := bits.TrailingZeros64(uint64(f))
		if bit < len(featureNames) {
			names = append(names, featureNames[bit])
		} else {
			names = append(names, fmt.Sprintf("feature-%d", bit))
		}
	}
	return names
}

// String lists the names, or says "none".
func (f Features) String() string {
	if f == 0 {
		return "none"
	}
	return strings.Join(f.Names(), " ")
}
