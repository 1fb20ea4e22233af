"""Actor classes that a module decorates. They travel by value, since their names stand for the decorated class."""

import sys

from peers import run, write


def test_methods_call_super(tmp_path):
    service = """
        import cloudpickle, functools, raygo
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
            def plain(self): return super().plain() + 1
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


SERVICE = """
    import functools, raygo
    MODEL, SEEN, COUNT, LIMIT, UNSET = None, [], 0, 5, object()
    @raygo.remote(checkpoint=True)
    class Actor:
        def __init__(self):
            global MODEL
            MODEL = "model"
            SEEN.append(LIMIT)
        @property
        def count(self): return COUNT
        @staticmethod
        def model(): return MODEL
        @functools.cache
        def seen(self): return SEEN
        def add(self):
            global COUNT
            COUNT += 1
        def look(self, given=UNSET):
            return MODEL, self.model(), Actor.model(), self.seen(), self.count, given is UNSET, type(self) is Actor.me()
        @classmethod
        def me(cls): return cls
"""


def test_all_methods_share_one_copy_of_the_caller_s_globals_also_after_a_restore(tmp_path):
    script = """
        import raygo, service
        service.LIMIT = 6
        actor = service.Actor.remote()
        for _ in range(2):
            raygo.get(actor.add.remote())
            print(*raygo.get(actor.look.remote()))
            raygo.kill(actor, no_restart=False)
    """
    write(tmp_path, {"service.py": SERVICE, "main.py": script})
    done = run(sys.executable, tmp_path / "main.py")
    assert done.stdout == "model model model [6] 1 True True\nmodel model model [6] 2 True True\n"


def test_an_upgrade_keeps_the_globals_that_it_is_told_to(tmp_path):
    script = """
        import raygo, service
        actor = service.Actor.remote()
        raygo.get(actor.add.remote())
        actor = raygo.upgrade(actor, service.Actor, keep=["MODEL", "SEEN", "COUNT"])
        print(*raygo.get(actor.look.remote()))
    """
    write(tmp_path, {"service.py": SERVICE, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "model model model [5] 1 True True\n"


def test_a_global_that_cannot_be_copied_is_refused_with_advice_that_works(tmp_path):
    service = """
        import raygo, threading
        LOCK = threading.Lock()
        @raygo.remote
        class Decorated:
            def look(self): return LOCK.locked()
        class Plain:
            def look(self): return LOCK.locked()
    """
    script = """
        import raygo, service
        try:
            service.Decorated.remote()
        except TypeError as error:
            print("ray.remote(Decorated).remote()" in str(error))
        print(raygo.get(raygo.remote(service.Plain).remote().look.remote()))
    """
    write(tmp_path, {"service.py": service, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "True\nFalse\n"


def test_plain_pickle_finds_a_static_method_by_its_name(tmp_path):
    script = "import pickle, service\nprint(pickle.loads(pickle.dumps(service.Actor.model)) is service.Actor.model)"
    write(tmp_path, {"service.py": SERVICE, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "True\n"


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
