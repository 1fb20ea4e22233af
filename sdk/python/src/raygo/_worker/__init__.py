"""A process that runs tasks."""
