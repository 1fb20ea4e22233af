"""Count primes on every core: python quickstart.py."""

import math

import raygo


@raygo.remote
def count_primes(start: int, stop: int) -> int:
    """Runs in a worker process."""
    return sum(all(n % d for d in range(2, math.isqrt(n) + 1)) for n in range(max(2, start), stop))


@raygo.remote
def total(*counts: int) -> int:
    """Starts when its arguments are there: refs arrive as their values."""
    return sum(counts)


parts = [count_primes.remote(start, start + 10_000) for start in range(0, 100_000, 10_000)]
print(raygo.get(total.remote(*parts)), "primes below 100,000")
