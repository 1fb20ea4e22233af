"""Workers that would all draw the same random numbers cause a warning, and others none."""

import re
import sys
from unittest import mock

from numpy.random import rand
from peers import run, write

import raygo

PROGRAM = """
    import numpy as np
    import raygo, seeded
    from numpy.random import rand
    from random import randint, seed

    rng = np.random.default_rng()

    def imported(_): return rand()
    def by_a_helper(_): return imported(_)
    def captured(_): return rng.random()
    def given(generator): return generator.random()
    def of_a_module(_): return seeded.draw()
    class Player:
        def __init__(self, _): self.luck = randint(1, 6)

    def through_the_module(_): return np.random.rand()
    def seeding(number): seed(number); return randint(1, 6)
    def given_its_own(generator): return generator.random()
    def not_drawing(_): return seeded.double(1)
    def only_once(_): return rand()

    raygo.init("local", num_cpus=1)
    arguments = {given: [rng] * 3, given_its_own: rng.spawn(2), only_once: [1]}
    for each in {
        imported, by_a_helper, captured, of_a_module, Player, through_the_module, seeding, not_drawing, *arguments
    }:
        remote = raygo.remote(each)
        for argument in arguments.get(each, range(3)):
            remote.remote(argument)
"""
SEEDED = """
    import random
    random.seed(7)
    def draw(): return random.random()
    def double(x): return 2 * x
"""


def test_each_function_whose_draws_repeat_is_named_once(tmp_path):
    said = run(sys.executable, write(tmp_path, {"main.py": PROGRAM, "seeded.py": SEEDED}) / "main.py").stderr
    named = sorted(re.findall(r"all workers of (\w+) draw the same", said))
    assert named == ["Player", "by_a_helper", "captured", "given", "imported", "of_a_module"]


def test_the_caller_is_told_of_a_generator_that_it_has_captured(session):
    @raygo.remote
    def draw():
        return rand()

    with mock.patch("raygo._calls._notices.warn") as warn:  # caplog would not see an actor's process
        raygo.get([draw.remote(), draw.remote()])
    assert "draw the same random numbers" in warn.call_args.args[0]
