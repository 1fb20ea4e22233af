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

    Standard = tax(RATE)
    USUAL = Standard()
"""


def test_a_class_of_a_lazily_imported_module_stays_one_with_its_copies():
    script = """
    class Shop:
        def fill(self):
            import plans
            plans.USUAL.serial()
            self.sums = {plans.USUAL: 70, plans.Plan.State.PAID: 30}
            return list(self.sums)

        def check(self, keys):
            import plans
            return [self.sums.get(key) for key in (plans.Standard(), plans.Plan.State.PAID, *keys)]

    raygo.init(namespace="shop")
    shop = raygo.remote(checkpoint=True, name="shop", lifetime="detached", get_if_exists=True)(Shop).remote()
    keys = raygo.get(shop.fill.remote())
    raygo.kill(shop, no_restart=False)
    print(raygo.get(shop.check.remote(keys)))
    try:
        raygo.upgrade(shop, raygo.remote(type("Later", (Shop,), {})))
    except Exception as error:
        print("plans.Standard, which is another" in str(error))
    print(raygo.get(shop.check.remote(keys)))
    """
    with Cluster() as cluster:
        peer, right = cluster.add(), "[70, 30, 70, 30]\n"
        write(cluster.shared, {"plans.py": textwrap.dedent(PLANS).replace("RATE", "1")})
        assert peer.drive(cluster.shared, script).stdout == right * 2
        write(cluster.shared, {"plans.py": textwrap.dedent(PLANS).replace("RATE", "20")})
        assert peer.drive(cluster.shared, script).stdout == f"{right}True\n{right}"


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
            codes.configure(200)
            self.code = codes.Code.OK

        def check(self):
            return self.code.value, self.code is codes.Code.OK

    desk = raygo.remote(checkpoint=True)(Desk).remote()
    raygo.get(desk.configure.remote())
    for _ in range(2):
        raygo.kill(desk, no_restart=False)
        print(raygo.get(desk.check.remote()))
    print(raygo.get(raygo.upgrade(desk, raygo.remote(type("Later", (Desk,), {}))).check.remote()))
    """
    with Cluster() as cluster:
        write(cluster.shared, {"codes.py": textwrap.dedent(codes)})
        assert cluster.add().drive(cluster.shared, script).stdout == "([200], True)\n" * 3
