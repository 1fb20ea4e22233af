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
