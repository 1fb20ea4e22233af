# shellcheck shell=bash
# The steps that run whole programs: in other settings, on stored data, and as a user starts them.

describe settings "a share of the behaviours and of Python's tests in each other setting, by SHARE=$SHARE"
step_settings() { in_settings "$SHARE" '' 'not long'; }

describe settings-long 'all of them: behind a peer without CPUs, in a detached job, and inside actors'
step_settings-long() { in_settings 0/1 slow ''; }

# share_of SEED/N SETTING keeps one line in N. It goes by a line's text, so a new test does not change the others' turn.
share_of() {
  local name sum
  while read -r name; do
    sum=$(cksum <<<"$2 $name")
    if (((${sum% *} - ${1%/*}) % ${1#*/} == 0)); then
      echo "$name"
    fi
  done
}

# in_settings SEED/N TAGS MARKS runs one test in N in each setting: see CONTRIBUTING.md.
in_settings() {
  local settings=(front detached actor remote-actor hubs) setting package names failed=0
  for package in internal/rigs/behaviours internal/rigs/behaviours/actors; do
    go test -c -tags="$2" -ldflags=-s -o "$TMP/settings.test" "./$package"
    for setting in "${settings[@]}"; do
      echo "$package with RAYGO_TEST_SETTING=$setting"
      names=$("$TMP/settings.test" -test.list ^Test | share_of "$1" "$setting" | paste -sd '|')
      (cd $package && RAYGO_TEST_SETTING=$setting "$TMP/settings.test" -test.timeout 40m -test.run "^($names)\$") ||
        failed=1
    done
  done
  if [[ -d $TMP/newest ]]; then # from the step python
    cd sdk/python
    unset RAYGO_ADDRESS PYTHONPATH PYTHONDONTWRITEBYTECODE
  else
    build_wheel
    python_venv "$UV" "${PYTHONS[-1]}" "$TMP/newest"
  fi
  for setting in "${settings[@]}"; do
    echo "sdk/python with RAYGO_TEST_SETTING=$setting"
    RAYGO_TEST_SETTING=$setting RAYGO_TEST_SHARE=$1 pytest_in "$TMP/newest" -m "$3" || (($? == 5)) || failed=1 # 5: none
  done
  return $failed
}

describe compat "the data directories of every release open, and their jobs resume"
# The stored Python jobs need the minor version that has made them: see internal/rigs/compat/freeze.
step_compat() {
  local python
  if command -v uv >/dev/null; then
    timeout 30 uv python install -q --no-bin --install-dir "$TMP/python" 3.14 || echo 'uv brought no Python'
  fi
  mapfile -t PYTHONS < <(pythons)
  python=$(python_up_to 3.14)
  [[ -n $python && $("$python" -V) == 'Python 3.14.'* ]] || skip 'no Python 3.14, which the stored jobs need'
  find_uv "${PYTHONS[@]}" || skip 'neither pip nor uv: install one to run the stored jobs'
  "$UV" venv -q --python "$python" "$TMP/compat"
  "$UV" pip install -q --python "$TMP/compat" -r sdk/python/pyproject.toml
  go test ./internal/rigs/compat -count 1 -timeout 25m -python "$TMP/compat/bin/python"
}

describe examples 'every program of sdk/examples, started as a user would'
step_examples() { go test ./internal/rigs/examples -count 1 -examples; }

describe demo "$DEMO_COMMAND, its totals against find, wc and grep"
step_demo() {
  readme_has "$DEMO_COMMAND"
  mkdir "$TMP/demo"
  # Nothing runs and nothing is set up: an address of somebody's peer is not ours.
  env -u RAYGO_ADDRESS XDG_RUNTIME_DIR="$TMP/demo" XDG_DATA_HOME="$TMP/demo/data" TMPDIR="$TMP/demo" \
    timeout -k 10 300 $DEMO_COMMAND >"$TMP/demo.out"
  cat "$TMP/demo.out"

  local src word
  src=$(go env GOROOT)/src/
  agree files "$(find "$src" -type f -name '*.go' | wc -l)" "$(total files)"
  agree lines "$(find "$src" -type f -name '*.go' -exec cat {} + | wc -l)" "$(total lines)"
  agree bytes "$(find "$src" -type f -name '*.go' -exec cat {} + | wc -c)" "$(total bytes)"
  word=$(awk '/^Top identifiers/ { getline; print $2; exit }' "$TMP/demo.out")
  [[ -n $word ]] || { echo 'the demo names no top identifier'; return 1; }
  agree "'$word'" "$(LC_ALL=C grep -rahow --include='*.go' -- "$word" "$src" | wc -l)" "$(total "'$word'")"

  local left
  left=$(find "$TMP/demo" -mindepth 1 -not -path "$TMP/demo/data*" | head)
  [[ -z $left ]] || { printf 'the demo left behind:\n%s\n' "$left"; return 1; }
}

# total is a number that the demo printed, without its commas.
total() {
  awk -v name="$1" '/^Totals/ { in_totals = 1; next } /^[^ ]/ { in_totals = 0 } in_totals && $1 == name { gsub(",", "", $2); print $2; exit }' "$TMP/demo.out"
}

# agree compares what was counted here with what was said.
agree() {
  if [[ $2 -eq ${3:--1} && $2 -gt 0 ]]; then
    echo "agrees: $1: $2"
  else
    echo "does not agree: $1: counted $2, said ${3:-nothing}"
    return 1
  fi
}
