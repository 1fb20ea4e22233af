"""Tasks and actors use names that their script has imported lazily."""

import sys

import pytest
from peers import run, write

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


@pytest.mark.skipif(sys.version_info < (3, 15), reason="lazy imports came with Python 3.15")
def test_a_lazy_name_is_imported_or_fails_where_it_is_used(tmp_path):
    write(tmp_path, {"main.py": SCRIPT, "own.py": "VALUE = 7"})
    assert run(sys.executable, tmp_path / "main.py").stdout == '["a", "b", 7] 1/2\nTrue\nTrue\n'
