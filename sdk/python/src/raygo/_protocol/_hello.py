"""The keys of a process's first message to its peer. Hello of internal/ipc describes each."""

ROLE, PID, PROGRAM, OS, ARCH, JOB_NAME = 1, 2, 3, 4, 5, 6
LOG_TO_DRIVER, DETACHED, ATTACH = 8, 9, 10
ARGS, DIR, ENV = 12, 13, 14
EXPIRE, PYTHON, SPOOL = 16, 17, 18
WAITS, DUMPS = 23, 24
SCRIPT = 30
MAPS_REFS = 45
OVERFLOW, PARTS = 60, 61
PRIVATE, INVENTORY = 70, 71
TELLS_LOADING = 75
