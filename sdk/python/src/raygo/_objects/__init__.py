"""A process's session, its refs, and the values behind them.

A *session* is the connection of one driver or worker to its peer, for one job. A *hold* is the peer's record that this
process needs an object: all refs to the object here share one. The *store* is the peer's object store. A *detached* job
outlives its driver. If the driver loses touch with it, a new session takes over the refs of the old one.
`raygo._protocol` explains frames and classes.
"""
