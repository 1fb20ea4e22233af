// Package compat tests that what earlier releases have stored still opens. It has only tests, which .ci/run
// compat runs.
//
// Each archive in testdata has the directories of a cluster of two peers. A release has written them, by the
// script freeze, and was killed while it worked. They contain that release's SDKs, since a stored job
// contains its program. The tests start peers of the checkout in those directories, and use the jobs from
// programs of the checkout. Each test covers the releases that had its subject.
//
// Certificates, invites and tokens expire. So they are checked without peers, at the time when they were
// frozen, and the second peer joins again with a new token. Not covered are the state of ray start,
// hidden.json, and other platforms than linux/amd64.
//
// Never make an archive again to get a test to pass: users have such directories. After a release, add its
// archive.
package compat
