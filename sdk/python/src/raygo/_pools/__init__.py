"""The interfaces of concurrent.futures and multiprocessing, built on remote functions."""
