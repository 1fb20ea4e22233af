"""The manual's Python, and its shell lines that call raygo, run unless NOT_RUN says what they lack."""

import os
import re
import sys
import textwrap
from pathlib import Path

import pytest
from peers import Cluster, run, write

ROOT = Path(__file__).resolve().parents[3]
PAGES = [ROOT / "README.md", ROOT / "sdk/python/README.md", *sorted(ROOT.glob("docs/*/*.md"))]
PAGES.remove(ROOT / "docs/learn/tutorial.md")  # its steps build on each other, so test_tutorial.py runs them
PAGES.remove(ROOT / "docs/learn/go-tutorial.md")  # it needs a Go module; internal/rigs/examples runs its program
PAGES.remove(ROOT / "docs/cluster/places.md")  # it needs routers; .ci/routers runs it

# What the Python of a page leaves to its reader, and what must hold after it.
AROUND = {
    "docs/learn/jobs.md": (
        "",
        "assert best == 0.01 and raygo.get(epoch.remote(0, 1)) is None\n"
        "assert raygo.get(raygo.ObjectRef(bytes.fromhex(object_id))) == 499999500000",
    ),
    "docs/learn/python-clusters.md": (
        """
        import raygo
        png = bytes(500)
        """,
        "assert len(raygo.get(small)) == 128",
    ),
    "docs/reference/ray-compatibility.md": (
        """
        import raygo as ray
        download = embedding_of = lambda text: text
        urgent_url, model = "u", bytes(200_000)
        """,
        "assert ray.get([fetch.remote('a'), embed.remote('b'), weights]) == ['a', 'b', model]",
    ),
}

NOT_RUN = {
    "other machines; .ci/slurm has some": r"\b(raygo up|raygo down|srun|kubectl|INVITE|PEER)\b|raygo-peer --join-file",
    "an index of packages": r'"pip":',
    "Ray's wheel; test_libraries.py runs them": r"\bray(\.| import )(data|rllib|serve|train|tune)\b",
    "a model; test_examples.py has a stand-in": r"\bencoder\b",
    "a Go module of the user's": r"\./cmd/",
    "a person to end it": r"dashboard|^raygo-peer --| raygo-peer$",
    "a task that runs, or is at a breakpoint": r"^raygo (stack TASK|debug|debug TASK)$",
    "a job that runs; test_debugging.py has one": r"^raygo profile ",
    "a peer that may leave; test_drain.py has one": r"^raygo drain ",
    "an actor or a placement group that lives": r"\b(ACTOR|GROUP_ID|GROUP|ID)\b",
    "half a minute": r"--seconds 30",
    "other programs": r"\bsox\b|\| less$",
    "nothing, but .ci/run runs it": r"raygo (bench|demo)",
}

# Only lines that call raygo run. Others, such as those that install a service, would change this machine.
CALL = re.compile(r"(^|[;|] )(\w+=\S+ )*raygo(-peer)? ")

TRAIN = """
    import pathlib, ray
    print(ray.get(ray.remote(lambda: "trained").remote()))
    pathlib.Path("plots").mkdir(exist_ok=True)
    for name in ("model.pt", "plots/loss.png"):
        pathlib.Path(name).write_text(name)
"""


def runs(example):
    return not any(re.search(pattern, example) for pattern in NOT_RUN.values())


def python_of(page):
    return [block for block in re.findall(r"```python\n(.*?)```", page.read_text(), re.DOTALL) if runs(block)]


def commands_of(page):
    prose = re.sub(r"```.*?```", "", page.read_text(), flags=re.DOTALL)
    lines = [re.sub(r"\s+# .*", "", line) for line in re.findall(r"^    (\S.*)", prose, re.MULTILINE)]
    return [line for line in lines if CALL.search(line) and runs(line)]


def pages_with(examples):
    return [str(page.relative_to(ROOT)) for page in PAGES if examples(page)]


@pytest.fixture(scope="module")
def peer():
    with Cluster() as cluster:
        key = cluster.dir / "key"
        run("raygo", "cluster", "create", key)
        yield cluster.add(f"--cluster-key={key}", f"--record={cluster.dir}/peer.txt", "--http=127.0.0.1:0", cpus=4)


# test_examples.py runs python.md, and checks what it prints.
@pytest.mark.parametrize("page", [page for page in pages_with(python_of) if page != "docs/learn/python.md"])
def test_python(page, peer, tmp_path):
    before, after = AROUND.get(page, ("", ""))
    script = "\n".join([textwrap.dedent(before), *python_of(ROOT / page), after])
    script = re.sub(r"^(\w+)\.init\(", r"\1.shutdown(); \1.init(", script, flags=re.MULTILINE)  # the next program
    write(tmp_path, {"main.py": script})
    (tmp_path / "images").symlink_to(Path(__file__).parent / "testdata/images")
    run(sys.executable, "main.py", cwd=tmp_path, env=peer.env)


@pytest.fixture
def words(peer, tmp_path_factory):
    """What the capitals in commands stand for. Each page gets a job of its own, since one removes the job's files."""
    folder = write(tmp_path_factory.mktemp("job"), {"train.py": TRAIN})
    job = peer.raygo("submit", folder / "train.py").strip()
    peer.raygo("wait", job)
    tasks = peer.rows("tasks", f"--filter=job_id={job}", "--filter=func_name!=raygo.script")
    return {"JOB": job, "TASK": tasks[0]["task_id"], "FILE": str(peer.home.parent / "key"), "TOKEN": "token"}


@pytest.mark.parametrize("page", pages_with(commands_of))
def test_shell(page, peer, words, tmp_path):
    files = {"train.py": TRAIN, "scripts/train.py": TRAIN, "train.sh": "#!/bin/sh", "seeds.txt": "1", "a.log": "a"}
    write(tmp_path, files | {"main.py": TRAIN})
    (tmp_path / "train.sh").chmod(0o755)
    (tmp_path / "peer.txt").symlink_to(peer.home.parent / "peer.txt")
    (tmp_path / "sched/testdata").mkdir(parents=True)
    path = f"{Path(sys.executable).parent}{os.pathsep}{peer.env['PATH']}"
    env = peer.env | {"HOME": str(tmp_path), "XDG_DATA_HOME": str(tmp_path / "data"), "PATH": path}
    for line in commands_of(ROOT / page):
        command = re.sub(rf"\[?\b({'|'.join(words)})\b\]?", lambda word: words[word[1]], line)
        run("bash", "-o", "pipefail", "-c", command, cwd=tmp_path, env=env)
