"""The server of Ray's HTTP APIs for jobs and Serve. docs/learn/http.md says how it is used.

It has no state of its own: jobs are those of `job_submission._jobs`, uploads are archives of the peers, and Serve has
its controller. `_server` runs it, `_door` decides who gets in, and `_routes` answers.
"""
