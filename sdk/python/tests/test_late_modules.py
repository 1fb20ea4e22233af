"""Restores and upgrades of actors whose methods import the user's modules."""

import sys

import pytest
from peers import Cluster, run, write

GEO = """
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


@pytest.mark.parametrize("statement, expected", [("import geo", 103), ("from app import geo", 102)])
def test_the_advice_of_a_refused_upgrade_keeps_a_filled_cache(statement, expected):
    upgrade = """
        import raygo, service
        actor = raygo.get_actor("actor", namespace="n")
        try:
            raygo.upgrade(actor, raygo.remote(service.Actor), keep=KEEP)
        except Exception as error:
            print("import that module at the top, and pass keep=" in str(error))
        print(raygo.get(actor.ask.remote(str(KEEP))))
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
        if statement == "import geo":  # The restore after a refusal would lose a package's module, and warn of that.
            assert peer.drive(cluster.shared, upgrade.replace("KEEP", "[]")).stdout == "True\n2\n"
        write(cluster.shared, {"service.py": f"{statement}\n{service}100"})
        assert peer.drive(cluster.shared, upgrade.replace("KEEP", "['geo.CACHE']")).stdout == f"{expected}\n"
