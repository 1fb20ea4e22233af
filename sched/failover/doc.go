// Package failover lets a detached job change its owner, and a job with actors outlast a broken link.
// Package replica decides who the owner is. This package tells everybody else, and mends what was on
// its way. Other jobs never come here.
//
// A peer can have two things of a detached job. A [Copy] is the job's log and state, at the owner
// and its followers. A [Session] is what an executor remembers of its talk with the owner.
//
// # Rejoining
//
// The same exchange begins a session, moves it to a new owner, and mends it after a broken link:
//
//  1. The owner says Owns, with its term and the number of the last message that it has heard.
//  2. The executor says Rejoin, and asks again for the answers that its processes still wait for.
//  3. It repeats its later messages. Each follows its number, so the owner applies each once.
//  4. It says Inventory. The owner stops what it never awarded, places again what never arrived,
//     and frees bytes that it does not know.
//
// The owner waits for nobody: it places ready tasks from the moment of its election. It gives up an
// executor that is dead or has not rejoined within ten seconds. That closes the session for good.
// Until all have rejoined, it cannot be sure that a cancelled task runs nowhere (strays.go).
//
// # Jobs with actors
//
// An actor cannot be computed again. So in a job with actors or placement groups, owner and executor
// wait for each other for [msg.MaxAbsence]. Tasks that can start elsewhere do so meanwhile. The wait
// ends early for a peer that has said goodbye, refuses connections, or is back without the job.
//
// An owner that loses its term loses what runs at its own peer. So the followers give a silent owner the
// same time if it has actors or bundles there.
//
// A job with actors has sessions even without a log (roster.go). Its owner invites each executor before
// it calls for bids, so the session is older than any actor there.
//
// # Whom an executor believes
//
// It accepts a new owner that the last one named as a follower, under a later term, once the last
// one is out of reach or says that it cannot commit. So no other peer can talk it away from a job.
//
// This package is a part of the peer, and not for programs to import.
package failover
