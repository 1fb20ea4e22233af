"""Ray keeps these keys on its head node, and raygo has none. Libraries import the names before they need them."""

from raygo._calls._notices import refusing

_WHY = "raygo has no head node to keep keys. Pass the value, or the ref of a put, to the tasks that need it."

_internal_kv_get = refusing("_internal_kv_get", _WHY)
_internal_kv_put = refusing("_internal_kv_put", _WHY)
_internal_kv_del = refusing("_internal_kv_del", _WHY)
_internal_kv_exists = refusing("_internal_kv_exists", _WHY)
_internal_kv_list = refusing("_internal_kv_list", _WHY)


def _internal_kv_initialized() -> bool:
    return False
