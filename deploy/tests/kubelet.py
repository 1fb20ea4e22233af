"""A stand-in for the kubelet of one node, and for a provisioner of volumes.

It runs a pod's init containers and its first container, with their variables, volumes, probes and restarts, and ends
them as a kubelet does. Each pod gets a new address. A real kubelet would change this machine's settings.
"""

import base64
import contextlib
import itertools
import os
import signal
import subprocess
import tempfile
import threading
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from urllib.error import HTTPError

from containers import USER, Container, Image, Sandbox
from control_plane import BRIDGE, NETWORK, NODE_IP, ControlPlane, Object, run

TICK = 0.5  # seconds
RESTART_PAUSE = 10


def now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


@contextlib.contextmanager
def unless_outdated() -> Iterator[None]:
    """Ignore that an object is gone, replaced or already there."""
    try:
        yield
    except HTTPError as error:
        if error.code not in (404, 409):
            error.msg += f": {error.read().decode()}"
            raise


class Probe:
    def __init__(self, spec: Object | None, container: Container, ip: str) -> None:
        self._spec = spec or {}
        self._container = container
        self._ip = ip
        self._due = time.monotonic() + self._spec.get("initialDelaySeconds", 0)
        self.failures = 0  # in a row
        self.passes = spec is None

    def has_failed(self) -> bool:
        return self.failures >= self._spec.get("failureThreshold", 1)

    def try_if_due(self) -> None:
        if not self._spec or time.monotonic() < self._due:
            return
        self._due = time.monotonic() + self._spec["periodSeconds"]
        if self._succeeds():
            self.failures = 0
            self.passes = True
        else:
            self.failures += 1
            self.passes = self.passes and not self.has_failed()

    def _succeeds(self) -> bool:
        timeout = self._spec["timeoutSeconds"]
        try:
            if "exec" in self._spec:
                return self._container.exec(self._spec["exec"]["command"], timeout).returncode == 0
            get = self._spec["httpGet"]
            urllib.request.urlopen(f"http://{self._ip}:{get['port']}{get['path']}", timeout=timeout).close()
        except OSError:
            return False
        return True


class Pod(threading.Thread):
    def __init__(self, kubelet: "Kubelet", pod: Object, number: int) -> None:
        super().__init__(name=pod["metadata"]["name"], daemon=True)
        self.namespace = pod["metadata"]["namespace"]
        self.ip = f"{NETWORK}.{number}"
        self.log = kubelet.folder / f"{number}-{self.name}.log"
        self.deleted = threading.Event()
        self.exit_codes: list[int] = []  # of the main container's runs
        self._kubelet = kubelet
        self._ask = kubelet.plane.ask
        self._uid = pod["metadata"]["uid"]
        self._spec = pod["spec"]
        self._path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self._reported = ("", False)
        self._readiness: Probe | None = None
        search = f"{self.namespace}.svc.cluster.local svc.cluster.local cluster.local"
        etc = {
            "hosts": f"127.0.0.1 localhost\n{self.ip} {self.name}\n",
            "resolv.conf": f"nameserver {NODE_IP}\nsearch {search}\noptions ndots:5\n",
        }
        self._sandbox = Sandbox(self.name, f"pod{number}", etc)

    def is_failing(self) -> bool:
        """Whether its readiness probe has failed as often in a row as it may."""
        return self._readiness is not None and self._readiness.has_failed()

    def run(self) -> None:
        network = self._sandbox.network
        run("ip", "netns", "add", network)
        run(*f"ip link add {network} master {BRIDGE} up type veth peer name eth0 netns {network}".split())
        steps = f"link set lo up\nlink set eth0 up\naddr add {self.ip}/24 dev eth0\nroute add default via {NODE_IP}\n"
        run("ip", "-n", network, "-batch", "-", input=steps)
        self._report("Pending")
        self._report("Succeeded" if self._run_containers() else "Failed")
        run("ip", "netns", "delete", network)
        self.deleted.wait()
        with unless_outdated():
            self._ask("DELETE", self._path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self._uid}})

    def _run_containers(self) -> bool:
        for spec in self._spec.get("initContainers", []):
            if self._run_container(spec, "Pending") != 0:
                return False
        while True:
            self.exit_codes.append(self._run_container(self._spec["containers"][0], "Running"))
            self._report("Running")
            if self._spec["restartPolicy"] != "Always" or self.deleted.wait(RESTART_PAUSE):
                return self.exit_codes[-1] == 0

    def _run_container(self, spec: Object, phase: str) -> int:
        root = Path(tempfile.mkdtemp(prefix="root", dir=self._kubelet.folder))
        variables = {variable["name"]: self._value(variable) for variable in spec.get("env", [])}
        volumes = {mount["mountPath"]: self._volume(mount["name"]) for mount in spec.get("volumeMounts", [])}
        self.container = Container(root, self._sandbox, self._kubelet.images[spec["image"]], variables)
        self.container.start(spec["command"] + spec.get("args", []), volumes, self.log)
        self._watch(spec, phase)
        self.container.signal(signal.SIGTERM)
        try:
            return self.container.process.wait(self._spec["terminationGracePeriodSeconds"])
        except subprocess.TimeoutExpired:
            self.container.signal(signal.SIGKILL)
            return self.container.process.wait()

    def _watch(self, spec: Object, phase: str) -> None:
        """Return when the container has ended, or is to end."""
        startup = Probe(spec.get("startupProbe"), self.container, self.ip)
        liveness = Probe(spec.get("livenessProbe"), self.container, self.ip)
        self._readiness = Probe(spec.get("readinessProbe"), self.container, self.ip)
        while not self.deleted.wait(TICK) and self.container.process.poll() is None:
            for probe in [self._readiness, liveness] if startup.passes else [startup]:
                probe.try_if_due()
            if startup.has_failed() or liveness.has_failed():
                return
            self._report(phase, is_ready=phase == "Running" and startup.passes and self._readiness.passes)

    def _secret(self, name: str) -> dict[str, str]:
        secret = self._ask("GET", f"/api/v1/namespaces/{self.namespace}/secrets/{name}")
        return {key: base64.b64decode(value).decode() for key, value in secret["data"].items()}

    def _value(self, variable: Object) -> str:
        source = variable.get("valueFrom", {}).get("secretKeyRef")
        return self._secret(source["name"])[source["key"]] if source else variable.get("value", "")

    def _volume(self, name: str) -> Path:
        [volume] = [volume for volume in self._spec["volumes"] if volume["name"] == name]
        claim = volume.get("persistentVolumeClaim")
        folder = self._kubelet.folder / self.namespace / (claim["claimName"] if claim else f"{self._uid}-{name}")
        folder.mkdir(parents=True, exist_ok=True)
        os.chown(folder, 0, USER)  # as for fsGroup
        folder.chmod(0o2775)
        if "secret" in volume:
            for key, text in self._secret(volume["secret"]["secretName"]).items():
                (folder / key).write_text(text)
                (folder / key).chmod(volume["secret"]["defaultMode"])
        return folder

    def _report(self, phase: str, is_ready: bool = False) -> None:
        if self._reported == (phase, is_ready):
            return
        self._reported = (phase, is_ready)
        ready = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now()}
        status = {"phase": phase, "podIP": self.ip, "podIPs": [{"ip": self.ip}], "conditions": [ready]}
        with unless_outdated():
            if self._ask("GET", self._path)["metadata"]["uid"] == self._uid:
                self._ask("PATCH", f"{self._path}/status", {"status": status})


class Kubelet(threading.Thread):
    def __init__(self, plane: ControlPlane, folder: Path, images: dict[str, Image]) -> None:
        super().__init__(daemon=True)
        self.plane = plane
        self.folder = folder
        self.images = images
        self.pods: dict[str, Pod] = {}  # all that ever ran, by UID
        self._numbers = itertools.count(2)

    def run(self) -> None:
        room = {"cpu": "100", "memory": "1Ti", "pods": "100"}
        status = {"capacity": room, "conditions": [{"type": "Ready", "status": "True"}]}
        metadata = {"name": "node", "labels": {"kubernetes.io/hostname": "node"}}
        self.plane.ask("POST", "/api/v1/nodes", {"metadata": metadata, "status": status})
        self.plane.ask("PATCH", "/api/v1/nodes/node", {"spec": {"taints": None}})
        while True:
            self._provide_volumes()
            self._follow_pods()
            time.sleep(2 * TICK)

    def _provide_volumes(self) -> None:
        for claim in self.plane.ask("GET", "/api/v1/persistentvolumeclaims")["items"]:
            if claim["status"]["phase"] != "Pending":
                continue
            spec = {
                "accessModes": claim["spec"]["accessModes"],
                "capacity": claim["spec"]["resources"]["requests"],
                "claimRef": {key: claim["metadata"][key] for key in ("namespace", "name", "uid")},
                "hostPath": {"path": str(self.folder)},
            }
            volume = {"metadata": {"name": claim["metadata"]["uid"]}, "spec": spec}
            with unless_outdated():
                self.plane.ask("POST", "/api/v1/persistentvolumes", volume)

    def _follow_pods(self) -> None:
        wanted = set()
        for pod in self.plane.ask("GET", "/api/v1/pods?fieldSelector=spec.nodeName=node")["items"]:
            uid = pod["metadata"]["uid"]
            if uid not in self.pods:
                self.pods[uid] = Pod(self, pod, next(self._numbers))
                self.pods[uid].start()
            if "deletionTimestamp" not in pod["metadata"]:
                wanted.add(uid)
        for uid in self.pods.keys() - wanted:
            self.pods[uid].deleted.set()
