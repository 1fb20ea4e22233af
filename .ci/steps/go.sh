# shellcheck shell=bash
# The steps that run Go's tests.

describe quick 'gofmt, and go test -short: no peer process is started'
step_quick() {
  step_fmt
  go test -tags= -short ./... | { grep -v 'no test files' || true; }
}

describe browser 'Chromium, for the tests of the dashboard: installed if it is missing and that is allowed'
# Without a browser the tests of the dashboard are skipped, and say so.
step_browser() {
  command -v chromium || command -v chromium-browser || command -v google-chrome && return
  [[ $(id -u) == 0 ]] && command -v apt-get >/dev/null || skip 'no browser, and no right to install one: install chromium to test the dashboard'
  apt-get update -q && apt-get install -qy --no-install-recommends chromium
}

describe test "$TEST_COMMAND"
step_test() {
  readme_has "$TEST_COMMAND"
  GOFLAGS="$GOFLAGS -tags= -timeout=25m" $TEST_COMMAND # the other lanes slow it down
}

describe slow 'the tests behind the build tag slow: faults on whole peers, and the browser'
# Only the tests in files with the tag, since the step test has run the others of their packages.
step_slow() {
  local files packages names
  mapfile -t files < <(grep -rlE --include='*_test.go' '^//go:build .*\bslow\b' .)
  mapfile -t packages < <(dirname "${files[@]}" | sort -u)
  names=$(grep -hoE '^func (Test|Fuzz|Example)[A-Za-z0-9_]*' "${files[@]}" | cut -c 6- | sort -u | paste -sd '|')
  go test -timeout 25m -run "^($names)\$" "${packages[@]}"
}

describe user "$TEST_COMMAND with the slow tests, for a user who is not root"
step_user() {
  readme_has "$TEST_COMMAND"
  local as_user=()
  if [[ $(id -u) == 0 ]]; then
    unshare --mount true || skip 'no mount namespace: run this step as another user'
    go mod download
    as_user=(.ci/as-user)
  fi
  # shellcheck disable=SC2086 # its words
  GOFLAGS="$GOFLAGS -count=1 -timeout=25m" "${as_user[@]}" $TEST_COMMAND
}

describe test-long 'the long tests, and at full size those of which the gate runs a sample'
step_test-long() {
  local package tests failed=0
  long_tests >"$TMP/long-tests"
  while read -r -u 3 package tests; do
    RAYGO_LONG_TESTS=1 go test -timeout 2h -run "^($tests)\$" "$package" || failed=1
  done 3<"$TMP/long-tests"
  return $failed
}

# long_tests prints packages, each with a pattern for the tests that ask whether this is a long run. Where
# anything else asks, as a helper may, that is all tests.
long_tests() {
  grep -rlZ --include='*_test.go' 'testmode\.' . | xargs -0 awk '
    FNR == 1 || /^[a-z]/ { test = ".*" }
    /^func Test.*testing\.T\)/ { test = $2; sub(/\(.*/, "", test) }
    /testmode\.(OnlyLong|Long|Size|Seeds)[[(]/ { dir = FILENAME; sub("/[^/]*$", "", dir); tests[dir] = tests[dir] "|" test }
    END { for (dir in tests) print dir, substr(tests[dir], 2) }' | sort
}

describe race 'the tests of concurrent code under the race detector, at a smaller size'
step_race() {
  local race=(go test -race -vet=off -gcflags=all=-dwarf=false) # all is compiled anew, and for no debugger
  # With the detector in it, the compressor takes many seconds for each upload of a test's executable.
  race+=('-gcflags=github.com/klauspost/compress/...=-race=false -dwarf=false')
  if ! "${race[@]}" -run='^$' errors >"$TMP/race.log" 2>&1; then
    if grep -q -e 'requires cgo' -e 'C compiler' -e 'executable file not found' "$TMP/race.log"; then
      skip 'no C compiler, which the race detector needs: install gcc'
    fi
    cat "$TMP/race.log"
    return 1
  fi
  # Left out is what has no concurrent code of its own: the core, the shared types, the checks of
  # the source, and the packages whose tests have their own step.
  local packages
  packages=$(go list ./... | grep -v -e /raygo/sched -e '/\(model\|msg\|replica\|timers\|transcript\|worlds\?\)$' \
    -e /examples -e '/platforms$' -e '/compat$' -e '/archtest$')
  # shellcheck disable=SC2086 # one word a package
  "${race[@]}" -timeout "$RACE_TIMEOUT" $packages
}

describe fuzz "every fuzz target for $FUZZ_TIME"
# The code of raygo and of its CBOR library guides the fuzzer. With go test -fuzz, all of libp2p would be
# compiled anew with counters, and the fuzzer would read those after each input.
step_fuzz() {
  local package name n=0 failed=0
  for package in $(grep -rl --include='*_test.go' '^func Fuzz' . | xargs dirname | sort -u); do
    go test -c -o "$TMP/fuzz.test" -vet=off -ldflags=-s -gcflags=github.com/{raygo,fxamacker}/...='-d=libfuzzer -dwarf=false' "$package"
    for name in $(grep -ho '^func Fuzz[A-Za-z0-9_]*' "$package"/*_test.go | cut -c 6-); do
      n=$((n + 1))
      fuzz "$package" "$name" || { cat "$TMP/fuzz.log"; failed=1; }
      echo "$package $name: $(grep '^fuzz: ' "$TMP/fuzz.log" | tail -n 1)"
    done
  done
  echo "$n fuzz targets"
  ((n > 0)) || { echo 'no fuzz target was found: every decoder has one'; return 1; }
  return $failed
}

# fuzz runs one target. Go's fuzzer now and then fails with nothing but its own
# deadline, when its time is over while a worker is busy (golang/go#75804): that is
# no finding, and is tried again.
fuzz() {
  local try corpus
  corpus=$(go env GOCACHE)/fuzz/$(go list -m)/$1 # where go test -fuzz has it
  for try in 1 2 3; do
    (cd "$1" && "$TMP/fuzz.test" -test.run='^$' -test.fuzz="^$2\$" -test.fuzztime="$FUZZ_TIME" -test.fuzzcachedir="$corpus") \
      >"$TMP/fuzz.log" 2>&1 && return
    if grep -q -e 'Failing input' -e 'panic' -e 'FAIL: .*/' "$TMP/fuzz.log" || ! grep -q '^ *context deadline exceeded$' "$TMP/fuzz.log"; then
      return 1
    fi
    echo "  the fuzzer's own deadline, try $try"
  done
  return 1
}

describe bench-smoke 'every benchmark once'
step_bench-smoke() {
  go test -short -run='^$' -bench=. -benchtime=1x ./sched/... ./objects ./internal/{model,msg,replica,network/swarm} \
    ./sdk ./internal/ipc
  timeout -k 10 300 go run ./cmd/raygo bench --quick
}
