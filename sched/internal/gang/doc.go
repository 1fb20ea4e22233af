// Package gang wins the bundles of placement groups. Its state is soft: which bundle is where is a fact of
// the job's state, and a new owner begins again with the bundles that have no place.
//
// [Plan] lays bundles out over machines (plan.go, search.go). A [Placer] has the groups of one job that
// wait, and talks to executors, the one on its own machine among them (placer.go):
//
//  1. It asks the peers that could hold a waiting bundle how much room they have (Survey, Capacity). One round
//     serves many groups of the job. A group to be packed that fits this peer needs none (round.go).
//  2. It plans each group on what is free, else on what will be free once short tasks have ended.
//  3. It asks each peer of the plan for its bundles (Reserve). A peer that has to wait for tasks sets aside
//     what falls free, so a stream of small tasks cannot starve a group.
//  4. If all agree (Reserved), the group is placed. If one refuses or is lost, all give their bundles back
//     (Unreserve), and the next round follows after a random pause (try.go).
//
// Groups that lack equal bundles wait in one line, and a round looks at a bounded number of such lines
// (shape.go). So the work for a group does not depend on how many wait.
//
// A peer waits for a bundle or an actor only while that is young. So no group waits for another for long while
// it holds anything, and two owners that each want most of the cluster cannot deadlock. The random pause lets
// one of them win.
//
// A task counts as short until it has run for half as long as the oldest group has waited, and at
// least for a second. Survey and Reserve carry that limit as Patience. It bounds how long machines
// are kept idle for a try that fails.
package gang
