"""Restores and upgrades of actors whose methods import the user's modules."""

import sys

import pytest
from peers import Cluster, run, write

GEO = """
import settings
REGION = settings.REGION
UNSET = object()
CACHE = {}
def lookup(key):
    return CACHE.setdefault(key, len(CACHE))
"""

ACTOR = """
    import raygo, settings

    class Actor:
        def __init__(self):
            settings.REGION = "north"

        def ask(self, key):
            IMPORT
            self.last = getattr(self, "last", geo.UNSET)
            return geo.lookup(key), self.last is geo.UNSET, geo.REGION

    actor = raygo.remote(checkpoint=True)(Actor).remote()
    def ask(key):
        print(*raygo.get(actor.ask.remote(key)))
    ask("a")
    ask("b")
"""

FILES = {"settings.py": "REGION = None", "geo.py": GEO, "app/__init__.py": "", "app/geo.py": GEO}


def test_a_package_s_module_gets_its_state_back_after_the_globals_that_it_reads(tmp_path):
    script = """
    raygo.kill(actor, no_restart=False)
    ask("c")
    raygo.kill(actor, no_restart=False)
    ask("d")
    """
    write(tmp_path, FILES | {"main.py": ACTOR.replace("IMPORT", "from app import geo") + script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "".join(f"{n} True north\n" for n in range(4))


def test_a_restore_warns_if_such_a_module_cannot_be_imported_yet(tmp_path):
    script = """
        import builtins, raygo
        @raygo.remote(checkpoint=True)
        class Actor:
            def add(self):
                builtins.READY = True
                from app import counts
                counts.N += 1
        actor = Actor.remote()
        raygo.get([actor.add.remote(), actor.add.remote()])
        raygo.kill(actor, no_restart=False)
        raygo.get(actor.add.remote())
    """
    write(tmp_path, {"app/__init__.py": "", "app/counts.py": "N = int(READY)", "main.py": script})
    assert "the saved value of app.counts.N is lost" in run(sys.executable, tmp_path / "main.py").stderr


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


@pytest.mark.parametrize("statement", ["import geo", "from app import geo"])
def test_an_upgrade_keeps_a_filled_cache_unless_it_is_edited(statement):
    upgrade = """
        import raygo, service
        actor = raygo.get_actor("actor", namespace="n")
        try:
            raygo.upgrade(actor, raygo.remote(service.Actor))
        except Exception as error:
            print("refused" if "geo.CACHE, which is another" in str(error) else error)
        print(raygo.get(actor.ask.remote(KEY)))
    """
    start = """
        import raygo, service
        options = dict(checkpoint=True, name="actor", namespace="n", lifetime="detached")
        actor = raygo.remote(**options)(service.Actor).remote()
        raygo.get([actor.ask.remote(key) for key in "ab"])
    """
    service = f"class Actor:\n    def ask(self, key):\n        {statement}\n        return geo.lookup(key) + "
    with Cluster() as cluster:
        peer = cluster.add()
        write(cluster.shared, FILES | {"service.py": service + "0"})
        peer.drive(cluster.shared, start)
        write(cluster.shared, {"service.py": service + "100"})
        assert peer.drive(cluster.shared, upgrade.replace("KEY", "'c'")).stdout == "102\n"
        edited = GEO.replace("CACHE = {}", "CACHE = {'z': 9}")
        write(cluster.shared, {"geo.py": edited, "app/geo.py": edited})
        assert peer.drive(cluster.shared, upgrade.replace("KEY", "'d'")).stdout == "refused\n103\n"
