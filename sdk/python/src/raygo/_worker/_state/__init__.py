"""What a checkpoint has, so that a restored actor is the one that answered.

Pickle copies an instance's values, and loses how they are tied to each other, to the code and to the process. This
package keeps those ties. Where it cannot, it warns once, at the first checkpoint that lacks something.

    _snapshot    makes and restores the whole, and decides when the costly checks run
    _code        finds the actor's own classes, functions and variables, and labels them alike in every incarnation
    _variables   chooses the class attributes and globals to save; `_fingerprint` tells which have changed
    _settings    what the actor has set in its process: random generators, environment, folder, `_logging`
    _pickler     the rules for values that pickle would change; `_memory` has those for arrays that share memory
    _upgrade     loads a checkpoint of other code, by the `_names` in its `_manifest`; `_copies` has the rule for
                 the classes that callers have passed
    _losses      the warnings
    _rebuild     the functions that stored checkpoints name

- Of variables of the actor's code, it keeps changed class attributes, globals, closures and default arguments;
  markers such as `UNSET = object()`. It warns of one that cannot be pickled, began as `False`, or is over 100 KiB
  and no container in the actor's class.
- Of numpy and torch, it keeps views and shared storage, gradients, an optimizer's hooks and attributes. It warns of
  writable memory maps, a graph that awaits `backward()`, hooks of tensors, a process group.
- Of plain Python, it keeps attributes of subclasses of containers, `hash()` of strings. It warns of open files,
  views of dicts and buffers, `id()` as a key.
- Of the process, it keeps the global generators of `random`, numpy and torch; what the actor's own code sets in
  the environment, working folder, `sys.path`, `logging`, `decimal` and torch's defaults. It warns of threads,
  asyncio tasks, children of `multiprocessing`, signal and `atexit` handlers.

Each checkpoint checks the small variables, and the lengths of the others. Their first 32 MiB are checked after each
method's first call, and then in 1% of the time. A module that a method imports is watched from that call's end.
"""
