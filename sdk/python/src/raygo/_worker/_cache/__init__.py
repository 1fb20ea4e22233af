"""The worker's part in caching a result: which files has a call used, and are they still the same?

_call        confirms a cached result, or describes what a new one depends on
_audit       learns which files Python opens
_retained    tells whether a file's content has stayed in the process, for later calls
_conditions  describes files, and compares them with a description
"""
