// Package gang reserves the bundles of a placement group, all or none. Its state is soft: the job's state records
// where each bundle is, and a new owner starts over with the bundles that have no place.
//
// [Plan] assigns bundles to machines (plan.go, search.go). A [Placer] holds the pending groups of one job, and
// negotiates with executors, including the local one (placer.go):
//
//  1. It asks the peers that could hold a pending bundle for their capacity (Survey, Capacity). One round serves
//     many groups of the job. A PACK group that fits on this peer needs no round (round.go).
//  2. It plans each group on the free resources, or else on those that will be free once short tasks have ended.
//  3. It asks each peer in the plan to reserve its bundles (Reserve). A peer that must wait for running tasks sets
//     resources aside as they are freed, so a stream of small tasks cannot starve a group.
//  4. If all peers agree (Reserved), the group is placed. If one refuses or is lost, all release their bundles
//     (Unreserve), and the next round follows after a random pause (try.go).
//
// Groups whose missing bundles are equal wait in one queue, and a round examines a bounded number of queues
// (shape.go). So the work per group does not depend on the number of pending groups.
//
// A peer waits for the resources of another bundle or an actor only if that was placed recently. So no group waits
// long for another while it holds resources, and two owners that each want most of the cluster cannot deadlock. The
// random pause lets one of them win.
//
// A task counts as short until it has run for half as long as the oldest group has waited, and for at least a
// second. Survey and Reserve carry this limit as Patience. It bounds how long a failing attempt keeps machines idle.
package gang
