"""The `shared_modules` of a runtime_env, which a fork server imports for all of its workers.

A forked worker is to behave as if it had imported them itself. `_modules` imports them and notices edits, `_server`
makes the fork server safe to fork or refuses, `_cleanups` judges exit handlers and temporary files, and `_seeds` renews
random generators. The peer's part is in internal/process/launch/shared.go.
"""
