// Command submitted uses Init, and a file beside it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	raygo "github.com/raygo/raygo/sdk"
)

var quote = raygo.Func1(quoted)

func quoted(_ context.Context, s string) (string, error) { return "'" + s + "'", nil }

func main() {
	ctx, s, err := raygo.Init(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	defer s.Close()
	data, err := os.ReadFile("data.txt")
	if err != nil {
		log.Fatal(err)
	}
	text, err := raygo.Get(ctx, quote.Remote(ctx, string(data)))
	fmt.Println(text, s.JobID(), err)
}
