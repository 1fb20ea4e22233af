"""raygo has no placement groups. These names let a library be imported for its tasks."""

from __future__ import annotations

from typing import Any

from raygo._calls._notices import NO_GROUPS, refusing

placement_group = refusing("placement_group", NO_GROUPS)
get_placement_group = refusing("get_placement_group", NO_GROUPS)
remove_placement_group = refusing("remove_placement_group", NO_GROUPS)


class PlacementGroup:
    """For annotations only: nothing returns one."""


def get_current_placement_group() -> None:
    """Return None, as for any task of Ray outside a group."""


def placement_group_table(placement_group: None = None) -> dict[str, Any]:
    """Return an empty table."""
    return {}
