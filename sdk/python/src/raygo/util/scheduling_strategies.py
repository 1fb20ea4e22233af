"""Values for the option `scheduling_strategy`, besides "DEFAULT" and "SPREAD".

>>> here = NodeAffinitySchedulingStrategy(raygo.get_runtime_context().get_node_id(), soft=False)
>>> raygo.get(raygo.remote(abs).options(scheduling_strategy=here).remote(-1))
1
"""

from raygo._calls._strategies import (
    DoesNotExist,
    Exists,
    In,
    NodeAffinitySchedulingStrategy,
    NodeLabelSchedulingStrategy,
    NotIn,
    PlacementGroupSchedulingStrategy,
    SchedulingStrategyT,
)

__all__ = [
    "DoesNotExist",
    "Exists",
    "In",
    "NodeAffinitySchedulingStrategy",
    "NodeLabelSchedulingStrategy",
    "NotIn",
    "PlacementGroupSchedulingStrategy",
    "SchedulingStrategyT",
]
