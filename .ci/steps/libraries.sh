# shellcheck shell=bash
# The steps that run Ray's libraries, and others that are built on Ray.

# library_venv PACKAGE... sets VENV to a new environment with the wheel, Ray's libraries and these. Its Python is at
# most RAY_PYTHON, by default that of .python-version: the newest for which Ray has a wheel.
library_venv() {
  local newest=${RAY_PYTHON:-$(<.python-version)} python
  OFFLINE=$PWD/.ci/loopback-only
  "$OFFLINE" true || skip 'no network namespace, or no ip command'
  build_wheel
  VENV=$(mktemp -d "$TMP/ray.XXX")
  unset RAYGO_ADDRESS PYTHONPATH PYTHONDONTWRITEBYTECODE
  python=$(python_up_to "$newest")
  [[ -n $python ]] || skip "Ray has no wheel for the Pythons here: install Python $newest"
  "$UV" venv -q --python "$python" "$VENV"
  "$UV" pip install -q --python "$VENV" "$(echo "$TMP"/wheel/*.whl)[data,rllib,serve,train,tune]" \
    "$(grep ^pytest== requirements-test.txt)" xgboost-cpu "$@"
}

# offline_tests ARGUMENT... runs pytest in VENV, where nothing can leave the machine.
offline_tests() {
  PATH=$VENV/bin:$PATH "$OFFLINE" python -m pytest -q --tb=short -p no:cacheprovider --basetemp "$VENV.tmp" \
    --durations 5 "$@"
}

describe libraries "Ray's libraries from its wheel: the manual's examples and the table of private names"
step_libraries() {
  library_venv
  offline_tests -m 'not long' tests/test_libraries*.py
}

describe libraries-long 'the same with torch: whole programs, and clusters that lose a machine'
step_libraries-long() {
  library_venv torch
  offline_tests -m long tests/test_libraries*.py
}

describe model "the manual's example of shared modules, with a model from Hugging Face"
step_model() {
  library_venv sentence-transformers
  HF_HUB_ETAG_TIMEOUT=300 "$VENV/bin/hf" download sentence-transformers/all-MiniLM-L6-v2 --include '*.json' \
    --include '*.txt' --include '*.safetensors'
  HAS_MINILM=1 HF_HUB_OFFLINE=1 offline_tests -m long tests/test_libraries_torch.py -k model
}

# day_of_ray prints the day whose packages a minor release gets. Ray caps few of them, and today's break an old one.
day_of_ray() {
  if (($1 <= 44)); then
    echo 2025-04-15
  elif (($1 <= 49)); then
    echo 2025-09-30
  elif (($1 <= 54)); then
    echo 2026-04-01
  else
    date +%F
  fi
}

describe ray-releases "a tiny program of each library on every minor release of Ray, and more on ${THOROUGH_RAYS[*]}"
step_ray-releases() {
  local minor minors failed=0
  RAY_PYTHON=3.12 library_venv torch # the newest that every release has a wheel for
  minors=$("$VENV/bin/python" -c 'from raygo._env._wheel import *; print(*range(OLDEST[1], NEWEST[1] + 1))')
  for minor in $minors; do
    echo "the libraries of Ray 2.$minor"
    # Serve 2.55 allows protobuf 7, and uses a field that this has removed.
    printf '%s\n' "ray[data,rllib,serve,train,tune]==2.$minor.*" xgboost-cpu 'protobuf<7' |
      "$UV" pip compile -q --python "$VENV" --exclude-newer "$(day_of_ray "$minor")" - >"$TMP/ray-pins.txt"
    "$UV" pip install -q --python "$VENV" -r "$TMP/ray-pins.txt"
    offline_tests -m '' -k 'every_private_name or tiny_program' tests/test_libraries.py || failed=1
    if [[ " ${THOROUGH_RAYS[*]} " == *" 2.$minor "* ]]; then
      offline_tests -m each_release tests/test_libraries*.py || failed=1
    fi
  done
  return $failed
}

describe llm "vLLM's executor and verl's worker groups on two hosts, without GPUs"
# OpenRLHF and SGLang are only read.
step_llm() {
  RAY_PYTHON=3.12 library_venv -r requirements-llm.txt # verl, OpenRLHF and SGLang have no current wheel for 3.14
  "$UV" pip install -q --python "$VENV" --no-deps vllm==0.36.0 verl==0.10.0 openrlhf==0.11.2 sglang==1.0.1
  offline_tests tests/test_llm_stacks.py
}
