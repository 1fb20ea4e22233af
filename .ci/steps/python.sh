# shellcheck shell=bash
# The steps that test the Python package, and the functions that give other steps a Python.

describe python 'sdk/python: ruff, types, the wheel in an empty environment, tests on the newest Python'
step_python() {
  local failed=0
  build_wheel
  python_tests "$UV" "${PYTHONS[-1]}" "$TMP/newest" & # before a ||, set -e would not hold in it
  wait $! || failed=1
  "$TMP/newest/bin/ruff" check --no-cache . ../../deploy/tests || failed=1
  "$TMP/newest/bin/ruff" format --no-cache --check . ../../deploy/tests || failed=1
  "$TMP/newest/bin/mypy" --cache-dir /dev/null || failed=1
  return $failed
}

describe python-long 'sdk/python: tests on the oldest Python, and the long tests on the newest'
# The two run side by side. The oldest leaves out the tests that mostly run others' code.
step_python-long() {
  local oldest failed=0 PYTEST_LIMIT=4h
  build_wheel
  python_tests "$UV" "${PYTHONS[0]}" "$TMP/oldest" -m '' --ignore=tests/test_{examples,go,notebook}.py \
    >"$TMP/oldest.log" 2>&1 &
  oldest=$!
  python_tests "$UV" "${PYTHONS[-1]}" "$TMP/long" -m long &
  wait $! || (($? == 5)) || failed=1 # 5: no test has the mark
  wait $oldest || failed=1
  cat "$TMP/oldest.log"
  "$TMP/long/bin/mypy" --cache-dir /dev/null --python-version 3.15 || failed=1 # the gate checks for 3.11
  return $failed
}

# pythons lists the interpreters here that raygo supports, the oldest first.
pythons() {
  local p
  for p in $(type -aP python3 python3.{11..15} | grep -v /shims/) \
    "${PYENV_ROOT:-$HOME/.pyenv}"/versions/3.1[1-5]*/bin/python3 {"$TMP","$HOME"/.local/share/uv}/python/cpython-*/bin/python3; do
    "$p" -c 'import ssl, sys; v = sys.version_info[1]; 11 <= v <= 15 and print(v, sys.executable)' 2>/dev/null || true
  done | sort -snuk1,1 | cut -d' ' -f2-
}

# python_up_to VERSION prints the newest of PYTHONS that is not newer than a version such as 3.12.
python_up_to() {
  local p
  for p in "${PYTHONS[@]}"; do
    "$p" -c "import sys; sys.version_info[1] <= ${1#3.} and print(sys.executable)"
  done | tail -n 1
}

# find_uv sets UV. The first of the interpreters that has pip installs the pinned version.
find_uv() {
  local p
  UV=$TMP/uv/bin/uv
  for p in "$@"; do
    [[ ! -x $UV ]] || break
    "$p" -c 'import pip' 2>/dev/null || continue
    PIP_ROOT_USER_ACTION=ignore "$p" -m pip install -q --target "$TMP/uv" "$(grep ^uv== sdk/python/requirements-test.txt)"
  done
  [[ -x $UV ]] || UV=$(command -v uv)
}

# build_wheel sets PYTHONS and UV, builds the wheel, and goes to the package's folder.
build_wheel() {
  if command -v uv >/dev/null; then
    timeout 30 uv python install -q --no-bin --install-dir "$TMP/python" 3.11 3.12 "$(<.python-version)" 3.15 || echo 'uv brought no Python'
  fi
  mapfile -t PYTHONS < <(pythons)
  ((${#PYTHONS[@]})) || skip 'no Python 3.11 to 3.15: install one to test sdk/python'
  find_uv "${PYTHONS[@]}" || skip 'neither pip nor uv: install one to test sdk/python'
  cd sdk/python
  "$UV" build -q --wheel --python "${PYTHONS[-1]}" --out-dir "$TMP/wheel"
}

# python_tests installs the wheel into a new environment, tries it alone, and then runs the tests.
python_tests() {
  python_venv "$1" "$2" "$3"
  pytest_in "$3" "${@:4}"
}

python_venv() {
  local uv=$1 python=$2 venv=$3
  unset RAYGO_ADDRESS PYTHONPATH PYTHONDONTWRITEBYTECODE
  "$python" -V
  "$uv" venv -q --clear --python "$python" "$venv"
  "$uv" pip install -q --python "$venv" --compile-bytecode "$TMP"/wheel/*.whl
  env -i XDG_RUNTIME_DIR="$venv" timeout 60 "$venv/bin/python" -c 'import raygo; assert raygo.get(raygo.remote(lambda: 7).remote()) == 7'
  "$uv" pip install -q --python "$venv" -r requirements-test.txt
}

pytest_in() {
  local venv=$1
  # In the background a shell has SIGINT ignored, and tests send it.
  PATH=$venv/bin:$PATH timeout -k 10 "${PYTEST_LIMIT:-1h}" env --default-signal=INT \
    python -m pytest -q --tb=short -p no:cacheprovider --basetemp "$venv.tmp" --durations 5 "${@:2}"
}
