"""Begins and ends a job, and its private peer."""
