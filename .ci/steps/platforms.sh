# shellcheck shell=bash
# The steps for other platforms, for deployments and for a release.

describe platforms 'a cluster of linux/amd64 and linux/386'
step_platforms() { go test ./internal/rigs/peertest/platforms -platforms -timeout 20m; }

describe portable "the POSIX side on a Linux that is like a Mac: the behaviours, the demo and Python's tests"
step_portable() {
  local likemac=$TMP/likemac venv=$TMP/portable failed=0 site
  go build -o "$likemac" ./internal/rigs/likemac
  "$likemac" true || skip 'no right to cover /proc: run it as root'
  GOROOT=$(go env GOROOT) # go would look it up in /proc
  export GOROOT GOFLAGS="$GOFLAGS -tags=slow,portable"
  go test -exec "$likemac" -timeout 30m ./internal/platform ./objects ./internal/ipc ./internal/rigs/behaviours/... || failed=1
  build_wheel
  unset RAYGO_ADDRESS PYTHONPATH PYTHONDONTWRITEBYTECODE
  "$UV" venv -q --python "${PYTHONS[-1]}" "$venv"
  "$UV" pip install -q --python "$venv" --compile-bytecode "$TMP"/wheel/*.whl -r requirements-test.txt
  "$UV" pip uninstall -q --python "$venv" psutil # its build for Linux reads /proc, and Dask does without it
  site=$(echo "$venv"/lib/python*/site-packages)
  cp tests/testdata/likemac.py "$site"
  echo 'import likemac' >"$site/likemac.pth"
  # The loader asks /proc where a Python is, to find the library beside it.
  LD_ORIGIN_PATH=$(dirname "$(realpath "$venv/bin/python")")
  export LD_ORIGIN_PATH PATH=$venv/bin:$PATH
  XDG_RUNTIME_DIR=$venv XDG_DATA_HOME=$venv "$likemac" raygo demo || failed=1
  timeout -k 10 4800 env --default-signal=INT "$likemac" \
    python -m pytest -q --tb=short -p no:cacheprovider --basetemp "$venv.tmp" || failed=1
  return $failed
}

describe vm 'memory limits and floods in a virtual machine with 2 GiB and cgroup v2: see .ci/vm'
step_vm() {
  local package missing=()
  command -v apt-get >/dev/null && [[ $(dpkg --print-architecture) == amd64 ]] || skip 'it needs Debian on amd64'
  for package in qemu-system-x86 busybox-static e2fsprogs; do
    [[ $(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null) == installed ]] || missing+=("$package")
  done
  if [[ $(id -u) == 0 ]]; then
    apt-get update -q # old lists name kernels that the mirrors have dropped
  elif ((${#missing[@]})); then
    skip "no right to install ${missing[*]}"
  fi
  apt-cache show linux-image-cloud-amd64 >/dev/null 2>&1 || skip "apt does not know Debian's cloud kernel"
  ((${#missing[@]} == 0)) || DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "${missing[@]}"
  .ci/vm
}

describe arm64 'the demo in an emulated ARM64 machine, and a cluster of both architectures: see .ci/arm64'
step_arm64() {
  command -v apt-get >/dev/null && [[ $(dpkg --print-architecture) == amd64 ]] || skip 'it needs Debian on amd64'
  [[ $(id -u) == 0 ]] && .ci/loopback-only true || skip 'it needs root, a network namespace and the ip command'
  if ! command -v qemu-system-aarch64 >/dev/null || ! PATH=$PATH:/usr/sbin command -v mkfs.ext4 >/dev/null; then
    apt-get update -q
    DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends qemu-system-arm e2fsprogs
  fi
  .ci/arm64
}

describe slurm 'raygo up, srun and submit on a real Slurm and sshd in network namespaces: see .ci/slurm'
step_slurm() { .ci/slurm; }

describe routers "the manual's recipes for machines behind NAT, in network namespaces: see .ci/routers"
step_routers() {
  local script=$PWD/.ci/routers
  build_wheel
  python_venv "$UV" "${PYTHONS[-1]}" "$TMP/routers"
  PATH=$TMP/routers/bin:$PATH "$script"
}

describe kubernetes "deploy/ and KubeRay's requests on a real control plane with a stand-in kubelet: see deploy/tests"
step_kubernetes() {
  local tests=$PWD/deploy/tests tool
  [[ $(id -u) == 0 ]] || skip 'pods need root'
  command -v micromamba >/dev/null || skip "no micromamba, which installs Kubernetes from conda-forge"
  for tool in openssl pgrep wget; do
    command -v $tool >/dev/null || skip "no $tool"
  done
  "$tests/run" true || skip 'no namespaces, or no ip command'
  umask 022 # pods have another user
  micromamba create -qy -p "$TMP/kubernetes" --override-channels -c conda-forge \
    kubernetes-{server,client}=1.34.3 etcd=3.4.16 coredns=1.8.4
  library_venv --compile-bytecode
  chmod 755 "$VENV"
  PATH=$VENV/bin:$TMP/kubernetes/bin:$PATH "$tests/run" python -m pytest -q -rs --tb=short -p no:cacheprovider \
    --basetemp "$VENV.tmp" --durations 6 "$tests"
}

describe release "deploy/release for this machine; its wheel runs the tutorial without Go"
step_release() {
  git diff --quiet HEAD || skip 'a release is built from a commit, and this checkout has changes'
  mapfile -t PYTHONS < <(pythons)
  find_uv "${PYTHONS[@]}" || skip 'neither pip nor uv: install one to build wheels'
  PATH=$(dirname "$UV"):$PATH
  deploy/release "$TMP/release" "$(go env GOHOSTARCH)"
  deploy/check-release "$TMP/release"
}
