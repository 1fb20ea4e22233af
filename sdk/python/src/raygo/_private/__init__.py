"""Private names of Ray that libraries import all the same."""
