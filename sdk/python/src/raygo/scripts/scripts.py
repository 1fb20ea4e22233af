"""raygo's implementation of the `ray` command, for launchers and scripts that were written for Ray."""

# The `ray` of Ray's wheel imports `main` from a module of this name. So under `python -m raygo` it ends up here too,
# as when a launcher activates an environment that has it.

from __future__ import annotations

import argparse
import signal
import sys

import raygo
from raygo._libraries import _importer
from raygo.exceptions import RayError
from raygo.scripts import _api, _job, _look, _start, _stop, _symmetric, _token
from raygo.util.state.exception import RayStateApiException

_INSTEAD = {
    "up": "raygo up",
    "down": "raygo down",
    "exec": "raygo submit",
    "submit": "raygo submit",
    "dashboard": "raygo dashboard",
    "logs": "raygo logs",
    "memory": "raygo memory",
    "stack": "raygo stack",
    "timeline": "raygo timeline",
    "debug": "raygo debug",
}


def main() -> None:
    """Do what the command line says, and exit."""
    _importer.install()
    parser = argparse.ArgumentParser(prog="ray", description=__doc__, allow_abbrev=False)
    parser.add_argument("--version", action="version", version=f"ray, version {raygo.__version__}")
    parser.add_argument("--logging-level", "--logging-format", help=argparse.SUPPRESS)
    commands = parser.add_subparsers(required=True, metavar="COMMAND")
    for module in (_start, _stop, _symmetric, _token, _look, _job, _api):
        module.add_commands(commands.add_parser)
    commands.add_parser("disable-usage-stats").set_defaults(run=lambda _: print("raygo collects no usage statistics."))
    if sys.argv[1:] and sys.argv[1] in _INSTEAD:
        parser.error(f"raygo's ray has no command {sys.argv[1]}: use `{_INSTEAD[sys.argv[1]]}`")
    flags, rest = parser.parse_known_args()
    if "rest" in flags:  # the command passes on what it does not know
        flags.rest = rest
    elif rest:
        parser.error(f"unrecognized arguments: {' '.join(rest)}")
    try:
        sys.exit(flags.run(flags))
    except BrokenPipeError:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        signal.raise_signal(signal.SIGPIPE)
    except (OSError, RuntimeError, TypeError, ValueError, RayError, RayStateApiException) as error:
        sys.exit(f"ray (raygo): {error}")
    except KeyboardInterrupt:
        sys.exit(130)


if __name__ == "__main__":
    main()
