"""What travels with a program so that its workers can start: files, packages and variables."""
