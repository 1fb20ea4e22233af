package ids

import (
	"context"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
)

func TestAPrefixMayBeInCapitalsButNotEmpty(t *testing.T) {
	const only = "0a1b2c3d4e5f6a7b"
	jobs := Jobs
	jobs.list = func(
		context.Context, *ask.Client, []string,
	) ([]string, []string, error) {
		return []string{only}, nil, nil
	}
	if id, err := Resolve(t.Context(), nil, "0A1", jobs); id != only || err != nil {
		t.Errorf("0A1 names %q: %v", id, err)
	}
	if id, err := Resolve(t.Context(), nil, "", jobs); err == nil {
		t.Errorf("an empty argument names %s", id)
	}
}
