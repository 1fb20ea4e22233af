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


def test_the_constructor_and_the_methods_share_containers_and_markers(tmp_path):
    service = """
        import raygo
        MODELS, UNSET = {}, object()
        @raygo.remote(checkpoint=True)
        class Actor:
            def __init__(self):
                MODELS["a"] = 1
                self.value = UNSET
            def look(self):
                MODELS["a"] += 1
                return MODELS, self.value is UNSET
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
    assert done.stdout == "{'a': 2} True\n{'a': 3} True\n"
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
    assert "service.PID differs" in done.stderr


def test_the_constructor_s_tasks_keep_the_driver_s_settings_and_a_large_table_stays_its_module_s(tmp_path):
    service = """
        import raygo
        from store import TABLE, size
        SETTING, STARTED = "default", False
        @raygo.remote
        def setting(): return SETTING
        @raygo.remote
        class Pool:
            def __init__(self): self.first = setting.remote()
            def grow(self): return setting.remote()
            def ask(self): return raygo.get(self.first)
        @raygo.remote
        class Writer:
            def __init__(self):
                global STARTED
                STARTED = bool(TABLE)
            def add(self):
                TABLE.append(0)
                return STARTED, size()
    """
    script = """
        import raygo, service
        service.SETTING = "driver"
        print(raygo.get([service.Pool.remote().ask.remote(), service.Writer.remote().add.remote()]))
    """
    store = "TABLE = list(range(20000))\ndef size(): return len(TABLE)"
    write(tmp_path, {"service.py": service, "store.py": store, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "['driver', (True, 20001)]\n"


def test_ordinary_methods_keep_their_own_value_where_the_constructor_joins_them(tmp_path):
    service = """
        import os, raygo
        PID, MODEL = os.getpid(), None
        @raygo.remote
        class Actor:
            def __init__(self):
                global MODEL
                MODEL = PID
            def agrees(self): return MODEL == PID == os.getpid()
    """
    script = "import raygo, service\nprint(raygo.get(service.Actor.remote().agrees.remote()))"
    write(tmp_path, {"service.py": service, "main.py": script})
    done = run(sys.executable, tmp_path / "main.py")
    assert done.stdout == "True\n"
    assert "All methods use the actor's value" in done.stderr
