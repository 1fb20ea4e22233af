"""A confidence interval by resampling. All tasks read one array. Needs numpy and tqdm."""

import numpy as np
from numpy.typing import NDArray

import raygo
from raygo.util import progress


@raygo.remote
def resampled_median(data: NDArray[np.float64], seed: int) -> float:
    """Reads data where it lies in shared memory."""
    return float(np.median(np.random.default_rng(seed).choice(data, len(data))))


latencies = raygo.put(np.random.default_rng(0).lognormal(3, 1, 50_000))  # stored once, not once a call
medians = progress([resampled_median.remote(latencies, seed) for seed in range(200)], desc="resampling")
low, high = np.percentile(medians, [2.5, 97.5])
print(f"the median is between {low:.1f} and {high:.1f} ms, with 95 % confidence")
