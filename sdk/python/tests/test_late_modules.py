"""Restores and upgrades of actors whose methods import the user's modules."""

from peers import Cluster, write

GEO = """
CACHE = {}
def lookup(key):
    return CACHE.setdefault(key, len(CACHE))
"""

FILES = {"app/__init__.py": "", "app/geo.py": GEO}

SERVICE = """
class Actor:
    def ask(self, key):
        from app import geo
        return geo.lookup(key) + """


def upgraded(files, later, keep=()):
    """Ask an actor twice, upgrade it to other files, and ask it again."""
    start = """
        import os, raygo, service, subprocess, sys
        raygo.init(namespace="n")
        actor = raygo.remote(checkpoint=True, name="actor")(service.Actor).remote()
        raygo.get([actor.ask.remote(key) for key in "ab"])
        subprocess.run([sys.executable, os.path.join(os.path.dirname(__file__), "later/main.py")])
        print(raygo.get(actor.ask.remote("c")))
    """
    upgrade = f"""
        import raygo, service
        raygo.init(namespace="n")
        raygo.upgrade(raygo.get_actor("actor"), raygo.remote(service.Actor), keep={keep})
    """
    with Cluster() as cluster:
        write(cluster.shared, files)
        write(cluster.shared / "later", files | later | {"main.py": upgrade})
        return cluster.add().drive(cluster.shared, start)


def test_moving_the_import_of_a_package_s_module_to_the_top_keeps_its_cache():
    done = upgraded(FILES | {"service.py": SERVICE + "0"}, {"service.py": "from app import geo" + SERVICE + "100"})
    assert done.stdout == "102\n"
    assert "app.geo.CACHE keeps its saved value" in done.stderr


def test_that_also_keeps_what_the_module_has_put_into_another():
    geo = "from app import store\ndef lookup(key):\n    return store.IDS.setdefault(key, len(store.IDS))"
    files = FILES | {"app/geo.py": geo, "app/store.py": "IDS = {}", "service.py": SERVICE + "0"}
    assert upgraded(files, {"service.py": "from app import geo" + SERVICE + "100"}).stdout == "102\n"


def test_no_edit_of_a_changed_table_causes_a_refusal_that_would_lose_the_cache():
    service = SERVICE.replace("        return", "        SEEN.append(key)\n        return")
    files = FILES | {"service.py": "SEEN = []" + service + "0"}
    done = upgraded(files, {"service.py": "from app import geo\nSEEN = ['z']" + service + "100"})
    assert done.stdout == "102\n"
    assert "service.SEEN keeps its saved value" in done.stderr


def test_an_upgrade_that_leaves_the_import_in_the_method_goes_on_and_warns():
    done = upgraded(FILES | {"service.py": SERVICE + "0"}, {"service.py": SERVICE + "100"})
    assert done.stdout == "100\n"
    assert "the saved value of app.geo.CACHE is lost" in done.stderr


def test_a_refusal_names_what_its_restore_may_lose():
    service = SERVICE.replace("        return", "        SEEN.append(key)\n        return")
    done = upgraded(FILES | {"service.py": "SEEN = []" + service + "0"}, {"service.py": SERVICE + "100"})
    assert "The restore of the old code may lose app.geo.CACHE" in done.stderr


def test_a_method_s_import_may_go_if_its_package_is_imported_at_the_top():
    service = "import app\nclass Actor:\n    def ask(self, key):\n        from app import fmt\n        return app.N"
    files = {"app/__init__.py": "N = 1", "app/fmt.py": "", "service.py": service}
    assert upgraded(files, {"service.py": service.replace("from app import fmt", "return 2")}).stdout == "2\n"


def test_the_state_may_hold_an_object_of_a_package_s_module_that_only_the_constructor_imports():
    service = """
class Actor:
    def __init__(self):
        from app import model
        self.config = model.DEFAULT
    def ask(self, key):
        return self.config.rate + """
    model = "class Config:\n    rate = 5\nDEFAULT = Config()"
    files = {"app/__init__.py": "", "app/model.py": model, "service.py": service + "0"}
    assert upgraded(files, {"service.py": service + "100"}).stdout == "105\n"


def test_a_late_cache_does_not_lift_the_check_of_an_object_whose_module_is_imported_at_the_top():
    service = "import stages" + SERVICE.replace("        return", "        self.stage = stages.FIRST\n        return")
    files = FILES | {"service.py": service + "0", "stages.py": "class Stage: pass\nFIRST = Stage()"}
    later = {name: files[name].replace("FIRST", "OTHER") for name in ("service.py", "stages.py")}
    assert "stages.FIRST, which has no certain match" in upgraded(files, later).stderr


LOADER = """
class Model:
    calls = 0
ONE, SEEN = None, []
def ask(key):
    global ONE
    ONE = ONE or Model()
    ONE.calls += 1
    SEEN.append(key)
    return ONE.calls + len(SEEN)
"""
ASKER = "class Actor:\n    def ask(self, key):\n        import loader\n        return loader.ask(key) + "


def test_what_a_call_has_made_in_a_module_that_it_imports_stays_if_that_module_is_not_edited():
    files = {"loader.py": LOADER, "service.py": ASKER + "0"}
    assert upgraded(files, {"service.py": ASKER + "100"}).stdout == "106\n"


def test_it_needs_keep_if_that_module_is_edited():
    files = {"loader.py": LOADER, "service.py": ASKER + "0"}
    later = {"loader.py": LOADER + "VERSION = 2", "service.py": ASKER + "100"}
    refused = upgraded(files, later)
    assert refused.stdout == "6\n"
    assert 'keep=["loader.ONE"]' in refused.stderr
    assert upgraded(files, later, keep=["ONE", "SEEN"]).stdout == "106\n"


def test_an_edited_module_of_a_package_keeps_its_objects_when_its_import_moves_to_the_top():
    asker = ASKER.replace("import loader", "from app import loader")
    files = {"app/__init__.py": "", "app/loader.py": LOADER, "service.py": asker + "0"}
    later = {"app/loader.py": LOADER + "VERSION = 2", "service.py": "from app import loader\n" + asker + "100"}
    assert upgraded(files, later).stdout == "106\n"


def test_an_object_that_has_replaced_a_late_module_s_default_does_not_overwrite_it():
    config = """
        class Config:
            def __init__(self, rate): self.rate = rate
        DEFAULT = active = Config(1)
        def configure(rate):
            global active
            active = Config(rate)
            return active
    """
    service = """
class Actor:
    def __init__(self):
        import config
        self.config = config.configure(5)
    def ask(self, key):
        import config
        return config.DEFAULT.rate, config.active.rate, """
    files = {"config.py": config, "service.py": service + "0"}
    assert upgraded(files, {"service.py": service + "100"}).stdout == "(1, 5, 100)\n"


def test_what_a_late_module_has_put_into_an_unedited_one_at_the_top_stays():
    util = "SEEN = []\ndef log(): pass"
    loader = "import util\ndef ask(key):\n    util.SEEN.append(key)\n    return len(util.SEEN)"
    service = "from util import log\n" + ASKER.replace("        return", "        log()\n        return")
    files = {"util.py": util, "loader.py": loader, "service.py": service + "0"}
    assert upgraded(files, {"service.py": service + "100"}).stdout == "103\n"


def test_an_object_stays_the_module_s_when_its_import_by_name_moves_to_the_top():
    stats = "class Stats:\n    calls = 0\nSTATS = Stats()"
    service = """
class Actor:
    def ask(self, key):
        from stats import STATS
        STATS.calls += 1
        return STATS.calls + """
    later = "from stats import STATS" + service.replace("from stats import STATS", "pass") + "100"
    assert upgraded({"stats.py": stats, "service.py": service + "0"}, {"service.py": later}).stdout == "103\n"


def test_a_comment_in_a_late_module_does_not_undo_what_the_constructor_has_set_there():
    service = """
class Actor:
    def __init__(self):
        import conf
        conf.SETTINGS["fee"] = 1
        self.tiers = conf.SETTINGS["tiers"]
    def ask(self, key):
        import conf
        return conf.SETTINGS["fee"]"""
    files = {"conf.py": "SETTINGS = {'fee': 0, 'tiers': [1]}", "service.py": service}
    done = upgraded(files, {"conf.py": files["conf.py"] + "  # edited"})
    assert done.stdout == "1\n"
    assert 'keep=["conf.SETTINGS"]' in done.stderr


def test_a_list_that_only_the_constructor_has_filled_survives_the_move_of_its_edited_module_s_import():
    service = """
class Actor:
    def __init__(self):
        from app import book
        self.users = book.USERS
        book.USERS.append("ann")
    def ask(self, key):
        from app import book
        return book.USERS, book.USERS is self.users, book.VERSION"""
    files = {"app/__init__.py": "", "app/book.py": "USERS = []\nVERSION = 1", "service.py": service}
    later = {"app/book.py": "USERS = []\nVERSION = 22", "service.py": "from app import book" + service}
    assert upgraded(files, later).stdout == "(['ann'], True, 22)\n"


def test_the_objects_of_a_late_module_s_list_stay_apart_when_a_setting_shifts_them():
    bank = """
        from settings import NAMES
        class Account:
            def __init__(self, name): self.name, self.sum = name, 0
        ACCOUNTS = [Account(name) for name in NAMES]
    """
    service = """
class Actor:
    def ask(self, key):
        import bank
        bank.ACCOUNTS[1].sum += 1
        return [(each.name, each.sum) for each in bank.ACCOUNTS]"""
    files = {"bank.py": bank, "settings.py": "NAMES = ['ann', 'bob']", "service.py": service}
    assert upgraded(files, {"settings.py": "NAMES = ['abe', 'ann', 'bob']"}).stdout == "[('ann', 0), ('bob', 3)]\n"


def test_a_global_that_the_importing_call_has_created_stays():
    loader = "def ask(key):\n    global total\n    total = 1 if key == 'a' else total + 1\n    return total"
    files = {"loader.py": loader, "service.py": ASKER + "0"}
    assert upgraded(files, {"service.py": ASKER + "100"}).stdout == "103\n"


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
        write(cluster.shared, {"pool.py": "FREE = []  # edited", "service.py": service.replace("VERSION", "22")})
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
