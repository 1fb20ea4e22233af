"""Values that do not fit the object store are mapped from disk."""

import subprocess
import sys
import textwrap


def test_every_use_of_a_value_larger_than_the_store(tmp_path):
    program = """
        import subprocess, sys
        import numpy as np
        import raygo as ray

        context = ray.init(num_cpus=2, object_store_memory=8 << 20, namespace="shop")
        large = np.arange(2 << 20)

        @ray.remote(checkpoint=True, max_restarts=1)
        class Stock:
            def __init__(self, array):
                self.array = array
            def add(self, array):
                self.array = self.array + array
                return self.array

        @ray.remote
        def items(array):
            yield from (array + 1, array + 2)

        kept = ray.get(ray.put(large))
        assert np.array_equal(kept, large) and not kept.flags.writeable
        assert [ray.get(item)[-1] - large[-1] for item in items.remote(large)] == [1, 2]
        parts = [ray.put(part) for part in np.split(large, 16)]
        assert np.array_equal(ray.get(ray.remote(lambda *all: np.concatenate(all)).remote(*parts)), large)
        assert np.array_equal(np.concatenate(ray.get(parts)), large)

        stock = Stock.options(name="stock").remote(large)
        assert np.array_equal(ray.get(stock.add.remote(large)), 2 * large)
        ray.kill(stock, no_restart=False)
        other_job = (
            "import sys, numpy as np, raygo as ray; ray.init(sys.argv[1], namespace='shop'); a = np.arange(2 << 20);"
            "assert np.array_equal(ray.get(ray.get_actor('stock').add.remote(a)), 3 * a)"
        )
        subprocess.run([sys.executable, "-c", other_job, context["address"]], check=True)
        ray.shutdown()
        assert np.array_equal(kept, large)
    """
    (tmp_path / "main.py").write_text(textwrap.dedent(program))
    subprocess.run([sys.executable, "main.py"], cwd=tmp_path, check=True, timeout=300)
