"""The worker's part in caching a result: which files has a call used, and are they still the same?

_call        confirms a cached result, or describes what a new one depends on
_audit       learns which files Python opens
_kept        knows the files whose content earlier calls may have kept
_memory      tells whether a call has changed something that outlasts it
_setup       notes what a worker loads before its first call
_overrides   finds the settings that the driver has changed in a module
_queries     finds the globals that a query of pandas names
_listing     tells which texts may name a file or a folder
_folders     describes a folder among the arguments
_recent      lets quick calls share one look at many files
_conditions  describes files, and compares them with a description
"""
