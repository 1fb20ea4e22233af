# Needs: ray[tune]
"""Ray Tune: a grid under ASHA with checkpoints; a trial that fails is resumed by Tuner.restore."""

import json
import os
import tempfile
import time

import ray
from ray import tune
from ray.tune.schedulers import ASHAScheduler

STEPS = 8


def objective(config):
    first = 0
    if checkpoint := tune.get_checkpoint():
        with checkpoint.as_directory() as folder, open(f"{folder}/state.json") as file:
            first = json.load(file)["step"] + 1
    for step in range(first, STEPS):
        if step == 3 and config["a"] == 3 and os.path.exists(config.get("trap", "")):
            raise RuntimeError("this trial fails on purpose")
        with tempfile.TemporaryDirectory() as folder:
            with open(f"{folder}/state.json", "w") as file:
                json.dump({"step": step}, file)
            score = (step + 1) * (10 - abs(config["a"] - 3) - config["b"])
            tune.report({"score": score, "first": first}, checkpoint=tune.Checkpoint.from_directory(folder))


began = time.monotonic()
ray.init(num_cpus=2, include_dashboard=False)
print(f"step init: {time.monotonic() - began:.2f} s")
with tempfile.TemporaryDirectory() as storage:
    began = time.monotonic()
    results = tune.Tuner(
        objective,
        param_space={"a": tune.grid_search([3, 2, 1, 0]), "b": tune.grid_search([0, 1])},
        tune_config=tune.TuneConfig(
            metric="score", mode="max", scheduler=ASHAScheduler(max_t=STEPS, reduction_factor=2)
        ),
        run_config=tune.RunConfig(name="grid", storage_path=storage, verbose=0),
    ).fit()
    best = results.get_best_result()
    assert len(results) == 8 and not results.errors, results.errors
    assert (best.config["a"], best.config["b"], best.metrics["score"]) == (3, 0, 10 * STEPS), best
    assert any(result.metrics["training_iteration"] < STEPS for result in results), "ASHA stopped no trial"
    with best.checkpoint.as_directory() as folder:
        assert os.path.exists(f"{folder}/state.json")
    print(f"step grid: {time.monotonic() - began:.2f} s")

    began = time.monotonic()
    trap = f"{storage}/trap"
    open(trap, "w").close()
    results = tune.Tuner(
        objective,
        param_space={"a": tune.grid_search([2, 3]), "b": 0, "trap": trap},
        run_config=tune.RunConfig(name="again", storage_path=storage, verbose=0),
    ).fit()
    assert results.num_errors == 1
    os.remove(trap)
    results = tune.Tuner.restore(f"{storage}/again", objective, resume_errored=True).fit()
    best = results.get_best_result("score", "max")
    assert not results.errors and (best.metrics["score"], best.metrics["first"]) == (10 * STEPS, 3), best
    print(f"step restore: {time.monotonic() - began:.2f} s")
print("PASS")
