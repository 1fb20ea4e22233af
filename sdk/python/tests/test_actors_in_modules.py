"""Actor classes that a module decorates. They travel by value, since their names stand for the decorated class."""

import re
import sys

from peers import run, write


def test_methods_call_super(tmp_path):
    service = """
        import cloudpickle, functools, raygo, threading
        LOCK = threading.Lock()  # A copy of the globals could not have this.
        def logged(method):
            @functools.wraps(method)
            def wrapper(self):
                wrapper.was_called = True
                return method(self)
            return wrapper
        class Base:
            def __init__(self): self.n = 1
            def plain(self): return self.n
            def wrapped(self): return self.n
        @raygo.remote(checkpoint=True)
        class Actor(Base):
            def __init__(self): super().__init__()
            def plain(self):
                with LOCK: return super().plain() + 1
            @logged
            @logged
            def wrapped(self): return super().wrapped() + 1 + self.wrapped.was_called
            def after_a_pickle(self): return Actor.plain(cloudpickle.loads(cloudpickle.dumps(self)))
    """
    script = """
        import raygo, service
        actor = service.Actor.remote()
        for _ in range(2):
            print(raygo.get([actor.plain.remote(), actor.wrapped.remote(), actor.after_a_pickle.remote()]))
            raygo.kill(actor, no_restart=False)
    """
    write(tmp_path, {"service.py": service, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "[2, 3, 2]\n" * 2


SPLIT = """
    import raygo
    MODEL, SEEN, COUNT, UNREAD, LIMIT = None, [], 0, None, 5
    class Base:
        def look(self): return MODEL, SEEN, self.count, LIMIT
    @raygo.remote
    class Actor(Base):
        def __init__(self):
            global MODEL, UNREAD
            MODEL = UNREAD = "model"
            SEEN.append(LIMIT)
        @property
        def count(self): return COUNT
        def add(self):
            global COUNT
            COUNT += 1
"""


def test_each_global_whose_change_a_method_misses_is_named(tmp_path):
    script = "import raygo, service\nraygo.get(service.Actor.remote().add.remote())"
    write(tmp_path, {"service.py": SPLIT, "main.py": script})
    warnings = re.findall(r"(\S+) does not see .* the global (\w+)", run(sys.executable, tmp_path / "main.py").stderr)
    assert warnings == [("Base.look", "MODEL"), ("Base.look", "SEEN"), ("Actor.count", "COUNT")]


def test_the_warning_s_advice_gives_all_methods_the_same_globals(tmp_path):
    script = """
        import raygo, service
        actor = raygo.remote(service.Actor).remote()
        actor.add.remote()
        print(*raygo.get(actor.look.remote()))
    """
    write(tmp_path, {"service.py": SPLIT.replace("    @raygo.remote\n", ""), "main.py": script})
    done = run(sys.executable, tmp_path / "main.py")
    assert done.stdout == "model [5] 1 5\n"
    assert "warning" not in done.stderr


def test_each_kind_of_method_keeps_its_own_values_and_objects(tmp_path):
    service = """
        import os, raygo
        PID, UNSET, STATS = os.getpid(), object(), {}
        @raygo.remote
        class Actor:
            stats = STATS
            def __init__(self, limit=UNSET):
                self.first = PID, limit is UNSET, self.stats is STATS
            def look(self): return self.first, PID == os.getpid(), UNSET is not None
    """
    script = """
        import os, raygo, service
        print(raygo.get(service.Actor.remote().look.remote()) == ((os.getpid(), True, True), True, True))
    """
    write(tmp_path, {"service.py": service, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "True\n"


def test_the_constructor_s_connection_does_not_travel_with_a_task_of_the_module(tmp_path):
    service = """
        import raygo, sqlite3
        DB, ALL = None, []
        @raygo.remote
        def task(): return DB, ALL
        @raygo.remote
        class Actor:
            def __init__(self):
                global DB
                DB = sqlite3.connect(":memory:")
                ALL.append(DB)
            def fan_out(self): return raygo.get(task.remote())
    """
    script = "import raygo, service\nprint(raygo.get(service.Actor.remote().fan_out.remote()))"
    write(tmp_path, {"service.py": service, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "(None, [])\n"


def test_a_class_may_have_a_partial_method(tmp_path):
    service = """
        import functools, raygo
        @raygo.remote
        class Actor:
            def power(self, base, exponent): return base**exponent
            square = functools.partialmethod(power, exponent=2)
            def nine(self): return self.square(3)
    """
    script = "import raygo, service\nprint(raygo.get(service.Actor.remote().nine.remote()))"
    write(tmp_path, {"service.py": service, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "9\n"


def test_the_constructor_s_exception_is_reported_even_if_it_is_frozen(tmp_path):
    service = """
        import dataclasses, raygo
        @dataclasses.dataclass(frozen=True)
        class ConfigError(Exception):
            key: str
        @raygo.remote
        class Actor:
            def __init__(self): raise ConfigError("path")
            def ping(self): pass
    """
    script = """
        import raygo, service
        try:
            raygo.get(service.Actor.remote().ping.remote())
        except raygo.exceptions.ActorDiedError as error:
            print("ConfigError" in str(error), "FrozenInstanceError" in str(error))
    """
    write(tmp_path, {"service.py": service, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "True False\n"
