# Needs: ray[train] torch
"""Ray Train: two workers fit a line with DDP over gloo. One dies once, and the run goes on from a checkpoint."""

import os
import sys
import tempfile

import numpy as np
import ray
import ray.data
import ray.train
import torch
from ray.train.torch import TorchTrainer, prepare_model

EPOCHS = 4


def loop(config):
    context = ray.train.get_context()
    assert torch.distributed.get_backend() == "gloo" and context.get_world_size() == 2
    model, first = torch.nn.Linear(1, 1), 0
    if checkpoint := ray.train.get_checkpoint():
        with checkpoint.as_directory() as folder:
            state = torch.load(f"{folder}/model.pt")
        model.load_state_dict(state["model"])
        first = state["epoch"] + 1
    model = prepare_model(model)
    optimizer = torch.optim.SGD(model.parameters(), lr=0.3)
    for epoch in range(first, EPOCHS):
        if epoch == 2 and context.get_world_rank() == 1 and os.path.exists(config["trap"]):
            os.remove(config["trap"])
            os._exit(1)
        for batch in ray.train.get_dataset_shard("train").iter_torch_batches(batch_size=64, dtypes=torch.float32):
            loss = torch.nn.functional.mse_loss(model(batch["x"][:, None]), batch["y"][:, None])
            optimizer.zero_grad()
            loss.backward()
            optimizer.step()
        with tempfile.TemporaryDirectory() as folder:
            torch.save({"model": model.module.state_dict(), "epoch": epoch}, f"{folder}/model.pt")
            checkpoint = ray.train.Checkpoint.from_directory(folder) if context.get_world_rank() == 0 else None
            ray.train.report({"loss": loss.item(), "epoch": epoch, "first": first}, checkpoint=checkpoint)


ray.init(num_cpus=4, include_dashboard=False)
ray.data.DataContext.get_current().enable_progress_bars = False
x = np.random.default_rng(0).uniform(-1, 1, 2048)
crash = "--no-crash" not in sys.argv
with tempfile.TemporaryDirectory() as storage:
    if crash:
        open(f"{storage}/trap", "w").close()
    result = TorchTrainer(
        loop,
        train_loop_config={"trap": f"{storage}/trap"},
        datasets={"train": ray.data.from_items([{"x": each, "y": 3 * each + 1} for each in x], override_num_blocks=4)},
        scaling_config=ray.train.ScalingConfig(num_workers=2),
        run_config=ray.train.RunConfig(storage_path=storage, failure_config=ray.train.FailureConfig(max_failures=1)),
    ).fit()
    with result.checkpoint.as_directory() as folder:
        weights = torch.load(f"{folder}/model.pt")["model"]
    assert abs(weights["weight"].item() - 3) < 0.01 and abs(weights["bias"].item() - 1) < 0.01, weights
    assert result.metrics["epoch"] == EPOCHS - 1 and (result.metrics["first"] > 0) == crash, result.metrics
print("PASS")
