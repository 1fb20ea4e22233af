"""The parts of `ray.experimental` that raygo has."""

from raygo import _lazy
from raygo._calls._notices import refusing
from raygo.experimental.locations import get_local_object_locations, get_object_locations

__all__ = ["get_local_object_locations", "get_object_locations", "set_resource"]

set_resource = refusing("set_resource", "the resources of a peer are fixed when it starts, as in Ray.")

__getattr__ = _lazy.attributes(__name__, ("internal_kv", "state", "tqdm_ray"))
