"""Values for the option `accelerator_type`. Programs import them from here, and Ray's libraries from the submodule."""

from raygo.util.accelerators.accelerators import *  # noqa: F403
