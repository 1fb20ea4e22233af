"""Private names of Ray that libraries import all the same."""

from raygo import _lazy

__getattr__ = _lazy.attributes(__name__, ("internal_api", "ray_constants", "services", "state", "worker"))
