"""Sends torch's tensors as buffers, which readers share, if RAY_ENABLE_ZERO_COPY_TORCH_TENSORS asks for that."""

from __future__ import annotations

import ctypes
import importlib
import pickle
import sys
import warnings
from typing import Any

from raygo._protocol._arena import shares_tensors


def reduce(tensor: Any) -> Any:
    """Reduce a dense tensor in main memory. Leave any other to torch. A Parameter comes here as its data."""
    if tensor.device.type != "cpu" or tensor.layout != sys.modules["torch"].strided:
        return NotImplemented
    if tensor.is_quantized or tensor.is_nested or vars(tensor) or not tensor.numel():
        return NotImplemented
    dense = tensor.detach().resolve_conj().resolve_neg().contiguous()
    # Tensor.numpy() would forbid the sender to resize its tensor ever after.
    memory: Any = (ctypes.c_ubyte * (dense.numel() * dense.element_size())).from_address(dense.data_ptr())
    memory.owner = dense
    return _rebuild, (pickle.PickleBuffer(memory), tensor.dtype, tuple(tensor.shape), tensor.requires_grad)


def _rebuild(buffer: Any, dtype: Any, shape: tuple[int, ...], requires_grad: bool) -> Any:
    if not shares_tensors():  # this process maps values read-only, and torch has no read-only tensors
        buffer = bytearray(buffer)
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "The given buffer is not writable")
        flat = importlib.import_module("torch").frombuffer(buffer, dtype=dtype)
    return flat.view(shape).detach().requires_grad_(requires_grad)
