"""Sends calls and asks for their results. Drivers and tasks do this alike."""
