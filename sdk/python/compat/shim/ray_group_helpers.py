"""What Ray's tests of placement groups import from its private modules."""

import time

import raygo


def is_placement_group_removed(group):
    return raygo.util.placement_group_table(group).get("state") == "REMOVED"


def _left_behind():
    total, free = raygo.cluster_resources(), raygo.available_resources()
    held = [name for name in total if "_group_" in name or ("memory" not in name and free.get(name) != total[name])]
    return held + [id for id, entry in raygo.util.placement_group_table().items() if entry["state"] != "REMOVED"]


def placement_group_assert_no_leak(groups):
    for group in groups:
        raygo.util.remove_placement_group(group)
    deadline = time.monotonic() + 10
    while left := _left_behind():
        assert time.monotonic() < deadline, left
        time.sleep(0.1)
