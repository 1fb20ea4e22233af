"""What a process and its peer exchange: frames, failures, the socket and shared memory.

A *frame* is one message on the socket. Capitalized names such as Submit and Result are types of frame, which the Go
package internal/ipc defines. A *class*, in this protocol, is not a Python class but a function together with the
options of its calls: a process defines it once, and calls name it by number. The *arena* is the file of shared memory
that has a job's large values, and an *extent* is the range of one value in it. A *view* is a read-only mapping of an
extent. The *reader* is the thread that reads the socket.
"""
