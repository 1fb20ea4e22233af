# A tag such as v0.7.0 makes a draft of a release, which a maintainer publishes.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/gate.yml

  macos:
    uses: ./.github/workflows/macos.yml

  draft:
    needs: [gate, macos]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false # nothing that another run has built goes into a release
      - uses: actions/setup-python@v6
        with:
          python-version: "3.15"
      - name: Check that the tag is the version in node/config.go
        run: grep -xF "const Version = \"${GITHUB_REF_NAME#v}\"" node/config.go
      - run: pip install "$(grep ^uv== sdk/python/requirements-test.txt)"
      - run: deploy/release "$RUNNER_TEMP/dist"
      - run: deploy/check-release "$RUNNER_TEMP/dist"
      - name: Make the draft, with the newest section of the changelog
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk '/^## / { section++; next } section == 1' CHANGELOG.md >"$RUNNER_TEMP/notes.md"
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file "$RUNNER_TEMP/notes.md" \
            "$RUNNER_TEMP"/dist/*
