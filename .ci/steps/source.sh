# shellcheck shell=bash
# The steps that read the source, and run none of it.

describe tidy 'go.mod and go.sum have what is imported and nothing else'
step_tidy() {
  go mod tidy -diff
  # The linter's versions are pinned: nothing is to be resolved here.
  go list -modfile=.ci/tools.mod -mod=readonly tool >/dev/null
}

describe fmt 'gofmt'
step_fmt() {
  local bad
  bad=$(find . -name '*.go' -not -path './.git/*' -not -path '*/testdata/*' -print0 | xargs -0 gofmt -l -s)
  [[ -z $bad ]] || { printf 'not formatted; run gofmt -s -w on:\n%s\n' "$bad"; return 1; }
}

describe workflows 'actionlint on .github/workflows'
step_workflows() { go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12 .github/workflows/*.yml; }

describe vet 'go build and go vet for darwin/arm64; lint has vet for Linux'
# Nothing of this is run, so it is not optimised either.
step_vet() {
  export GOOS=darwin GOARCH=arm64 CGO_ENABLED=0 GOGC=400
  local plain='-gcflags=all=-N -l -dwarf=false'
  go build "$plain" -ldflags=-s -o "$TMP/darwin/" ./cmd/raygo ./cmd/raygo-peer
  go vet "$plain" ./...
}

describe lint 'golangci-lint, built from .ci/tools.mod, as .golangci.yml says'
step_lint() {
  go tool -modfile=.ci/tools.mod golangci-lint config verify
  go tool -modfile=.ci/tools.mod golangci-lint run --allow-parallel-runners ./...
}
