"""Sends the memory of torch's tensors as buffers, where torch would put a `torch.save` of it into the pickle.

Readers get a copy, or share the buffer if RAY_ENABLE_ZERO_COPY_TORCH_TENSORS asks for that.
"""

from __future__ import annotations

import ctypes
import functools
import importlib
import operator
import pickle
import sys
import warnings
from typing import Any

from raygo._objects._steps import Call
from raygo._protocol._arena import shares_tensors


def reduce_storage(storage: Any) -> Any:
    """Reduce the storage of a tensor, which torch pickles with the tensor's strides, gradient and attributes.

    The pickle calls only torch, so the workers of an earlier release's job can load it. It gives a typed storage even
    for an untyped one, as `torch.load` does, since torch's functions for unpickling need that.
    """
    torch = sys.modules["torch"]
    untyped = getattr(storage, "_untyped_storage", storage)
    if untyped.device.type not in ("cpu", "cuda") or not untyped.data_ptr():
        return NotImplemented
    buffer = pickle.PickleBuffer(bytes_of(untyped.cpu()))
    copy = Call(operator.methodcaller("from_buffer", buffer, dtype=torch.uint8), torch.UntypedStorage)
    if untyped.device.type != "cpu":
        copy = Call(torch.serialization.default_restore_location, copy, str(untyped.device))
    dtype = getattr(storage, "dtype", torch.uint8)
    return functools.partial(torch.TypedStorage, wrap_storage=copy, dtype=dtype, _internal=True), ()


def bytes_of(storage: Any) -> Any:
    """Return the bytes of a storage in main memory as a buffer. Tensor.numpy() would forbid to resize it ever after."""
    return bytes_at(storage.data_ptr(), storage.nbytes(), storage) if storage.data_ptr() else bytearray()


def bytes_at(address: int, size: int, owner: object) -> Any:
    """Return memory as a buffer that keeps the owner of that memory alive."""
    block: Any = (ctypes.c_ubyte * size).from_address(address)
    block.owner = owner
    return block


def reduce_shared(tensor: Any) -> Any:
    """Reduce a dense tensor in main memory for readers that share it. A Parameter comes here as its data."""
    if tensor.device.type != "cpu" or tensor.layout != sys.modules["torch"].strided:
        return NotImplemented
    if tensor.is_quantized or tensor.is_nested or vars(tensor) or not tensor.numel():
        return NotImplemented
    dense = tensor.detach().resolve_conj().resolve_neg().contiguous()
    memory = bytes_at(dense.data_ptr(), dense.numel() * dense.element_size(), dense)
    return _rebuild, (pickle.PickleBuffer(memory), tensor.dtype, tuple(tensor.shape), tensor.requires_grad)


def _rebuild(buffer: Any, dtype: Any, shape: tuple[int, ...], requires_grad: bool) -> Any:
    if not shares_tensors():  # this process maps values read-only, and torch has no read-only tensors
        buffer = bytearray(buffer)
    with warnings.catch_warnings():
        warnings.filterwarnings("ignore", "The given buffer is not writable")
        flat = importlib.import_module("torch").frombuffer(buffer, dtype=dtype)
    return flat.view(shape).detach().requires_grad_(requires_grad)
