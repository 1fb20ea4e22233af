"""All that differs between operating systems. internal/platform is the same for Go.

There are two sides: `_linux`, and `_posix` for macOS. The POSIX side also serves a Linux without /proc, and is tested
there. POSIX has no list of processes, so that comes from `_procfs` or from `_darwin`.
"""

import os
import sys
from typing import TYPE_CHECKING

from raygo._platform._process import Moment as Moment
from raygo._platform._process import Process as Process

IS_LINUX = sys.platform == "linux" and os.path.islink("/proc/self")
KERNEL_FOLDERS = ("/proc/", "/sys/", "/dev/")  # their files describe the machine

if TYPE_CHECKING or IS_LINUX:
    from raygo._platform import _linux as _side
else:
    from raygo._platform import _posix as _side

if sys.platform == "darwin":
    from raygo._platform import _darwin as _kernel
else:
    from raygo._platform import _procfs as _kernel

Poller = _side.Poller
command_line_memory = _side.command_line_memory
dump_stacks_on_input = _side.dump_stacks_on_input
let_children_trace = _side.let_children_trace
lock_ranges = _side.lock_ranges
make_private = _side.make_private
map_for_writing = _side.map_for_writing
may_have_children = _side.may_have_children
nameless_file = _side.nameless_file
private_memory = _side.private_memory
release_freed_memory = _side.release_freed_memory
send_with_file = _side.send_with_file
set_oom_score = _side.set_oom_score
uts_namespace = _side.uts_namespace
widen = _side.widen

C_STDOUT = _kernel.C_STDOUT
birth_of = _kernel.birth_of
command_line = _kernel.command_line
now = _kernel.now
processes = _kernel.processes
started = _kernel.started


def go_arch() -> str:
    """Return this machine's architecture as Go names it."""
    machine = os.uname().machine
    return {"x86_64": "amd64", "aarch64": "arm64"}.get(machine, machine)
