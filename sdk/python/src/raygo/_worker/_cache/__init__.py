"""The worker's part in caching a result: are the call's inputs still the same?

_call     confirms a cached result, or describes what a new one depends on
_looks    describes a file, a folder or a glob
_reads    notes the user's files that Python opens
_modules  describes the user's modules that a call's key does not cover
"""
