"""Tasks and actors use names that their script or their modules have imported lazily."""

import sys

import pytest
from peers import Cluster, run, write
from test_cache import Project

from raygo._env import _own

pytestmark = pytest.mark.skipif(sys.version_info < (3, 15), reason="lazy imports came with Python 3.15")

SCRIPT = """
    import raygo
    lazy import json
    lazy import xml.dom.minidom
    lazy import xml.etree.ElementTree
    lazy from fractions import Fraction
    lazy import own
    lazy import absent.part
    lazy from absent.part import name

    @raygo.remote
    def task(optional=None):
        if optional:
            return absent.part if optional == "module" else name
        tags = [xml.etree.ElementTree.fromstring("<a/>").tag, xml.dom.minidom.parseString("<b/>").firstChild.tagName]
        return json.dumps([*tags, own.VALUE])

    @raygo.remote(checkpoint=True)
    class Actor:
        def half(self):
            return str(Fraction(1, 2))

    print(*raygo.get([task.remote(), Actor.remote().half.remote()]))
    for optional in "module", "name":
        print(isinstance(task.remote(optional).future().exception(), ModuleNotFoundError))
"""


def test_a_lazy_name_is_imported_or_fails_where_it_is_used(tmp_path):
    write(tmp_path, {"main.py": SCRIPT, "own.py": "VALUE = 7"})
    assert run(sys.executable, tmp_path / "main.py").stdout == '["a", "b", 7] 1/2\nTrue\nTrue\n'


@pytest.mark.long
def test_the_cache_follows_a_module_s_lazy_imports(tmp_path):
    project = Project(tmp_path)
    library = """
        lazy import json
        lazy import absent
        lazy import pkg.rates
        lazy import pkg.names
        lazy from fees import FEE
        lazy import app
        def title(): return pkg.names.TITLE
        def price(): return json.dumps([pkg.rates.rate(), FEE, app.tax.TAX]) or absent
    """
    script = "import lib\n%s\nprint(raygo.get(cached(lambda: ran('price') or lib.price()).remote()))"
    write(tmp_path, {"lib.py": library, "pkg/__init__.py": "", "pkg/names.py": "TITLE = 'a'"})
    write(tmp_path, {"app/__init__.py": "lazy from . import tax"})
    steps = [
        (1, 1, 1, ["price"]),
        (1, 1, 1, []),
        (22, 1, 1, ["price"]),
        (22, 33, 1, ["price"]),
        (22, 33, 44, ["price"]),
    ]
    for before in "", "lib.title(), lib.app":
        for rate, fee, tax, calls in steps:
            write(tmp_path, {"app/tax.py": f"TAX = {tax}"})
            write(tmp_path, {"pkg/rates.py": f"def rate(): return {rate}", "fees.py": f"FEE = {fee}"})
            assert project.run(script % before) == calls
            assert project.out == f"[{rate}, {fee}, {tax}]\n"


def test_a_checkpoint_keeps_the_lazy_names_that_the_actor_has_changed(tmp_path):
    service = """
        lazy import fractions
        lazy from store import TOTAL, STEPS
        class Actor:
            def count(self):
                global TOTAL
                STEPS.append(1)
                TOTAL += len(STEPS)
                return fractions.Fraction(TOTAL)
    """
    script = """
        import raygo, service
        actor = raygo.remote(checkpoint=True)(service.Actor).remote()
        for _ in range(2):
            print(raygo.get(actor.count.remote()))
            raygo.kill(actor, no_restart=False)
    """
    write(tmp_path, {"store.py": "TOTAL, STEPS = 0, []", "service.py": service, "main.py": script})
    done = run(sys.executable, tmp_path / "main.py")
    assert done.stdout == "1\n3\n"


def test_a_lazy_import_happens_as_it_would_without_raygo(tmp_path):
    service = """
        import os
        lazy import device, plots
        class Actor:
            def __init__(self): os.environ["DEVICE"] = "gpu1"
            def ask(self): return device.NAME or plots
    """
    script = """
        import raygo, service, text
        print(raygo.get(raygo.remote(lambda: text.clean(" a ")).remote()), text.clean(" b "))
        actor = raygo.remote(checkpoint=True)(service.Actor).remote()
        for _ in range(2):
            print(raygo.get(actor.ask.remote()))
            raygo.kill(actor, no_restart=False)
    """
    write(tmp_path, {"text/__init__.py": "lazy from .clean import clean", "text/clean.py": "clean = str.strip"})
    write(tmp_path, {"device.py": "import os\nNAME = os.environ.get('DEVICE')", "plots.py": "raise SystemExit"})
    write(tmp_path, {"service.py": service, "main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "a b\ngpu1\ngpu1\n"


def test_the_upload_has_a_folder_that_only_a_lazy_import_names(tmp_path):
    write(tmp_path, {"lib.py": "lazy from helpers.num import g\nlazy import other.text"})
    assert {"helpers", "other"} <= _own._imported_by(str(tmp_path / "lib.py"))


def test_an_alias_may_name_a_missing_module(tmp_path):
    script = """
        import raygo
        lazy from absent import Frame
        type Rows = list[Frame]
        @raygo.remote
        def count(rows: Rows): return len(rows)
        print(raygo.get(count.remote([0])))
    """
    write(tmp_path, {"main.py": script})
    assert run(sys.executable, tmp_path / "main.py").stdout == "1\n"


def test_an_upgrade_may_drop_a_lazy_import():
    service = "lazy import json\nclass Actor:\n    def ask(self): return json.dumps(VERSION)"
    script = """
        import raygo, service
        remote = raygo.remote(checkpoint=True, name="a", namespace="n", lifetime="detached", get_if_exists=True)
        actor = remote(service.Actor).remote()
        raygo.get(actor.ask.remote())
        print(raygo.get(raygo.upgrade(actor, remote(service.Actor)).ask.remote()))
    """
    with Cluster() as cluster:
        peer = cluster.add()
        for version, text in ("1", service), ("22", service.replace("lazy ", "")):
            write(cluster.shared, {"service.py": text.replace("VERSION", version)})
            assert peer.drive(cluster.shared, script).stdout == f"{version}\n"
