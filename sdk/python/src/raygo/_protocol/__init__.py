"""What a process and its peer exchange: frames, failures, the socket and shared memory."""
