"""Follows docs/cluster/deploy.md with the manifests of deploy/kubernetes."""

import json
import re
import signal
from urllib.error import HTTPError

import pytest
from containers import ROOT
from control_plane import until
from namespace import Namespace

PODS = ["raygo-0", "raygo-1", "raygo-2"]
ROLLOUT = "kubectl rollout restart statefulset/raygo"
AWAIT_ROLLOUT = "kubectl rollout status statefulset/raygo"

# Counts its own runs twice: in a named actor, and under a key.
COUNT = """
import raygo
from raygo.experimental.internal_kv import _internal_kv_get, _internal_kv_put

@raygo.remote(checkpoint=True, max_restarts=-1)
class Tally:
    count = 0

    def add(self):
        self.count += 1
        return self.count

raygo.init("auto", namespace="shop")
tally = Tally.options(name="tally", lifetime="detached", get_if_exists=True).remote()
marks = (_internal_kv_get("marks") or b"") + b"x"
_internal_kv_put("marks", marks)
print(raygo.get(tally.add.remote()), len(marks))
"""


def commands_under(heading: str) -> str:
    """The manual's commands, without those that need a container engine."""
    section = (ROOT / "docs/cluster/deploy.md").read_text().split(f"# {heading}\n")[1].split("\n#")[0]
    return "\n".join(re.findall(r"^    (?!podman|kubectl exec)(.*)", section, re.MULTILINE))


def install(space: Namespace) -> None:
    space.type(f"kubectl label namespace {space.name} pod-security.kubernetes.io/enforce=restricted")
    space.type(re.sub(r"--ttl \w+", "--ttl 1d", commands_under("Deploying")))  # so that a renewal is due
    space.type(commands_under("Kubernetes"))
    space.await_ready(*PODS)


def assert_count(space: Namespace, pod: str, count: int) -> None:
    assert space.exec(pod, "python", "-c", COUNT) == f"{count} {count}"


def assert_job_is_known(space: Namespace, job: str) -> None:
    for pod in PODS:
        waited = space.attempt(pod, "raygo", "wait", job)
        assert waited.returncode == 7, waited.stderr
        assert "said" in space.exec(pod, "raygo", "logs", job)
        assert space.exec(pod, "sh", "-c", f"cd $(mktemp -d) && raygo fetch {job} >&2 && cat out.txt") == "kept"


def replace_token(space: Namespace, file: str) -> None:
    space.type(f"kubectl delete secret raygo; kubectl create secret generic raygo --from-file=token={file}")


def test_jobs_names_and_keys_outlast_their_pods(space: Namespace) -> None:
    install(space)
    assert_count(space, "raygo-1", 1)
    submit = "cd $(mktemp -d) && raygo submit -- sh -c 'echo said; echo kept >out.txt; exit 7'"
    job = space.exec("raygo-0", "sh", "-c", submit)
    assert_job_is_known(space, job)

    first = space.pods()
    space.type(f"kubectl apply -f deploy/kubernetes; {ROLLOUT}; {AWAIT_ROLLOUT}")
    assert [pod.exit_codes for pod in first] == [[0]] * 3
    assert_count(space, "raygo-2", 2)
    assert_job_is_known(space, job)

    # All die at once, and come back at other addresses.
    for pod in PODS:
        space.pod(pod).container.signal(signal.SIGKILL)
    space.type("kubectl delete pods -l app.kubernetes.io/name=raygo")
    space.await_ready(*PODS)
    assert_count(space, "raygo-0", 3)
    assert_job_is_known(space, job)

    space.type("kubectl scale statefulset/raygo --replicas 1; kubectl wait --for=delete --timeout 3m pod raygo-{1,2}")
    assert_count(space, "raygo-0", 4)
    until("a sole peer is ready", lambda: space.attempt("raygo-0", "raygo", "ready").returncode == 0)


def test_a_wrong_token_stops_a_rollout(space: Namespace) -> None:
    install(space)
    assert_count(space, "raygo-2", 1)
    before = space.pod("raygo-2")
    space.type("raygo cluster create other.key; raygo cluster token --cluster-key other.key >wrong")
    replace_token(space, "wrong")
    space.type(ROLLOUT)
    until("the new pod is not ready", lambda: space.pod("raygo-2") is not before and space.pod("raygo-2").is_failing())
    assert "tokens are for the same cluster" in space.attempt("raygo-2", "raygo", "ready").stderr
    assert space.ready() == {"raygo-0", "raygo-1"}
    with pytest.raises(HTTPError, match="429"):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "raygo-0"}}
        space.create("pods/raygo-0/eviction", eviction)
    assert_count(space, "raygo-0", 2)

    replace_token(space, "token")
    space.type(f"kubectl delete pod raygo-2; {AWAIT_ROLLOUT}")
    assert_count(space, "raygo-2", 3)


def test_the_renewal_prolongs_all_memberships(space: Namespace) -> None:
    def ends() -> list[str]:
        members = json.loads(space.exec("raygo-0", "raygo", "cluster", "members", "--format=json"))
        return [row["valid_until"] for row in members["rows"] if row["role"] == "peer"]

    install(space)
    token_end = max(ends())
    space.type("kubectl create job now --from cronjob/raygo-renewal")
    space.type("kubectl wait --for condition=complete --timeout 3m job/now")
    until("all are renewed", lambda: sum(end > token_end for end in ends()) == 3)
