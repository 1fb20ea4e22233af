"""A pytest plugin that adds the names which the libraries' conftest.py import, and which may be missing."""

import os

import ray.cluster_utils
from packaging.version import Version

vars(ray.cluster_utils).setdefault("AutoscalingCluster", None)  # it starts Ray's autoscaler; no listed test uses it

if os.environ["COMPAT_LIBRARY"] == "data":
    from ray.data._internal.arrow_ops import transform_pyarrow
    from ray.data._internal.tensor_extensions import arrow

    # The tests are older than the wheel, which has dropped these.
    vars(transform_pyarrow).setdefault("MIN_PYARROW_VERSION_TYPE_PROMOTION", Version("14.0.0"))
    vars(arrow).setdefault("MIN_PYARROW_VERSION_FIXED_SHAPE_TENSOR_SCALAR", Version("16.0.0"))
