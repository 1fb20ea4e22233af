"""Checkpoints and upgrades of the classes that a module makes by a call, such as `Enum()` or a factory."""

import textwrap

import pytest
from peers import Cluster, write

PLANS = """
    import dataclasses, enum, itertools

    serials = itertools.count()

    class Plan:
        State = enum.Enum("State", "FREE PAID")

    def tax(rate):
        @dataclasses.dataclass(frozen=True, slots=True)
        class Tax:
            percent: int = rate

            def serial(self):
                return next(serials)

        return Tax

    Standard = tax(1)
    USUAL = Standard()
"""


SHOP = """
    IMPORT

    class Shop:
        def fill(self):
            LAZY
            plans.USUAL.serial()
            self.sums = {plans.USUAL: 70, plans.Plan.State.PAID: 30}
            return list(self.sums)

        def check(self, keys):
            LAZY
            return [self.sums.get(key) for key in keys or (plans.Standard(), plans.Plan.State.PAID)]

    shop = raygo.remote(checkpoint=True)(Shop).remote()
    keys = raygo.get(shop.fill.remote())
    later = raygo.remote(type("Later", (Shop,), {}))
"""


def drive_shop(script, is_lazy):
    shop = SHOP.replace("IMPORT", "" if is_lazy else "import plans").replace("LAZY", "import plans" if is_lazy else "")
    with Cluster() as cluster:
        write(cluster.shared, {"plans.py": textwrap.dedent(PLANS)})
        return cluster.add().drive(cluster.shared, shop + script)


def test_a_class_of_a_lazily_imported_module_stays_as_it_was_saved_and_refuses_an_upgrade():
    script = """
    for _ in range(2):
        try:
            raygo.upgrade(shop, later)
        except Exception as error:
            print('keep=["plans.Standard"]' in str(error))
        print(raygo.get(shop.check.remote(keys)))
    print(raygo.get(raygo.upgrade(shop, later, keep=["plans.Standard", "plans.State"]).check.remote(keys)))
    """
    done = drive_shop(script, is_lazy=True)
    assert done.stdout == "True\n[70, 30]\n" * 2 + "[70, 30]\n"
    assert done.stderr.count("After a restore it is not that module's class") == 1


def test_the_import_at_the_top_that_the_warning_advises_keeps_the_classes_one():
    script = """
    raygo.kill(shop, no_restart=False)
    print(raygo.get(shop.check.remote(None)))
    print(raygo.get(raygo.upgrade(shop, later).check.remote(None)))
    """
    done = drive_shop(script, is_lazy=False)
    assert done.stdout == "[70, 30]\n" * 2
    assert "lazily" not in done.stderr


def test_a_generic_class_whose_name_is_no_identifier_is_upgraded():
    boxes = """
    class Box:
        pass

    globals()["Box[int]"] = Ints = type("Box[int]", (Box,), {})  # as pydantic does
    """
    script = """
    import boxes

    class Shelf:
        def __init__(self):
            self.box = boxes.Ints()

        def check(self):
            return type(self.box) is boxes.Ints

    shelf = raygo.remote(checkpoint=True)(Shelf).remote()
    print(raygo.get(raygo.upgrade(shelf, raygo.remote(type("Later", (Shelf,), {}))).check.remote()))
    """
    with Cluster() as cluster:
        write(cluster.shared, {"boxes.py": textwrap.dedent(boxes)})
        assert cluster.add().drive(cluster.shared, script).stdout == "True\n"


def test_instances_are_saved_after_their_module_was_reloaded():
    script = """
    import importlib, rules

    class Desk:
        def __init__(self):
            self.orders = [rules.Order()]

        def reload(self):
            importlib.reload(rules)
            self.orders.append(rules.Order())
            return len(self.orders)

    desk = raygo.remote(checkpoint=True)(Desk).remote()
    print(raygo.get([desk.reload.remote() for _ in range(2)]))
    raygo.kill(desk, no_restart=False)
    print(raygo.get(desk.reload.remote()))
    later = raygo.remote(type("Later", (Desk,), {}))
    try:
        raygo.upgrade(desk, later)
    except Exception as error:
        print('keep=["rules.Order"]' in str(error))
    print(raygo.get(raygo.upgrade(desk, later, keep=["rules.Order"]).reload.remote()))
    """
    with Cluster() as cluster:
        write(cluster.shared, {"rules.py": "class Order: pass"})
        done = cluster.add().drive(cluster.shared, script)
    assert done.stdout == "[2, 3]\n4\nTrue\n5\n"
    assert done.stderr.count("whose name now belongs to another") == 1


def test_a_reload_is_said_if_only_a_global_has_the_instances():
    script = """
    import importlib, rules

    ORDERS = []

    class Desk:
        def add(self):
            ORDERS.append(rules.Order())

        def reload(self):
            importlib.reload(rules)

    desk = raygo.remote(checkpoint=True)(Desk).remote()
    raygo.get([desk.add.remote(), desk.reload.remote(), desk.add.remote()])
    """
    with Cluster() as cluster:
        write(cluster.shared, {"rules.py": "class Order: pass"})
        assert "whose name now belongs to another" in cluster.add().drive(cluster.shared, script).stderr


@pytest.mark.parametrize("first", ['enum.Enum("Code", {"OK": [1]})', "None"])
def test_an_enum_that_the_actor_has_put_into_a_module_keeps_its_values(first):
    codes = f"""
    import enum

    Code = {first}

    def configure(value):
        global Code
        Code = enum.Enum("Code", dict(OK=[value]))
    """
    script = """
    import codes

    class Desk:
        def configure(self):
            codes.configure(100)
            self.earlier = codes.Code.OK
            codes.configure(200)
            self.code = codes.Code.OK

        def check(self):
            return self.earlier.value, self.code.value, self.code is codes.Code.OK

    desk = raygo.remote(checkpoint=True)(Desk).remote()
    raygo.get(desk.configure.remote())
    for _ in range(2):
        raygo.kill(desk, no_restart=False)
        print(raygo.get(desk.check.remote()))
    print(raygo.get(raygo.upgrade(desk, raygo.remote(type("Later", (Desk,), {}))).check.remote()))
    """
    with Cluster() as cluster:
        write(cluster.shared, {"codes.py": textwrap.dedent(codes)})
        assert cluster.add().drive(cluster.shared, script).stdout == "([100], [200], True)\n" * 3
