"""Trains a model in an actor that outlives its machines.

    raygo up --slurm --max 1 -- --time 30:00
    raygo run long_training.py --steps 10000 --pause 1

When an allocation ends, the trainer moves to the next one with its weights and its random state. So the result is the
same as that of `python long_training.py --steps 10000`.
"""

import argparse
import math
import random
import time

import raygo as ray


@ray.remote(num_cpus=1, checkpoint=True)
class Trainer:
    """Logistic regression by stochastic gradient descent."""

    def __init__(self) -> None:
        self.random = random.Random(1)
        self.weights = [0.0, 0.0, 0.0]

    def step(self, pause: float) -> str:
        """Learn from one batch, and return the peer that did so."""
        for _ in range(32):
            point = [1.0, self.random.gauss(0, 1), self.random.gauss(0, 1)]
            label = 2 * point[1] - point[2] + self.random.gauss(0, 1) > 0
            error = label - 1 / (1 + math.exp(-sum(w * x for w, x in zip(self.weights, point, strict=True))))
            self.weights = [w + 0.01 * error * x for w, x in zip(self.weights, point, strict=True)]
        time.sleep(pause)
        return ray.get_runtime_context().get_node_id()

    @ray.method(read_only=True)
    def result(self) -> list[float]:
        """Return the weights."""
        return self.weights


parser = argparse.ArgumentParser()
parser.add_argument("--steps", type=int, default=200)
parser.add_argument("--pause", type=float, default=0, help="seconds in each step, to stand for a larger model")
args = parser.parse_args()

trainer = Trainer.remote()
peers = ray.get([trainer.step.remote(args.pause) for _ in range(args.steps)])
print("weights:", ray.get(trainer.result.remote()))
print("peers:", len(set(peers)))
