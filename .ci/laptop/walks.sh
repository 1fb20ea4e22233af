# shellcheck shell=bash
# The walks of .ci/slurm in which the laptop closes. They use the installed wheel and a real model.

# laptop_downloads fills a folder with all that the walks need, while there is still a network.
laptop_downloads() {
  local into=$1/laptop python
  python=$(readlink "$1/root/usr/bin/python3" || readlink /usr/bin/python3)
  mkdir -p "$into/embed"
  cp .ci/laptop/embed.py "$into/embed/"
  python3 -m pip wheel -q --no-deps --wheel-dir "$into/wheels" ./sdk/python
  python3 -m pip download -q --only-binary :all: --python-version "${python##*python}" --dest "$into/wheels" \
    "$into"/wheels/raygo-*.whl 'onnxruntime<2' 'tokenizers==0.22.*' pyarrow
  python3 -m pip install -q --root-user-action ignore --target "$1/hub" huggingface_hub
  PYTHONPATH=$1/hub python3 - "$into/embed/model" <<'END'
import sys
from huggingface_hub import hf_hub_download
for name in ("onnx/model_quantized.onnx", "tokenizer.json"):
    hf_hub_download("Xenova/all-MiniLM-L6-v2", name, local_dir=sys.argv[1])
END
}

# installed prints a shell command that runs another in the user's virtual environment.
installed() { echo "unset PYTHONPATH; . venv/bin/activate; $1"; }

# laptop_installs installs the wheel as the user, and makes the result to compare with.
laptop_installs() {
  [ ! -e "$LAB/home/venv" ] || return 0
  cp -r "$work"/laptop/* "$LAB/home/"
  chown -R 4242:4242 "$LAB"/home/{wheels,embed}
  must 'unset PYTHONPATH; python3 -m venv --without-pip venv &&
    python3 -m pip --python venv/bin/python install -q --no-compile --no-index wheels/*.whl'
  expect 'embedded 3000' "$(installed 'mkdir local; cd local; RAYGO_NUM_CPUS=2 raygo run ../embed/embed.py')"
}

# processes_of lists the processes of a node, but for the one that holds its namespaces.
processes_of() {
  local holder
  holder=$(cat "$LAB/$1.node")
  pgrep --ns "$holder" --nslist net | grep -v -x "$holder"
}

# reboot_node ends all processes of a node without a packet to the others, and starts its daemons again.
reboot_node() {
  ip link set "$1" down
  processes_of "$1" | xargs kill -STOP 2>/dev/null || true
  processes_of "$1" | xargs kill -KILL 2>/dev/null || true
  on "$1" find /tmp -mindepth 1 -delete
  sleep 10
  ip link set "$1" up
  on "$1" slurmd -b -N "$1"
  on "$1" /usr/sbin/sshd -f /dev/null -h "$LAB/host_key" -o PidFile=none -o StrictModes=no -o UsePAM=no \
    -o PasswordAuthentication=no -E "$LAB/log/sshd.log"
}

halfway() { [ "$(wc -l <"$LAB/home/halfway")" = "$1" ]; }

# log_has_left tests whether the job's log has two followers, and the peer with some ID is none of them.
log_has_left() {
  NODE=s1 user 'raygo list jobs --format json --address unix://$(echo /tmp/raygo-*.*/peer.sock)' 2>/dev/null |
    python3 -c 'import json, sys
(followers,) = (row.get("followers", []) for row in json.load(sys.stdin)["rows"] if row["job_id"] == sys.argv[1])
sys.exit(len(followers) != 2 or sys.argv[2] in followers)' "$job" "$1" 2>/dev/null
}

# close_the_laptop submits to the cluster that is up, and takes the login node off the network when the script is half
# way. It sets job.
close_the_laptop() {
  must ': >halfway; touch hold'
  job=$(user "$(installed 'raygo submit --restarts 2 embed/embed.py $HOME')") || fail 'raygo submit'
  PATIENCE=240 eventually 'the script is half way' halfway 1
  [ "$(cat "$LAB/home/halfway")" != s0 ] || fail 'the script runs on the machine that submitted it'
  ip link set s0 down
}

power_cycle_the_script() {
  reboot_node "$(cat "$LAB/home/halfway")"
  must 'rm hold'
}

open_the_laptop() {
  ip link set s0 up
  PATIENCE=400 must "$(installed "raygo wait $job")"
  halfway 2 || fail 'the script has not run twice'
  must "$(installed "rm -rf fetched; raygo fetch $job -o fetched && raygo logs $job | grep 'embedded 3000'")"
  must 'cmp local/embeddings.parquet fetched/embeddings.parquet'
  must "$(installed 'raygo down')"
  nothing_left
}

no_script() { ! pgrep -u 4242 -f embed.py >/dev/null; }

# The job ends while the laptop is away. The laptop has one of the three copies of the log, and a host takes that over.
walk_laptop_ssh() {
  local job laptop
  laptop_installs
  must "$(installed 'raygo up --ssh s1,s2,s3 --peer-flag=--num-cpus=1')"
  laptop=$(user 'raygo list nodes --format json' | python3 -c 'import json, sys
print(*(row["peer_id"] for row in json.load(sys.stdin)["rows"] if row["hostname"] == "s0"))')
  [ -n "$laptop" ] || fail 'the laptop is not listed'
  close_the_laptop
  eventually 'a host keeps the log in place of the laptop' log_has_left "$laptop"
  power_cycle_the_script
  PATIENCE=300 eventually 'the script starts again without the laptop' halfway 2
  PATIENCE=240 eventually 'the script ends' no_script
  open_the_laptop
}

# The cluster starts with no machine. Slurm's controller is away with the laptop, so the job waits for both.
walk_laptop_slurm() {
  local job
  laptop_installs
  must "$(installed 'raygo up --slurm --min 0 --max 3')"
  close_the_laptop
  power_cycle_the_script
  open_the_laptop
}
