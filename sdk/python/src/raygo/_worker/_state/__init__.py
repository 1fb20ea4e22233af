"""What a checkpoint has, so that a restored actor is the one that answered.

A checkpoint has the instance, the variables of the user's code that the actor has changed, and the settings of its
process. It is whole, or there is none: state that cannot be saved fails the call. A class with `__setstate__` has
promised to rebuild such state.

    _snapshot    makes and restores the whole, and decides when the costly checks run
    _code        finds the user's classes, functions and variables, and labels them alike in every incarnation
    _variables   chooses the variables to save; `_fingerprint` tells which have changed
    _settings    random generators, the environment, the working folder, `_logging` and so on; paths go by `_folders`
    _pickler     the rules for values that pickle would change; `_memory` has those for arrays that share memory
    _unsaved     refuses the values that pickle would change, and `_activities` finds threads and the like
    _upgrade     loads a checkpoint of other code. Its `_manifest` has an `_outline` of each class, and `_copies` lists
                 the data of a class that a caller has passed.
    _rebuild     the functions that a checkpoint's pickle calls

A job keeps its release of raygo, so this package reads only the checkpoints that it has written.
"""
