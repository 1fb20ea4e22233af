// Images is the Go program that an example of the manual calls from Python.
package main

import (
	"context"

	raygo "github.com/raygo/raygo/sdk"
)

func Resize(_ context.Context, image []byte, width int) ([]byte, error) { return image[:width], nil }

var _ = raygo.Func2(Resize)

func main() { raygo.Main(func(context.Context) error { return nil }) }
