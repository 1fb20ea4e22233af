"""Builds raygo-peer and raygo into the wheel. Installers put them beside python."""

import os
import shutil
import subprocess
import tempfile
from pathlib import Path

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

COMMANDS = ("raygo-peer", "raygo")
MACHINES = {"amd64": "x86_64", "arm64": "aarch64"}


class GoCommands(BuildHookInterface):
    """GOARCH=arm64 in the environment makes the wheel for that machine."""

    def initialize(self, version, build_data):
        checkout = Path(self.root).parents[1]
        if shutil.which("go") is None:
            raise RuntimeError("building raygo needs Go, and there is no go on PATH: see https://go.dev/dl")

        def go(*args):
            env = {**os.environ, "CGO_ENABLED": "0"}
            return subprocess.check_output(["go", *args], cwd=checkout, env=env, text=True)

        system, arch = go("env", "GOOS", "GOARCH").split()
        if system != "linux":
            raise RuntimeError(f"raygo's peer runs on Linux, and this is {system}")
        self.built = tempfile.TemporaryDirectory(prefix="raygo-wheel-")
        go("build", "-buildvcs=false", "-ldflags=-s -w", "-o", self.built.name, *(f"./cmd/{c}" for c in COMMANDS))
        build_data["shared_scripts"] = {os.path.join(self.built.name, c): c for c in COMMANDS}
        build_data["extra_metadata"] = {str(checkout / "LICENSE"): "LICENSE"}
        # Without cgo the commands need no C library, so one wheel fits every Linux and every Python.
        machine = MACHINES.get(arch, arch)
        build_data["tag"] = f"py3-none-manylinux_2_17_{machine}.musllinux_1_1_{machine}"
        build_data["pure_python"] = False

    def finalize(self, version, build_data, artifact_path):
        self.built.cleanup()
