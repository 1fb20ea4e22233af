"""Settings of a job as one object."""

from raygo._driver._job_config import JobConfig

__all__ = ["JobConfig"]
