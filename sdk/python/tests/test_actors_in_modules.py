"""Actor classes that a module decorates. They travel by value, since their names stand for the decorated class."""

import sys

from peers import run, write


def test_methods_call_super(tmp_path):
    service = """
        import functools, raygo, threading
        LOCK = threading.Lock()  # A copy of the globals could not have this.
        def logged(method):
            @functools.wraps(method)
            def wrapper(self): return method(self)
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
            def wrapped(self): return super().wrapped() + 2
    """
    script = """
        import raygo, service
        actor = service.Actor.remote()
        for _ in range(2):
            print(raygo.get([actor.plain.remote(), actor.wrapped.remote()]))
            raygo.kill(actor, no_restart=False)
    """
    write(tmp_path, {"service.py": service, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "[2, 3]\n" * 2


def test_all_methods_see_a_global_that_one_assigns(tmp_path):
    service = """
        import functools, raygo, threading
        LOCK, MODEL, PATH, SEEN = threading.Lock(), None, "default", []
        def logged(method):
            @functools.wraps(method)
            def wrapper(self): return method(self)
            return wrapper
        def helper(): return MODEL
        class Base:
            def __init__(self): self.n = 1
        @raygo.remote(checkpoint=True)
        class Actor(Base):
            @logged
            def __init__(self):
                global MODEL
                super().__init__()
                MODEL = f"from {PATH}"
                SEEN.append(self.n)
            def __call__(self): return MODEL
            @property
            def model(self): return MODEL
            @classmethod
            def of_class(cls): return MODEL
            def __private(self): return MODEL
            def views(self):
                with LOCK: return {MODEL, helper(), self(), self.model, self.of_class(), self.__private()}, SEEN
            def replace(self):
                global MODEL
                MODEL = "other"
    """
    script = """
        import raygo, service
        service.PATH = "driver"
        actor = service.Actor.remote()
        print(*raygo.get(actor.views.remote()))
        raygo.get(actor.replace.remote())
        raygo.kill(actor, no_restart=False)
        print(*raygo.get(actor.views.remote()))
    """
    write(tmp_path, {"service.py": service, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "{'from driver'} [1]\n{'other'} [1]\n"


def test_the_constructor_and_the_methods_share_containers_markers_and_class_variables(tmp_path):
    service = """
        import raygo
        MODELS, UNSET = {}, object()
        @raygo.remote(checkpoint=True)
        class Actor:
            calls = 0
            def __init__(self):
                MODELS["a"] = 1
                self.value = UNSET
            def look(self):
                Actor.calls += 1
                return MODELS, self.value is UNSET, isinstance(self, Actor), self.calls
    """
    script = """
        import raygo, service
        actor = service.Actor.remote()
        for _ in range(2):
            print(*raygo.get(actor.look.remote()))
            raygo.kill(actor, no_restart=False)
    """
    write(tmp_path, {"service.py": service, "main.py": script})
    done = run(sys.executable, tmp_path / "main.py")
    assert done.stdout == "{'a': 1} True True 1\n{'a': 1} True True 2\n"
    assert "warning" not in done.stderr


def test_a_global_that_differs_between_processes_stays_apart_with_a_warning(tmp_path):
    service = """
        import os, raygo
        PID = os.getpid()
        @raygo.remote
        class Actor:
            def __init__(self): self.first = PID
            def pids(self): return self.first, PID == os.getpid()
    """
    script = """
        import os, raygo, service
        print(raygo.get(service.Actor.remote().pids.remote()) == (os.getpid(), True))
    """
    write(tmp_path, {"service.py": service, "main.py": script})
    done = run(sys.executable, tmp_path / "main.py")
    assert done.stdout == "True\n"
    assert "service.PID has two values" in done.stderr
