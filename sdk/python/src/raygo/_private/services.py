"""Offers `get_node_ip_address` under the private path of Ray from which Modin imports it."""

from raygo.util import get_node_ip_address

__all__ = ["get_node_ip_address"]
