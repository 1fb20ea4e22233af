// Package names finds actors by name across jobs, and gives each name to one of them. A name is a user, a
// namespace and a text. The anonymous namespace of a job never comes here. Placement groups have names
// of their own by the same rules, and can also be found by their IDs.
//
//	service.go   what the processes of this peer ask
//	round.go     asking the other peers
//	answer.go    what this peer answers
//	groups.go    placement groups, and watching those that other jobs use
//	members.go   which peers count, and for how long a lost one does
//
// # No table of names
//
// A name is where its actor is: in the state of that actor's job. So it is free the moment the actor is
// dead, and moves with the job to a new owner. To find it, a peer asks the peers that have had it, and if
// none of them has it, all.
//
// # Claims
//
// To give a name to a new actor, a peer asks all others to reserve it. Each answers in one step: with the
// actor that has the name, that the name is reserved for another, or by reserving it. The claim is granted
// if all have reserved it. The reservations end once the job's owner has the actor. That owner is among
// those who are asked, so a later claim meets either its reservation or its actor. One peer is asked before
// the others, so that rivals do not take one reservation each.
//
// # Peers that do not answer
//
// "Nobody has it" needs three things. Every peer that answers reaches most of the peers that it counts, so
// only one side of a partition can say it. No peer has a copy of a job's log with the name in it, unless
// that job's owner has answered. And every peer that is known to have had the name has answered: peers note
// that of each claim, and tell each other when a link comes up.
//
// A lost peer stops counting after a while, or its names would be taken for ever. If it was only cut off
// and the name was given again meanwhile, the older actor is killed when the two meet.
package names
