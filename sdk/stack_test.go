package raygo

import (
	"strings"
	"testing"
)

func TestAStackShowsOnlyTheUsersGoroutines(t *testing.T) {
	const sdk = "github.com/raygo/raygo/sdk"
	const started = "sync.(*WaitGroup).Go.func1()\n\twaitgroup.go:237\n" +
		"created by sync.(*WaitGroup).Go in goroutine 1\n\twaitgroup.go:237"
	const task = "goroutine 7 [sleep]:\nmain.stuck()\n\tmain.go:3"
	const helper = "goroutine 9 [sleep]:\nmain.help()\n\tmain.go:9\n" + started
	dump := strings.Join([]string{
		"goroutine 1 [select]:\nmain.main()\n\tmain.go:20",
		helper,
		"goroutine 10 [select]:\n" + sdk + ".(*worker).read()\n\tworker.go:1\n" + started,
		"goroutine 11 [runnable]:\n" + started,
		task + "\n" + sdk + ".(*running).call()\n\tworker.go:2",
	}, "\n\n")
	if got, want := usersGoroutines(dump), task+"\n\n"+helper+"\n"; got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}
