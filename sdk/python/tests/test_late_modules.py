"""Restores and upgrades of actors whose methods import the user's modules."""

from peers import Cluster, write

GEO = """
CACHE = {}
def lookup(key):
    return CACHE.setdefault(key, len(CACHE))
"""

FILES = {"app/__init__.py": "", "app/geo.py": GEO}


def test_moving_the_import_of_a_package_s_module_to_the_top_keeps_its_cache():
    service = """
class Actor:
    def ask(self, key):
        from app import geo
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
    later = FILES | {"main.py": upgrade, "service.py": "from app import geo" + service + "100"}
    with Cluster() as cluster:
        write(cluster.shared, FILES | {"service.py": service + "0"})
        write(cluster.shared / "later", later)
        done = cluster.add().drive(cluster.shared, script)
    assert done.stdout == "102\n"
    assert "app.geo.CACHE keeps its saved value" in done.stderr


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


def test_an_upgrade_keeps_a_late_class_attribute_and_a_helper_s_global_that_are_back_at_a_seen_value():
    service = """
        class Actor:
            def use(self, name):
                import models
                last = models.Settings.active, models.state.ACTIVE
                models.Settings.active = models.state.ACTIVE = name
                return *last, VERSION
    """
    script = """
        import raygo, service
        remote = raygo.remote(checkpoint=True, name="a", namespace="n", lifetime="detached", get_if_exists=True)
        actor = raygo.upgrade(remote(service.Actor).remote(), remote(service.Actor))
        print(*raygo.get([actor.use.remote(name) for name in ("v1", "v2", "v1")])[0])
    """
    models = "import state\nclass Settings:\n    active = None"
    with Cluster() as cluster:
        peer = cluster.add()
        write(cluster.shared, {"models.py": models, "state.py": "ACTIVE = None"})
        for version, output in ("1", "None None 1\n"), ("22", "v1 v1 22\n"):
            write(cluster.shared, {"service.py": service.replace("VERSION", version)})
            assert peer.drive(cluster.shared, script).stdout == output
