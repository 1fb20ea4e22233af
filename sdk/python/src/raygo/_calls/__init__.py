"""Sends calls and asks for their results. Drivers and tasks do this alike.

A *class* of calls is a function together with its options. A process defines it at its peer once, and calls name it by
number. A session's *epoch* is a token that is replaced when all functions have to be pickled anew, as before each cell
of a notebook, so cached classes remember theirs. *Additions* are the modules that a driver has gained since `init`,
which travel with its functions.
"""
