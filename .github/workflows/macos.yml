name: macOS

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: macos-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  CGO_ENABLED: "0" # as in a release

jobs:
  laptop:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - run: go test ./internal/platform/... ./objects ./internal/ipc
      - run: go run ./cmd/raygo demo
      - run: pip install ./sdk/python -r sdk/python/requirements-test.txt
      - run: pytest tests/test_{platform,calls,objects,actors,tutorial}.py
        working-directory: sdk/python
