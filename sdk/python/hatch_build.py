"""Builds raygo-peer and raygo into the wheel. Installers put them beside python."""

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

COMMANDS = ("raygo-peer", "raygo")
PACKAGES = [f"./cmd/{command}" for command in COMMANDS]
SOURCES = "go"  # the folder of the Go module in an sdist
# A template for `go list`: the files of a package of this module, one on each line.
FILES = (
    "{{if and .Module .Module.Main}}"
    + "".join(
        "{{range ." + kind + '}}{{$.Dir}}/{{.}}{{"\\n"}}{{end}}'
        for kind in ("GoFiles", "IgnoredGoFiles", "SFiles", "IgnoredOtherFiles", "EmbedFiles")
    )
    + "{{end}}"
)
# Another one: a package's module, that module's folder and its own, unless it is of this module or of Go.
MODULES = "{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}}\t{{.Dir}}\t{{$.Dir}}{{end}}{{end}}"
LICENCE_NAME = re.compile(r"(?i)(un)?licen[cs]e|copying|copyright|notice|patents")
PREFACE = """The programs raygo and raygo-peer link the Go modules below, unchanged. Each is under its own licence.
`go mod download NAME@VERSION` gets the source of each. Go's runtime and standard library are linked too, and have
the same licence and patent grant as golang.org/x/sys."""
# What a wheel's tag calls each GOARCH, by GOOS.
MACHINES = {"linux": {"amd64": "x86_64", "arm64": "aarch64"}, "darwin": {"amd64": "x86_64", "arm64": "arm64"}}
OLDEST_MACOS = "13_0"  # that the Go of go.mod supports


def platform_tag(system: str, arch: str) -> str:
    """Without cgo the commands need no C library, so one wheel fits every Linux."""
    if system not in MACHINES:
        raise RuntimeError(f"raygo builds for Linux and macOS, and this is {system}; on Windows, use WSL")
    machine = MACHINES[system].get(arch, arch)
    if system == "darwin":
        return f"macosx_{OLDEST_MACOS}_{machine}"
    return f"manylinux_2_17_{machine}.musllinux_1_1_{machine}"


def commit_flag(checkout: Path) -> str:
    """Return the linker's flag that tells `raygo version` its commit, or nothing outside a git checkout."""
    if shutil.which("git") is None or not (checkout / ".git").exists():
        return ""
    asked = subprocess.run(["git", "rev-parse", "HEAD"], cwd=checkout, capture_output=True, text=True, check=False)
    return "" if asked.returncode else f" -X github.com/raygo/raygo/node.commit={asked.stdout.strip()}"


def third_party_licences(go) -> str:
    """Return the licences and notices of Go and of every module that the commands link."""
    modules = {}  # the folders in which each may have such files: its top, and those down to its linked packages
    for line in go("list", "-buildvcs=false", "-deps", "-f", MODULES, *PACKAGES).splitlines():
        name, top, package = line.split("\t")
        folders = [Path(package), *Path(package).parents]
        modules.setdefault(name, set()).update(folder for folder in folders if folder.is_relative_to(top))
    parts = [PREFACE]
    for name, folders in sorted(modules.items()):
        files = sorted(file for folder in folders for file in folder.iterdir() if is_licence(file))
        if not files:
            raise RuntimeError(f"the module {name} has no licence file, so it cannot be shipped")
        for file in files:
            parts.append(f"===== {name}: {file.relative_to(min(folders))}\n\n{file.read_text('utf-8', 'replace')}")
    return "\n\n".join(parts)


def is_licence(file: Path) -> bool:
    return bool(LICENCE_NAME.match(file.name)) and file.suffix != ".go" and file.is_file()


class GoCommands(BuildHookInterface):
    """GOOS and GOARCH in the environment make the wheel for that platform."""

    def initialize(self, version, build_data):
        checkout = Path(self.root, SOURCES)
        if not checkout.is_dir():
            checkout = Path(self.root).parents[1]
        if shutil.which("go") is None:
            raise RuntimeError("building raygo needs Go, and there is no go on PATH: see https://go.dev/dl")

        def go(*args, **variables):
            env = {**os.environ, "CGO_ENABLED": "0", "GOWORK": "off", **variables}
            return subprocess.check_output(["go", *args], cwd=checkout, env=env, text=True)

        if self.target_name == "sdist":
            self.add_sources(go, checkout.resolve(), build_data)
        else:
            self.add_commands(go, checkout, build_data)

    def add_sources(self, go, checkout, build_data):
        """A wheel is built from the sdist, so that needs every file of the commands, for every machine."""
        files = {checkout / name for name in ("go.mod", "go.sum", "LICENSE")}
        for system in MACHINES:
            listed = go("list", "-buildvcs=false", "-deps", "-f", FILES, *PACKAGES, GOOS=system, GOARCH="amd64")
            files |= {Path(line).resolve() for line in listed.splitlines() if line and not line.endswith("_test.go")}
        for file in files:
            build_data["force_include"][str(file)] = f"{SOURCES}/{file.relative_to(checkout)}"

    def add_commands(self, go, checkout, build_data):
        build_data["tag"] = "py3-none-" + platform_tag(*go("env", "GOOS", "GOARCH").split())
        self.built = tempfile.TemporaryDirectory(prefix="raygo-wheel-")
        go("build", "-buildvcs=false", "-ldflags=-s -w" + commit_flag(checkout), "-o", self.built.name, *PACKAGES)
        build_data["shared_scripts"] = {os.path.join(self.built.name, c): c for c in COMMANDS}
        licences = Path(self.built.name, "THIRD_PARTY_LICENSES")
        licences.write_text(third_party_licences(go), "utf-8")
        build_data["force_include"][str(licences)] = f"raygo-{self.metadata.version}.dist-info/licenses/{licences.name}"
        build_data["pure_python"] = False

    def finalize(self, version, build_data, artifact_path):
        if self.target_name != "sdist":
            self.built.cleanup()
