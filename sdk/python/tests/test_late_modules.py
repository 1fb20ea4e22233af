"""Restores and upgrades of actors whose methods import the user's modules."""

import sys

import pytest
from peers import Cluster, run, write

GEO = """
UNSET = object()
CACHE = {}
def lookup(key):
    return CACHE.setdefault(key, len(CACHE))
"""

FILES = {"geo.py": GEO, "app/__init__.py": "", "app/geo.py": GEO}


def test_a_module_is_watched_from_the_call_that_imports_it(tmp_path):
    script = """
        import raygo
        @raygo.remote(checkpoint=True)
        class Actor:
            def __init__(self):
                self.rows = [[n] for n in range(20_000)]  # Audits of so much are rare.
            def add(self, is_rare):
                if is_rare:
                    import counts
                    counts.N += 1
                    return counts.N
        actor = Actor.remote()
        raygo.get([actor.add.remote(n >= 20) for n in range(23)])
        raygo.kill(actor, no_restart=False)
        print(raygo.get(actor.add.remote(True)))
    """
    write(tmp_path, {"counts.py": "N = 0", "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "4\n"


@pytest.mark.parametrize(
    "statement, is_moved_up, answer, warning",
    [
        ("from app import geo", True, 102, "app.geo.CACHE keeps its saved value"),
        ("from app import geo", False, 100, "the saved value of app.geo.CACHE is lost"),
    ],
)
def test_an_upgrade_says_what_has_become_of_a_filled_cache(statement, is_moved_up, answer, warning):
    service = f"""
class Actor:
    def ask(self, key):
        {statement}
        self.last = geo.UNSET
        return geo.lookup(key) + """
    upgrade = """
        import raygo, service
        raygo.init(namespace="n")
        raygo.upgrade(raygo.get_actor("actor"), raygo.remote(service.Actor))
    """
    script = """
        import os, raygo, service, subprocess, sys
        raygo.init(namespace="n")
        actor = raygo.remote(checkpoint=True, name="actor")(service.Actor).remote()
        raygo.get([actor.ask.remote(key) for key in "ab"])
        subprocess.run([sys.executable, os.path.join(os.path.dirname(__file__), "later/main.py")], check=True)
        print(raygo.get(actor.ask.remote("c")))
    """
    later = FILES | {"main.py": upgrade, "service.py": statement * is_moved_up + service + "100"}
    with Cluster() as cluster:
        write(cluster.shared, FILES | {"service.py": service + "0"})
        write(cluster.shared / "later", later)
        done = cluster.add().drive(cluster.shared, script)
    assert done.stdout == f"{answer}\n"
    assert warning in done.stderr


def test_an_upgrade_is_refused_rather_than_reset_a_value_that_looks_as_it_did_at_first():
    service = """
        class Actor:
            def __init__(self):
                import pool
                pool.FREE.append("gpu")
            def take(self):
                import pool
                return pool.FREE.pop(), VERSION
            def give(self, item):
                import pool
                pool.FREE.append(item)
    """
    start = """
        import raygo, service
        options = dict(checkpoint=True, name="actor", namespace="n", lifetime="detached")
        actor = raygo.remote(**options)(service.Actor).remote()
        raygo.get([actor.take.remote(), actor.give.remote("gpu")])
    """
    upgrade = """
        import raygo, service
        actor, new = raygo.get_actor("actor", namespace="n"), raygo.remote(service.Actor)
        try:
            raygo.upgrade(actor, new)
        except Exception as error:
            print('keep=["pool.FREE"]' in str(error))
        print(*raygo.get(raygo.upgrade(actor, new, keep=["pool.FREE"]).take.remote()))
    """
    with Cluster() as cluster:
        peer = cluster.add()
        write(cluster.shared, {"pool.py": "FREE = []", "service.py": service.replace("VERSION", "1")})
        peer.drive(cluster.shared, start)
        write(cluster.shared, {"service.py": service.replace("VERSION", "22")})
        assert peer.drive(cluster.shared, upgrade).stdout == "True\ngpu 22\n"


def test_a_module_that_is_imported_at_the_top_stays_checked_if_fields_have_its_names():
    service = """
        from app.db.orders import next_id
        class Actor:
            def add(self):
                self.db = self.orders = next_id()
                return self.db
    """
    script = """
        import raygo, service
        remote = raygo.remote(checkpoint=True, name="a", namespace="n", lifetime="detached", get_if_exists=True)
        actor = remote(service.Actor).remote()
        try:
            raygo.upgrade(actor, remote(service.Actor))
        except Exception as error:
            print("does not use" in str(error))
        print(raygo.get(actor.add.remote()))
    """
    orders = "N = 0\ndef next_id():\n    global N\n    N += 1\n    return N"
    with Cluster() as cluster:
        peer = cluster.add()
        write(cluster.shared, {"app/__init__.py": "", "app/db/__init__.py": "", "service.py": service})
        for name, output in ("N", "1\n"), ("LAST", "True\n2\n"):
            write(cluster.shared, {"app/db/orders.py": orders.replace("N", name)})
            assert peer.drive(cluster.shared, script).stdout == output
