"""A stand-in for a container runtime. It has no images, control groups or seccomp.

A container is process 1 of its own namespaces. Its root has this machine's /usr and this Python, read-only. The
kernel allows no user namespace below a chroot, so a peer finds what it would under the usual seccomp profile.
"""

import contextlib
import os
import re
import shlex
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
USER = 10001


@dataclass
class Image:
    """What a stage of the Containerfile adds to this Python's environment."""

    variables: dict[str, str]

    @classmethod
    def of_stage(cls, name: str) -> "Image":
        stage = (ROOT / "deploy/Containerfile").read_text().split(f" AS {name}\n")[1].split("\nFROM ")[0]
        settings = " ".join(re.findall(r"^ENV (.*)", stage, re.MULTILINE)).split()
        return cls({"PATH": f"{sys.prefix}/bin:/usr/bin:/bin"} | dict(setting.split("=", 1) for setting in settings))


@dataclass
class Sandbox:
    """What the containers of a pod share."""

    hostname: str
    network: str  # the name of a network namespace
    etc: dict[str, str]


class Container:
    def __init__(self, root: Path, sandbox: Sandbox, image: Image, variables: dict[str, str]) -> None:
        self._root = root
        self._sandbox = sandbox
        self._image = image
        self._variables = image.variables | variables

    def start(self, command: list[str], volumes: dict[str, Path], log: Path) -> None:
        self._fill_root()
        steps = [["hostname", self._sandbox.hostname], *self._mounts(volumes)]
        steps.append(["exec", "chroot", str(self._root), *self._as_user(command)])
        spaces = ["nsenter", f"--net=/run/netns/{self._sandbox.network}"]
        spaces += "unshare --mount --uts --ipc --pid --fork".split()
        with log.open("a") as output:
            self.process = subprocess.Popen(
                [*spaces, "sh", "-ec", "\n".join(map(shlex.join, steps))],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def _fill_root(self) -> None:
        home = self._image.variables["HOME"]
        for name in ("etc", "proc", "tmp", home[1:]):
            (self._root / name).mkdir(parents=True)
        self._root.chmod(0o755)
        (self._root / "tmp").chmod(0o1777)
        os.chown(self._root / home[1:], USER, USER)
        for name in ("bin", "sbin", "lib", "lib64"):
            (self._root / name).symlink_to(f"usr/{name}")
        for name, text in (self._sandbox.etc | {"passwd": f"raygo:x:{USER}:{USER}::{home}:/bin/sh\n"}).items():
            (self._root / "etc" / name).write_text(text)

    def _mounts(self, volumes: dict[str, Path]) -> list[list[str]]:
        def bind(source: object, target: object, options: str) -> list[str]:
            return ["mount", "-o", f"X-mount.mkdir,{options}", str(source), f"{self._root}{target}"]

        shown = dict.fromkeys(["/usr", "/sys", sys.base_prefix, sys.prefix])
        return [
            bind(self._root, "", "bind"),
            *(bind(folder, folder, "bind,ro") for folder in shown),
            bind("/dev", "/dev", "rbind"),
            ["mount", "-t", "tmpfs", "-o", "size=64m", "shm", f"{self._root}/dev/shm"],
            ["mount", "-t", "proc", "proc", f"{self._root}/proc"],
            *(bind(folder, path, "bind") for path, folder in volumes.items()),
        ]

    def _as_user(self, command: list[str]) -> list[str]:
        user = f"setpriv --reuid {USER} --regid {USER} --clear-groups --no-new-privs --bounding-set -all".split()
        settings = [f"{name}={value}" for name, value in self._variables.items()]
        return [*user, "env", "-i", "-C", self._variables["HOME"], *settings, *command]

    def _first_process(self) -> int:
        children = subprocess.run(["pgrep", "-P", str(self.process.pid)], capture_output=True).stdout
        if not children:
            raise ProcessLookupError("the container does not run")
        return int(children)

    def exec(self, command: list[str], timeout: float) -> subprocess.CompletedProcess[str]:
        enter = f"nsenter --target {self._first_process()} --mount --uts --ipc --net --pid chroot".split()
        limited = self._as_user(["timeout", "-k", "1", str(timeout), *command])
        return subprocess.run([*enter, self._root, *limited], stdin=subprocess.DEVNULL, capture_output=True, text=True)

    def signal(self, number: int) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.kill(self._first_process(), number)
