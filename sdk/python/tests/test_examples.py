"""The examples print what they should."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from peers import run, write


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("quickstart", "9592 primes"),
        ("bootstrap", "the median is between 19."),
        ("duplicates", "a = c\n"),
        ("long_training", "peers: 1"),
        ("grid_search", "{'C': 10, 'gamma': 0.001}"),
    ],
)
def test_example(name, expected, tmp_path):
    for file, text in {"a": "same", "b": "other", "c": "same"}.items():
        (tmp_path / file).write_text(text)
    script = Path(__file__).resolve().parents[1] / "examples" / f"{name}.py"
    assert expected in subprocess.check_output([sys.executable, script], cwd=tmp_path, text=True, timeout=300)


@pytest.mark.long
def test_a_sort_beyond_the_stores_outlasts_a_peer(tmp_path):
    script = Path(__file__).resolve().parents[1] / "examples/big_sort.py"
    printed = subprocess.check_output([sys.executable, script, "0.4"], cwd=tmp_path, text=True, timeout=300)
    assert "sorted and checked 0.4 GB" in printed


def test_the_snippets_of_the_guide_run(tmp_path):
    guide = (Path(__file__).resolve().parents[3] / "docs/learn/python.md").read_text()
    script = tmp_path / "guide.py"
    script.write_text("\n".join(re.findall(r"```python\n(.*?)```", guide, re.DOTALL)))
    done = subprocess.run([sys.executable, script], cwd=tmp_path, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stderr
    assert "return a // b, a % b" in done.stdout
    assert "2/2" in done.stderr


def test_the_search_of_texts_with_a_stand_in_model(tmp_path):
    model = """
    class SentenceTransformer:
        def __init__(self, name, device): pass
        def encode(self, texts, **options): return [[float("cat" in text)] for text in texts]
    """
    write(tmp_path, {"sentence_transformers.py": model, "a.txt": "a dog\n\n" * 40 + "a cat"})
    script = Path(__file__).resolve().parents[1] / "examples/embed/main.py"
    done = run(sys.executable, script, tmp_path, "cat", env=os.environ | {"PYTHONPATH": str(tmp_path)})
    assert done.stdout.startswith("1.00 a.txt: a cat")
