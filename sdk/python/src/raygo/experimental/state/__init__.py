"""Where older programs look for `util.state`."""
