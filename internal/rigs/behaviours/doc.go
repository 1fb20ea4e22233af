// Package behaviours tests what a user sees, with real worker processes. The test binary is the
// program: a peer inside the test starts workers from it, which run the functions in funcs_test.go.
// README.md lists each numbered behaviour with its test.
//
// It has only tests.
package behaviours
