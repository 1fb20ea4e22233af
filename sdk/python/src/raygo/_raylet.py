"""Names of Ray's compiled module that libraries import, though it is private."""

from raygo._calls._strategies import NODE_ID as RAY_NODE_ID_KEY
from raygo._objects._generators import ObjectRefGenerator
from raygo._objects._refs import DynamicObjectRefGenerator, ObjectRef
from raygo._protocol._ids import ActorID, JobID, NodeID, PlacementGroupID, TaskID, WorkerID

ObjectID = ObjectRef
StreamingObjectRefGenerator = ObjectRefGenerator

__all__ = [
    "RAY_NODE_ID_KEY",
    "ActorID",
    "DynamicObjectRefGenerator",
    "JobID",
    "NodeID",
    "ObjectID",
    "ObjectRef",
    "ObjectRefGenerator",
    "PlacementGroupID",
    "StreamingObjectRefGenerator",
    "TaskID",
    "WorkerID",
]
