// Package drill tests whole peers where features and faults meet. A [Drill] is one combination of:
// how a program is started, which features it uses, how many peers there are, one or two faults,
// and the role of the machine that suffers each. Every drill is judged by the same invariants, against a run of
// the same program without a fault.
//
// Drills run on any [Cluster]. Package internal/rigs/sitetest has one in virtual time, and this
// package's own test has one of real processes:
//
//	go test -tags slow ./internal/rigs/sitetest -run Drills -drills 50 -first 1000
//	go test -tags slow ./internal/rigs/sitetest -run Drills -drills 10 -drill submitted,long-silence
//	RAYGO_LONG_TESTS=1 go test -tags slow ./internal/rigs/drill -drill laptop,3-peers,actors,kill,at-owner,7
//
// To add a feature, a start, a fault or a role, add a row to its table: uses, starts, faults or roles.
package drill
