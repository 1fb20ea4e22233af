"""Runs actors with and without crashes, and prints as JSON what they have answered: see test_restored_state.py.

An actor's attribute `refused` has the words of the error with which its first call must fail. Any other must give the
same answers both times. The arguments name the actors to run.
"""

import asyncio
import collections
import dataclasses
import decimal
import enum
import functools
import importlib
import itertools
import json
import logging
import logging.handlers
import os
import random
import re
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import shelf

import raygo


class Phase:
    def __init__(self):
        self.visits = 0


UNSET = object()
DAY, NIGHT = Phase(), Phase()
NEXT = {DAY: NIGHT, NIGHT: DAY}
CONFIG = {"rate": 1}
TICKETS = itertools.count()
TABLE = list(range(50_000))
WORD = re.compile(r"\w+")
LOG = logging.getLogger("shop")
WAITING = "waiting for work"
GRID = np.zeros(2)
total = 0
lock = None


class Order:
    made = 0

    def __init__(self):
        Order.made += 1
        self.price = UNSET

    def is_open(self):
        return self.price is UNSET


def remember(item, seen=[]):  # noqa: B006
    seen.append(item)
    return len(seen)


def counter():
    count = 0

    def add():
        nonlocal count
        count += 1

    return add, lambda: count


class Variables:
    orders = []

    def __init__(self):
        global late
        late = "set"
        self.best = UNSET
        self.missing = dataclasses.MISSING
        self.phase = DAY
        self.config = CONFIG
        self.total = lambda: total
        self.add, self.count = counter()

    def step(self):
        global total
        total += 1
        self.orders.append(Order())
        self.phase = NEXT[self.phase]
        self.phase.visits += 1
        self.add()
        if total > 1:
            shelf.books.append(total)
        if total > 2:
            self.config["rate"] += 1
        markers = self.best is UNSET, self.missing is dataclasses.MISSING, self.orders[0].is_open(), self.phase is DAY
        counts = len(self.orders), Order.made, self.total(), self.count(), next(TICKETS), remember(0), DAY.visits
        return markers, counts, CONFIG, late, shelf.books


class Recent(collections.OrderedDict):
    def __init__(self, room):
        self.room = room

    def __setitem__(self, key, value):
        super().__setitem__(key, value)
        if len(self) > self.room:
            self.popitem(last=False)


class Tally(collections.Counter):
    rounds = 0


class Wrapper:
    def __init__(self, inner):
        self.inner = inner

    def __getattr__(self, name):
        return getattr(self.inner, name)


class Town:
    def __init__(self, name):
        self.name = name
        self.roads = set()

    def __hash__(self):
        return hash(self.name)


class Objects:
    def __init__(self):
        self.recent = Recent(2)
        self.tally = Tally()
        self.wrapped = Wrapper([])
        self.town, other = Town("a"), Town("b")
        self.town.roads.add(other)
        other.roads.add(self.town)
        self.shard = hash("key")

    def step(self):
        self.tally.rounds += 1
        self.tally["a"] += 2
        self.recent[self.tally.rounds] = None
        self.wrapped.append(1)
        return list(self.recent), dict(self.tally), self.wrapped.inner, len(self.town.roads), self.shard == hash("key")


class Record(dict):
    def __init__(self):
        self.__dict__ = self


class Dice(random.Random):
    throws = 0


class Aliases:
    def __init__(self):
        self.record = Record()
        self.dice = Dice(1)
        self.mode = WAITING
        self.corner = GRID[:1]
        self.masked = np.ma.array(GRID, mask=[0, 1])

    def step(self):
        self.dice.throws += 1
        self.record.throws = self.dice.throws
        if self.dice.throws > 2:
            self.corner += 1
        return dict(self.record), self.dice.random(), self.mode is WAITING, GRID.sum(), self.masked.sum()


class Process:
    def __init__(self):
        random.seed(1)
        np.random.seed(1)
        self.draw = np.random.rand
        os.environ["STAGE"] = "test"
        os.makedirs("inner", exist_ok=True)
        os.chdir("inner")
        sys.path.append("/plugins")
        decimal.getcontext().prec = 3
        np.seterr(divide="raise")
        logging.basicConfig(level=logging.INFO)
        logging.root.addHandler(logging.handlers.RotatingFileHandler("log", maxBytes=1000))

    def step(self):
        draws = random.gauss(0, 1), np.random.randn(), self.draw()
        places = os.environ.get("STAGE"), os.getcwd(), "/plugins" in sys.path
        return draws, places, str(decimal.Decimal(1) / 3), np.geterr(), logging.root.level, len(logging.root.handlers)


class Measured(np.ndarray):
    unit = None


class Arrays:
    size = 12

    def __init__(self):
        self.flat = np.zeros(self.size)
        self.views = [self.flat[::-2], self.flat.reshape(3, -1).T[1], self.flat[2:5].view(Measured)]
        self.views[2].unit = "m"
        self.frozen = np.broadcast_to(self.flat[:4], (2, 4))
        self.times = np.zeros(4, "M8[s]")
        self.first = self.times[:1]
        self.columns = np.asfortranarray(np.arange(6).reshape(2, 3))

    def step(self):
        for view in (*self.views, self.first):
            view += 1
        sums = self.flat.sum(), self.frozen.sum()
        return sums, self.frozen.flags.writeable, self.views[2].unit, str(self.times), self.columns.tolist()


class LargeArrays(Arrays):
    size = 60_000


class Frames:
    def __init__(self):
        import pandas

        self.frame = pandas.DataFrame({"a": [1.0, 2.0]})
        self.before = self.frame.rename(columns=str.upper), self.frame["a"].reset_index(drop=True)
        self.steps = 0

    def step(self):
        self.steps += 1
        if self.steps > 2:
            self.frame.iloc[0, 0] += 1
        return [each.to_numpy().sum() for each in (self.frame, *self.before)]


class Colour(enum.Flag):
    RED = 1
    BLUE = 2


@dataclasses.dataclass(frozen=True)
class Item:
    colour: Colour
    tags: tuple = ()


@functools.cache
def square(n):
    return n * n


class Ordinary:
    def __init__(self):
        self.items = []
        self._start()

    def _start(self):
        global lock
        lock = threading.Lock()
        threading.Thread(target=lambda: time.sleep(100), daemon=True).start()

    def __setstate__(self, state):
        vars(self).update(state)
        self._start()

    def step(self):
        LOG.debug("a step")
        with lock, ThreadPoolExecutor() as pool:
            self.items.append(Item(Colour.RED | Colour.BLUE, tuple(pool.map(square, TABLE[:3]))))
        return len(set(self.items)), len(self.items), WORD.findall("a b")


class Large:
    is_paid = False

    def __init__(self):
        self.steps = 0

    def step(self):
        from store import counts

        self.steps += 1
        was_paid, Large.is_paid = Large.is_paid, True
        if self.steps > 1:  # No audit is due then.
            TABLE[-1] += counts.STEP
        return was_paid, TABLE[-1]


class Clock:
    def __init__(self):
        self.__setstate__({})

    def __setstate__(self, state):
        threading.Thread(target=self.tick, daemon=True).start()

    def __getstate__(self):
        return {"is_started": True}

    def tick(self):
        time.sleep(100)


class Delegating:
    def __init__(self):
        self.clock = Clock()

    def step(self):
        threading.Thread(target=lambda: time.sleep(0.01)).start()
        return sum(thread.daemon and "tick" in thread.name for thread in threading.enumerate())


class Training:
    def __init__(self):
        import torch

        torch.manual_seed(1)
        torch.set_default_dtype(torch.float64)
        self.model = torch.nn.Sequential(torch.nn.Linear(3, 3), torch.nn.Dropout(), torch.nn.Linear(3, 1))
        self.optimizer = torch.optim.Adam(self.model.parameters())
        self.optimizer.register_step_post_hook(self.note)
        self.schedule = torch.optim.lr_scheduler.StepLR(self.optimizer, 1)
        self.weights = self.model.state_dict()
        self.row = self.model[0].weight.detach().numpy()[1]
        self.others = [torch.empty(0), torch.ones(2, dtype=torch.bfloat16), torch.eye(2).to_sparse()]
        self.steps = self.updates = 0
        self.log = LOG

    def note(self, *_):
        self.updates += 1

    def step(self):
        import torch

        self.loss = self.model(torch.randn(8, 3)).square().mean()
        self.loss.backward()
        self.steps += 1
        if self.steps % 3 == 0:
            self.optimizer.step()
            self.schedule.step()
            self.optimizer.zero_grad()
        return self.loss.item(), self.weights["2.weight"].tolist(), self.row.tolist(), self.updates, str(self.others)


class Refused:
    def step(self):
        pass


class Graph(Refused):
    refused = "self.scores[0] is a tensor whose autograd graph"

    def __init__(self):
        import torch

        self.scores = [torch.ones(1, requires_grad=True).exp()]

    def learn(self):
        sum(self.scores).backward()


class Ticking(Refused):
    refused = "the thread that runs tick()"

    def __init__(self):
        threading.Thread(target=self.tick, daemon=True).start()

    def tick(self):
        time.sleep(100)


class Polling(Refused):
    refused = "the asyncio task that runs poll()"

    def __init__(self):
        asyncio.get_running_loop().create_task(self.poll())

    async def poll(self):
        await asyncio.sleep(100)


class Mapped(Refused):
    refused = "self.rows lies in shared or mapped memory"

    def __init__(self):
        self.rows = np.memmap("rows", "u1", "w+", shape=4)


class Locking:
    refused = "the global lock has changed, and cannot be pickled"

    def step(self):
        global lock
        lock = threading.Lock()


class Importing:
    refused = "the global store.counts.last is state in a module"

    def step(self):
        from store import counts

        counts.take()


class ImportingByName:
    refused = "the global store.counts.SEEN is state in a module"

    def step(self):
        seen = importlib.import_module("store.counts").SEEN
        seen.add(1)


class Making:
    refused = "self.kind has a class that a module has made"

    def step(self):
        from store.counts import Small

        self.kind = Small()


class Reloading:
    refused = "shelf was reloaded"

    def step(self):
        importlib.reload(shelf)


class Writing(Refused):
    refused = "self.journal is an open file"

    def __init__(self):
        self.journal = open("journal", "w+")


class Viewing(Refused):
    refused = "self.names is a view"

    def __init__(self):
        self.ages = {}
        self.names = self.ages.keys()


class Addressing(Refused):
    refused = "self.by_id has the id()"

    def __init__(self):
        self.by_id = {id(each): each for each in ([], [])}


class Signalled(Refused):
    refused = "a signal handler would be lost"

    def __init__(self):
        signal.signal(signal.SIGUSR1, print)


def answers(cls, crashes):
    actor = raygo.remote(checkpoint=True, max_concurrency=1)(cls).remote()
    got = []
    for step in range(6):
        if step in crashes:
            raygo.kill(actor, no_restart=False)
        got.append(raygo.get(actor.step.remote()))
    return got


def outcome(cls):
    if not hasattr(cls, "refused"):
        return {"crashed": answers(cls, crashes=(2, 4)), "whole": answers(cls, crashes=())}
    error = raygo.remote(checkpoint=True, max_concurrency=1)(cls).remote().step.remote().future().exception()
    return {"refused": cls.refused, "error": str(error)}


def main():
    raygo.init("local", num_cpus=1)
    print(json.dumps({name: outcome(globals()[name]) for name in sys.argv[1:]}))


if __name__ == "__main__":
    main()
