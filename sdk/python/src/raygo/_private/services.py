"""Modin imports this."""

from raygo.util import get_node_ip_address

__all__ = ["get_node_ip_address"]
