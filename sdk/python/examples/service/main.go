// Command service is a web service in Go whose model is in Python: it reads handwritten digits.
//
//	pip install ./sdk/python scikit-learn
//	cd sdk/python/examples/service && go run .
//	curl localhost:8080/digit -d @seven.json
//
// There is no model server to deploy. Each request is a task, so requests spread over all CPUs and
// peers, and one whose worker dies runs again. A client that hangs up cancels its task.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// Reading is the dict that the model returns.
type Reading struct {
	Digit      int     `json:"digit"`
	Confidence float64 `json:"confidence"`
}

// read is the function of that name in model/digits.py. The pixels arrive as a numpy array.
var read = raygo.Python1[[]float32, Reading]("digits.read")

func main() {
	listen := flag.String("listen", "localhost:8080", "address to serve at")
	flag.Parse()
	raygo.Main(func(ctx context.Context) error { return serve(ctx, *listen) }, raygo.PythonDir("model"))
}

func serve(ctx context.Context, address string) error {
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	fmt.Printf("serving http://%s/digit\n", l.Addr())
	http.HandleFunc("POST /digit", digit)
	server := &http.Server{
		BaseContext: func(net.Listener) context.Context { return ctx }, // requests carry the session
		ReadTimeout: time.Minute,
	}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func digit(w http.ResponseWriter, r *http.Request) {
	var pixels []float32
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 4096)).Decode(&pixels); err != nil || len(pixels) != 64 {
		http.Error(w, "send 8 by 8 pixels: a JSON list of 64 numbers from 0 to 16", http.StatusBadRequest)
		return
	}
	reading, err := raygo.Get(r.Context(), read.Remote(r.Context(), pixels))
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(reading) // the client may be gone
}
