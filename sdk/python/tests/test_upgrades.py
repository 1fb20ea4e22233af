"""An actor with checkpoints moves to the code of a later program."""

import pytest
from peers import Cluster, write

import raygo
from raygo._calls import _interface
from raygo.exceptions import RaySystemError

LEDGER = """
    import prices
    raygo.init(namespace="shop")

    @raygo.remote
    def quote():
        return prices.PRICE

    @raygo.remote(checkpoint=True, name="ledger", lifetime="detached", get_if_exists=True)
    class Ledger:
        def __init__(self, start):
            self.count = start

        def add(self):
            self.count += 1
            return self.count, prices.PRICE

        def delegate(self):
            return raygo.get(quote.remote())
"""

SECOND = (
    LEDGER
    + """
        def total(self):
            return self.count
"""
)

BROKEN = (
    LEDGER
    + """
        def __setstate__(self, state):
            raise ValueError("unknown format")
"""
)

UPGRADE_IN_VAIN = """
    try:
        raygo.upgrade(raygo.get_actor("ledger"), Ledger)
    except raygo.exceptions.RaySystemError as error:
        print(error)
"""

UPGRADE_UNDER_LOAD = """
    import threading
    old = Ledger.remote(0)
    Ledger.remote(0)
    answers = [raygo.get(old.add.remote())]

    def load():
        while answers[-1][1] == 1:
            answers.extend(raygo.get([old.add.remote() for _ in range(20)]))

    loading = threading.Thread(target=load)
    loading.start()
    new = raygo.upgrade(old, Ledger)
    loading.join()
    assert [count for count, _ in answers] == list(range(102, 102 + len(answers))), answers
    assert raygo.get([new.total.remote(), new.delegate.remote()]) == [answers[-1][0], 2]
"""

NOTICE = "runs other code"


def test_a_later_program_moves_a_detached_actor_to_its_class_and_modules():
    with Cluster() as cluster:
        peer, other = cluster.add(), cluster.add()
        write(cluster.shared, {"prices.py": "PRICE = 1"})
        peer.drive(cluster.shared, LEDGER + "    raygo.get(Ledger.remote(100).add.remote())")
        assert NOTICE not in other.drive(cluster.shared, "    # a remark" + LEDGER + "    Ledger.remote(0)").stderr

        write(cluster.shared, {"prices.py": "PRICE = 2  # it has risen"})
        assert "unknown format" in other.drive(cluster.shared, BROKEN + UPGRADE_IN_VAIN).stdout
        assert other.drive(cluster.shared, SECOND + UPGRADE_UNDER_LOAD).stderr.count(NOTICE) == 1

        write(cluster.shared, {"prices.py": "PRICE = 3"})
        restart = """
    ledger = Ledger.remote(0)
    raygo.kill(ledger, no_restart=False)
    assert raygo.get(ledger.add.remote())[1] == 2 and raygo.get(ledger.total.remote()) > 102
"""
        assert NOTICE not in peer.drive(cluster.shared, SECOND + restart).stderr


def counter(step, padding=b"", **options):
    @raygo.remote(num_cpus=0, **options)
    class Counter:
        count = 0

        def add(self):
            self.count += step + padding.count(1)
            return self.count

    return Counter


def test_an_upgrade_saves_the_latest_state_and_uses_up_no_restart(session):
    actor = counter(1, bytes(100_000), checkpoint=3600, max_restarts=0).remote()  # a class that travels as an object
    assert raygo.get(actor.add.remote()) == 1
    raygo.upgrade(actor, counter(10))
    assert raygo.get(actor.add.remote()) == 11
    raygo.upgrade(actor, counter(100, bytes(100_000)))
    assert raygo.get(actor.add.remote()) == 111
    raygo.upgrade(actor, counter(1000, bytes(3 << 20)))
    raygo.upgrade(actor, counter(10_000))
    assert raygo.get(actor.add.remote()) == 10_111


def test_the_old_code_goes_on_if_the_new_one_crashes(session):
    @raygo.remote
    class Crashing:
        def __setstate__(self, state):
            import os

            os._exit(3)

    actor = counter(1, checkpoint=True, max_restarts=0).remote()
    assert raygo.get(actor.add.remote()) == 1
    with pytest.raises(RaySystemError, match="was not upgraded"):
        raygo.upgrade(actor, Crashing)
    assert raygo.get(actor.add.remote()) == 2


def test_what_cannot_be_upgraded(session):
    with pytest.raises(RaySystemError, match="has no checkpoints"):
        raygo.upgrade(counter(1).remote(), counter(2))
    actor = counter(1, checkpoint=True).remote()
    with pytest.raises(ValueError, match="uses a ref"):
        raygo.upgrade(actor, counter(raygo.put(1)))
    with pytest.raises(ValueError, match="both keep and drop"):
        raygo.upgrade(actor, counter(2), keep="count", drop=["count"])
    raygo.kill(actor)
    with pytest.raises(raygo.exceptions.ActorDiedError):
        raygo.upgrade(actor, counter(2))


def test_an_actor_whose_worker_has_other_rules_is_not_upgraded(session, monkeypatch):
    actor = counter(1, checkpoint=True).remote()
    monkeypatch.setattr(_interface, "UPGRADE_RULES", _interface.UPGRADE_RULES + 1)
    with pytest.raises(RaySystemError, match=r"before 0\.8\.0"):
        raygo.upgrade(actor, counter(2))
    assert raygo.get(actor.add.remote()) == 1


def test_a_renamed_attribute_is_refused_until_the_state_is_converted(session):
    class Old:
        def __init__(self):
            self.sum, self.padding = 70, bytes(200_000)

    class New:
        total = 0

        def __init__(self):
            self.total, self.padding = 0, b""

        def read(self):
            return self.total

    class WithDefault:
        total = 0

        def read(self):
            return self.total

    class Converting(New):
        def __setstate__(self, state):
            self.total = state["sum"]

    actor = raygo.remote(checkpoint=True)(Old).remote()
    for cls in (New, WithDefault):
        with pytest.raises(RaySystemError, match="saved attribute sum"):
            raygo.upgrade(actor, raygo.remote(cls))
    assert raygo.get(raygo.upgrade(actor, raygo.remote(Converting)).read.remote()) == 70


def test_keys_that_would_become_one_are_refused():
    script = """
    import dataclasses

    for _ in range(2):
        other = globals().get("Account", int)(1)

        @dataclasses.dataclass(frozen=True)
        class Account:
            number: int

    class Bank:
        def __init__(self, other):
            self.balances = {Account(1): 70, other: 30}

    actor = raygo.remote(checkpoint=True)(Bank).remote(other)
    try:
        raygo.upgrade(actor, raygo.remote(type("Later", (Bank,), {})))
    except raygo.exceptions.RaySystemError as error:
        print(error)
    """
    with Cluster() as cluster:
        assert "keys of the class Account are equal" in cluster.add().drive(cluster.shared, script).stdout


PASSED = """
    BALANCES = {}

    class Store:
        def add(self, who):
            BALANCES[who] = BALANCES.get(who, 0) + 10
            return BALANCES[who]

    @raygo.remote(checkpoint=True, name="bank", lifetime="detached", get_if_exists=True)
    class Bank:
        def __init__(self, store):
            self.store = store

        def add(self):
            return self.store.add("ann")

    raygo.init(namespace="bank")
    bank = Bank.remote(Store())
    raygo.get(bank.add.remote())
    print(raygo.get(raygo.upgrade(bank, Bank, keep=["BALANCES"]).add.remote()))
"""


def test_the_globals_of_an_object_that_the_constructor_got_outlast_each_upgrade():
    with Cluster() as cluster:
        peer = cluster.add()
        assert [peer.drive(cluster.shared, PASSED).stdout for _ in range(3)] == ["20\n", "40\n", "60\n"]


def test_a_class_that_has_come_in_a_cached_result_follows_an_edit():
    script = """
    class Plan:
        calls = 0

        def fee(self):
            Plan.calls += 1
            return FEE, Plan.calls

    @raygo.remote(checkpoint=True, name="shop", lifetime="detached", get_if_exists=True)
    class Shop:
        def __init__(self, plan):
            self.plan = plan

        def fee(self):
            return self.plan.fee()

    raygo.init(namespace="shop")
    shop = Shop.remote(raygo.remote(memoize="v1")(lambda: Plan()).remote())
    raygo.get(shop.fee.remote())
    print(raygo.get((raygo.upgrade(shop, Shop, keep="calls") if FEE == 2 else shop).fee.remote()))
    """
    with Cluster() as cluster:
        peer = cluster.add()
        outputs = [peer.drive(cluster.shared, script.replace("FEE", fee)).stdout for fee in "12"]
    assert outputs == ["(1, 2)\n", "(2, 4)\n"]


def test_reading_an_old_cached_result_does_not_undo_an_upgrade():
    script = """
    class Plan:
        def fee(self):
            return FEE

    @raygo.remote(checkpoint=True, name="shop", lifetime="detached", get_if_exists=True)
    class Shop:
        def __init__(self):
            self.ref = make.remote()

        def fee(self):
            raygo.get(self.ref)
            return Plan().fee()

    make = raygo.remote(memoize="v1")(lambda: Plan())
    raygo.init(namespace="shop")
    shop = Shop.remote()
    print(raygo.get((raygo.upgrade(shop, Shop) if FEE == 2 else shop).fee.remote()))
    """
    with Cluster() as cluster:
        peer = cluster.add()
        assert [peer.drive(cluster.shared, script.replace("FEE", fee)).stdout for fee in "12"] == ["1\n", "2\n"]


def test_a_passed_object_whose_closure_has_changed_is_refused():
    script = """
    def counter(n=0):
        def step():
            nonlocal n
            n += 1
            return n
        return step

    next_id = counter()

    class Issuer:
        def issue(self):
            return next_id()

    @raygo.remote(checkpoint=True)
    class Desk:
        def __init__(self, issuer):
            self.issuer = issuer

        def issue(self):
            return self.issuer.issue()

    desk = raygo.upgrade(Desk.remote(Issuer()), Desk)
    raygo.get(desk.issue.remote())
    try:
        raygo.upgrade(desk, raygo.remote(type("Later", (Desk.__ray_actor_class__,), {})))
    except raygo.exceptions.RaySystemError as error:
        print("step.n" in str(error), raygo.get(desk.issue.remote()))
    """
    with Cluster() as cluster:
        assert cluster.add().drive(cluster.shared, script).stdout == "True 2\n"
