"""What a checkpoint has, so that a restored actor is the one that answered.

Pickle copies an instance's values, and loses how they are tied to each other, to the code and to the process. This
package keeps those ties. Where it cannot, it warns once, at the first checkpoint that lacks something.

    _snapshot    makes and restores the whole, and decides when the costly checks run
    _code        finds the actor's own classes, functions and variables, and labels them alike in every incarnation
    _variables   chooses the class attributes and globals to save; `_fingerprint` tells which have changed
    _settings    what the actor has set in its process: random generators, environment, folder, `_logging`
    _pickler     the rules for values that pickle would change; `_memory` has those for arrays that share memory
    _losses      the warnings
    _rebuild     the functions that stored checkpoints name
"""
