"""Begins and ends a job, and its private peer.

A *private peer* is a raygo-peer process that the program starts for itself, and that ends with it. A *bridge* is a
private peer that only connects the program to a cluster elsewhere.
"""
