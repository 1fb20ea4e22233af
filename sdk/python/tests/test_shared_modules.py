"""Workers share the modules that their fork server has imported, and behave as if each had imported them."""

import fcntl
import functools
import os
import subprocess
import sys

import pytest
from peers import Cluster, write

pytestmark = pytest.mark.linux("templates")

PROGRAM = """
raygo.init(runtime_env={"shared_modules": ["model"]})

def evaluate(expression):
    import model
    return eval(expression, vars(model))

@raygo.remote
class Actor:
    def run(self, expression):
        return evaluate(expression)

def in_new_actors(expression, **options):
    actors = [Actor.options(**options).remote() for _ in range(2)]
    return raygo.get([actor.run.remote(expression) for actor in actors])

def loads(**options):
    return len(set(in_new_actors("LOADER", **options)))

def edit(name, text):
    with open(os.path.join(sys.path[0], name), "a") as file:
        file.write(text)
"""
MODEL = "import os\nLOADER, WEIGHTS = os.getpid(), os.path.dirname(__file__) + '/weights'\n"
STARTS_CUDA = "import sys, types\nsys.modules['torch.cuda'] = types.SimpleNamespace(is_initialized=lambda: True)"


@pytest.fixture(scope="module")
def peer():
    with Cluster() as cluster:
        yield cluster.add("--num-gpus=2", cpus=4)


def drive(peer, folder, module, script):
    write(folder, {"model.py": MODEL + module})
    return peer.drive(folder, PROGRAM + "if True:" + script)


def test_tasks_and_actors_share_one_import(peer, tmp_path):
    script = """
    assert len({*in_new_actors("LOADER"), raygo.get(raygo.remote(evaluate).remote("LOADER"))}) == 1
    assert in_new_actors("FILE.read()") == ["bc", "bc"]
    """
    write(tmp_path, {"weights": "abc"})
    module = "import io\nRAW = open(WEIGHTS, 'rb', 0)\nRAW.read(1)\nFILE = io.TextIOWrapper(RAW)\nprint('loading')"
    assert drive(peer, tmp_path, module, script).stderr.count("loading") == 1


def test_a_progress_bar_is_no_obstacle_and_workers_can_make_locks(peer, tmp_path):
    module = "import multiprocessing, tqdm\nmultiprocessing.set_start_method('spawn')\nlist(tqdm.tqdm(range(3)))"
    script = """
    assert loads() == 1
    assert in_new_actors("multiprocessing.Lock().acquire() and len(list(tqdm.tqdm(range(3))))") == [3, 3]
    """
    assert "leaked" not in drive(peer, tmp_path, module, script).stderr


def test_new_workers_get_edits_and_still_share(peer, tmp_path):
    script = """
    assert in_new_actors("TEXT + helper.TEXT") == ["ax"] * 2
    edit("weights", "b")
    assert in_new_actors("TEXT + helper.TEXT") == ["abx"] * 2
    edit("helper.py", " + 'y'")
    assert in_new_actors("TEXT + helper.TEXT") == ["abxy"] * 2
    assert loads() == 1
    """
    write(tmp_path, {"weights": "a", "helper.py": "TEXT = 'x'"})
    drive(peer, tmp_path, "import helper\nTEXT = open(WEIGHTS).read()", script)


def test_a_module_that_the_driver_does_not_import_reaches_another_machine(tmp_path):
    with Cluster() as cluster:
        front = cluster.add(cpus=0)
        cluster.add(f"--hide={tmp_path}", cpus=2)
        drive(front, tmp_path, "", " assert loads(num_cpus=1) == 1")


@pytest.mark.long
@pytest.mark.parametrize(("seed", "distinct"), [(None, 2), (7, 1)])
def test_only_seeded_generators_repeat(peer, tmp_path, seed, distinct):
    module = f"""import random, numpy.random as nr
if {seed}:
    random.seed({seed})
    nr.seed({seed})
ALL = random, nr, random.Random({seed}), nr.default_rng({seed}), nr.RandomState({seed})
"""
    script = f"""
    drawn = in_new_actors("[each.random() for each in ALL]")
    assert [len(set(pair)) for pair in zip(*drawn)] == [{distinct}] * 5, drawn
    assert loads() == 1
    """
    drive(peer, tmp_path, module, script)


@pytest.mark.long_after_first
@pytest.mark.parametrize(
    ("module", "options", "reason"),
    [
        ("import concurrent.futures as f\nPOOL = f.ThreadPoolExecutor()\nPOOL.submit(int)", "", "started a thread"),
        ("import socket\nPAIR = socket.socketpair()", "", "they keep socket"),
        ("import multiprocessing\nLOCK = multiprocessing.get_context('fork').Lock()", "", "since they"),
        ("import raygo\nraygo.put(1)", "", "used the job"),
        ("import atexit\natexit.register(print)", "", "model has registered an exit handler"),
        ("import weakref\nweakref.finalize(os, print)", "", "model has registered an exit handler"),
        ("import tempfile\nos.close(tempfile.mkstemp()[0])", "", "they have made"),
        ("import random\nrandom.setstate(random.Random(1).getstate())", "", "the state of a random generator"),
        ("import numpy.random as nr\nBITS = nr.PCG64(1).jumped()", "", "the state of a random generator"),
        ("import numpy.random as nr\nnr.set_state(nr.get_state())", "", "the state of a random generator"),
        ("from numpy.random import SeedSequence as Root\nROOT = Root()", "", "the state of a random generator"),
        ("import numpy.random as nr\nROOT = nr.SeedSequence(pool_size=8)", "", "the state of a random generator"),
        (STARTS_CUDA, "num_gpus=0.5", "initialised CUDA"),
        ("import multiprocessing\nLOCK = multiprocessing.get_context('spawn').Lock()", "", "since they"),
    ],
)
def test_an_unsafe_fork_is_refused_with_its_reason(peer, tmp_path, module, options, reason):
    said = drive(peer, tmp_path, module, f" assert loads({options}) == 2").stderr
    assert reason in said and said.count("by itself") == 1


def test_a_missing_module_fails_the_call(peer, tmp_path):
    script = """
    try:
        raygo.get(raygo.remote(runtime_env={"shared_modules": ["modle"]})(lambda: 1).remote())
    except Exception as error:
        print(error)
    """
    assert "No module named 'modle'" in drive(peer, tmp_path, "", script).stdout


@pytest.mark.long
def test_a_cached_function_declares_what_the_import_has_read(peer, tmp_path):
    script = """
    @raygo.remote(memoize="v1", inputs=[INPUT])
    def predict():
        import model
        return model.TEXT, time.time()

    print(*raygo.get(predict.remote()))
    """
    module, runs = "TEXT = open(WEIGHTS).read()", []
    for weights in ("old", None, "new"):
        write(tmp_path, {"weights": weights} if weights else {})
        runs.append(drive(peer, tmp_path, module, script.replace("INPUT", repr(str(tmp_path / "weights")))).stdout)
    assert runs[0] == runs[1] and runs[2].startswith("new")
    assert "weights, which inputs does not list" in drive(peer, tmp_path, module, script.replace("INPUT", "")).stderr


def test_no_result_is_stored_under_an_input_that_has_changed_since_the_import(peer, tmp_path):
    script = """
    first = raygo.remote(memoize="v1", inputs=[PATH])(lambda: evaluate("TEXT"))
    second = raygo.remote(memoize="v1", inputs=[PATH])(lambda: evaluate("TEXT"))
    if open(PATH).read() == "1":
        raygo.get(first.remote())
        edit("weights", "2")
    print(raygo.get(second.remote()))
    """.replace("PATH", repr(str(tmp_path / "weights")))
    module = "import subprocess\nTEXT = subprocess.getoutput(f'cat {WEIGHTS}')"
    write(tmp_path, {"weights": "1"})
    drive(peer, tmp_path, module, script)
    assert drive(peer, tmp_path, module, script).stdout == "12\n"


def test_cached_functions_share_one_import_but_no_worker(peer, tmp_path):
    script = """
    first = raygo.remote(memoize="v1", inputs=["a"])(lambda: evaluate("LOADER, os.getpid()"))
    second = raygo.remote(memoize="v1", inputs=["b"])(lambda: evaluate("LOADER, os.getpid()"))
    loaders, workers = zip(raygo.get(first.remote()), raygo.get(second.remote()))
    assert (len(set(loaders)), len(set(workers))) == (1, 2)
    """
    drive(peer, tmp_path, "", script)


def test_a_descriptor_that_the_peer_has_inherited_is_no_obstacle(tmp_path, monkeypatch):
    with Cluster() as cluster, open(tmp_path / "lock", "w") as lock:
        descriptor = fcntl.fcntl(lock, fcntl.F_DUPFD, 100)
        with monkeypatch.context() as patch:
            patch.setattr(subprocess, "Popen", functools.partial(subprocess.Popen, pass_fds=[descriptor]))
            peer = cluster.add()
        os.close(descriptor)
        drive(peer, tmp_path, "", " assert loads() == 1")


def test_each_worker_has_its_own_temporary_folder(peer, tmp_path):
    module = "import tempfile\nFOLDER = tempfile.TemporaryDirectory()"
    assert "they have made" in drive(peer, tmp_path, module, "assert len({*in_new_actors('FOLDER.name')}) == 2").stderr


@pytest.mark.long
@pytest.mark.parametrize(("generator", "imports"), [("np.random", 1), ("np.random.RandomState(1)", 2)])
def test_a_seed_of_none_is_no_seed(peer, tmp_path, generator, imports):
    module = f"import numpy as np\nRNG = {generator}\nRNG.seed(None)\nRNG.randn(200_001)"
    drive(peer, tmp_path, module, f"assert len({{*in_new_actors('RNG.randn()')}}) == 2 and loads() == {imports}")


@pytest.mark.long
@pytest.mark.parametrize(
    ("library", "imports"),
    [
        ("FOLDER = tempfile.TemporaryDirectory(); atexit.register(print)", 1),
        ("atexit.register(os.rmdir, tempfile.mkdtemp())", 2),
    ],
)
def test_a_library_is_shared_unless_its_handler_may_remove_its_files(peer, tmp_path, library, imports):
    module = f"import atexit, tempfile, numpy\nSCOPE = dict(globals(), __name__='numpy')\nexec({library!r}, SCOPE)"
    drive(peer, tmp_path, module, f"assert loads() == {imports}")


def test_a_frozen_generator_is_seeded_anew(peer, tmp_path):
    module = "import gc, numpy as np\nRNG = np.random.default_rng()\ngc.freeze()"
    drive(peer, tmp_path, module, "assert len({*in_new_actors('RNG.random()')}) == 2 and loads() == 1")


@pytest.mark.parametrize(("seeding", "distinct"), [("", 2), ("torch.seed()", 2), ("torch.manual_seed(1 << 40)", 1)])
def test_torch_keeps_only_a_chosen_seed(peer, tmp_path, seeding, distinct):
    pytest.importorskip("torch")
    script = f"assert len({{*in_new_actors('torch.initial_seed()')}}) == {distinct}"
    drive(peer, tmp_path, f"import torch\n{seeding}", script)


def test_a_generator_of_torch_with_a_drawn_seed_is_not_shared(peer, tmp_path):
    pytest.importorskip("torch")
    drive(
        peer,
        tmp_path,
        "import gc, torch\nALL = {1: (torch.Generator(),)}\nALL[1][0].seed()\ngc.collect()",
        "assert loads() == 2",
    )


def test_the_search_for_generators_enters_a_shared_table_once():
    script = """
import gc
from raygo._worker._shared import _seeds

label = object()
rows = [(label,)] * 1000
gc.collect()
assert sum(each is label for each in _seeds._untracked()) < 10
"""
    subprocess.run([sys.executable, "-c", script], check=True)


def test_a_copy_of_a_generator_stays_equal_to_it(peer, tmp_path):
    module = "import copy, numpy as np\nA = np.random.default_rng()\nB = copy.deepcopy(A)"
    drive(peer, tmp_path, module, "(a, b), (c, d) = in_new_actors('A.random(), B.random()'); assert a == b != c == d")
