"""A cached call depends on the files whose content earlier calls have left in its worker, and not on their inputs.

The scripts define a cached function before they call an uncached one, which would otherwise get another worker.
"""

import textwrap

import numpy as np
import pytest
from peers import write
from test_cache import Project

from raygo._worker._cache._memory import Change, Memory


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


# Each keeps a text for each name, in another way.
STORES = {
    "entries": """
        class Lazy:
            def __init__(self, name): self.name, self.text = name, None
            def get(self):
                self.text = self.text or read(self.name)
                return self.text
        ALL = {name: Lazy(name) for name in [*map(str, range(100)), "a", "b"]}
        def find(name): return ALL[name]
        def get(name): return find(name).get()
    """,
    "closure": """
        def make():
            entries = {name: {} for name in "ab"}
            return lambda name: entries[name]
        find = make()
        def get(name):
            entry = find(name)
            return entry.get("text") or entry.setdefault("text", read(name))
    """,
    "accessor": """
        import functools
        @functools.lru_cache(1)
        def table(): return {}
        def get(name): return table().get(name) or table().setdefault(name, read(name))
    """,
    "thread": """
        import threading
        def state(local=threading.local()): return vars(local)
        def get(name): return state().get(name) or state().setdefault(name, read(name))
    """,
    "columns": """
        import pandas as pd
        TABLE = pd.DataFrame(index=[0])
        def get(name):
            if name not in TABLE:
                TABLE[name] = read(name)
            return TABLE[name][0]
    """,
    "beside a table": """
        import types
        RECORDS = [{field: n for field in range(20)} for n in range(1000)]
        STATE = types.SimpleNamespace(texts={})
        def get(name): return STATE.texts.get(name) or STATE.texts.setdefault(name, read(name))
    """,
    "cached class": """
        import functools
        @functools.lru_cache(4)
        class Model:
            def __init__(self, name): self.text = read(name)
        def get(name): return Model(name).text
    """,
}


@pytest.mark.parametrize("store", STORES)
def test_a_kept_model_counts_for_a_call_that_loads_another_in_the_same_way(project, store):
    module = "def read(name): return open(f'{name}.txt').read()" + textwrap.dedent(STORES[store])
    script = """
    import models
    both = cached(lambda: ran("both") or [models.get(name) for name in "ab"])
    raygo.get(raygo.remote(lambda: models.get("a")).remote())
    print(*raygo.get(both.remote()))
    """
    write(project.folder, {"models.py": module, "b.txt": "b"})
    for text, calls in (("1", ["both"]), ("1", []), ("22", ["both"])):
        write(project.folder, {"a.txt": text})
        assert project.run(script) == calls
        assert project.out == f"{text} b\n"


# Each has a `warm` that loads a.txt, and a `get` that opens no file.
WARMED = {
    "new global": """
        def warm():
            global model
            model = read()
        def get(): return model
    """,
    "function's attribute": """
        def warm(): get.model = read()
        def get(): return get.model
    """,
    "number": """
        SETTINGS = {"limit": 5}
        def warm(): SETTINGS["limit"] = int(read())
        def get(): return SETTINGS["limit"]
    """,
    "long list": """
        WORDS = list("abcdefghij")
        def warm(): WORDS.append(read())
        def get(): return WORDS[-1]
    """,
    "odd class": """
        class Meta(type):
            def __eq__(cls, other): return cls is other
        class Model(metaclass=Meta):
            def __init__(self): self.text = read()
        models = {}
        def warm(): models["a"] = Model()
        def get(): return models["a"].text
    """,
}


@pytest.mark.parametrize(("store", "times"), [*((store, 1) for store in WARMED), ("number", 2)])
def test_what_a_task_has_loaded_beforehand_counts(project, store, times):
    module = "def read(): return open('.'.join(['a', 'txt'])).read()" + textwrap.dedent(WARMED[store])
    script = f"""
    import models
    get = cached(lambda: ran("get") or models.get())
    warm = raygo.remote(lambda: models.warm())
    for _ in range({times}):
        raygo.get(warm.remote())
    print(raygo.get(get.remote()))
    """
    write(project.folder, {"models.py": module})
    for text, calls in (("1", ["get"]), ("1", []), ("22", ["get"])):
        write(project.folder, {"a.txt": text})
        assert project.run(script) == calls
        assert project.out == f"{text}\n"


@pytest.mark.parametrize("order", ["import models; models.get('a')", "a = read('a'); import models; models.put(a)"])
def test_a_module_that_a_call_imports_after_a_read_may_keep_a_file(project, order):
    module = """
    KEPT = {}
    def put(text): KEPT["a"] = text
    def get(name): return KEPT.get(name) or KEPT.setdefault(name, open(f"{name}.txt").read())
    """
    script = f"""
    def read(name): return open(name + ".txt").read()

    @cached
    def first():
        read("input"); {order}

    @cached
    def second():
        import models
        return models.get("a") + models.get("b")

    raygo.get(first.remote())
    print(raygo.get(second.remote()))
    """
    write(project.folder, {"models.py": textwrap.dedent(module), "input.txt": "x", "b.txt": "b"})
    for text in "1", "22":
        write(project.folder, {"a.txt": text})
        project.run(script)
        assert project.out == f"{text}b\n"


@pytest.mark.parametrize("env", [{}, {"preload_modules": ["models"]}], ids=["lazy", "preloaded"])
def test_a_file_that_is_mapped_for_writing_and_only_read_counts(project, env):
    module = f"""
    import functools, numpy as np
    load = functools.cache(lambda: np.memmap(".".join(["a", "bin"])))
    {"load()" if env else ""}
    """
    script = f"""
    raygo.shutdown()
    raygo.init("local", num_cpus=1, runtime_env={env})

    @cached
    def get(n):
        import models
        return ran(n) or int(models.load()[n])

    print([raygo.get(get.remote(n)) for n in range(2)])
    """
    write(project.folder, {"models.py": textwrap.dedent(module)})
    for text, calls in (("ab", ["0", "1"]), ("ab", []), ("cde", ["0", "1"])):
        write(project.folder, {"a.bin": text})
        assert project.run(script) == calls
        assert project.out == f"{list(text.encode()[:2])}\n"


@pytest.mark.parametrize("wait", ["time.sleep(0.5)", "None"], ids=["between calls", "in a call"])
def test_a_file_that_a_thread_reads_ahead_counts(project, wait):
    module = f"""
    import concurrent.futures, time
    pool, ahead = concurrent.futures.ThreadPoolExecutor(1), {{}}
    def read(n):
        {wait}
        text = open(f"part{{n}}").read()
        open("signs", "a").write("x")
        return text
    def step(n):
        text = ahead.pop(n).result() if n else ""
        ahead[n + 1] = pool.submit(lambda: time.sleep(0.05) or read(n + 1))
        {wait != "None"} or ahead[n + 1].result()
        return text
    """
    script = """
    import time, models
    step = cached(lambda n: models.step(n))
    warm = raygo.remote(lambda n: models.step(n))
    open("signs", "w").close()
    for n in range(2):
        raygo.get(warm.remote(n))
        while os.path.getsize("signs") <= n:
            time.sleep(0.01)
    print(raygo.get(step.remote(2)))
    """
    write(project.folder, {"models.py": textwrap.dedent(module), "part1": "a", "part3": "c"})
    for text in "1", "22":
        write(project.folder, {"part2": text})
        project.run(script)
        assert project.out == f"{text}\n"


def test_a_value_at_the_address_of_the_one_that_it_replaces_is_a_change():
    texts, models = [f"{0:1000}"], {1: object()}
    for n in range(2, 20):
        memory = Memory([texts])
        texts[0] = None
        texts[0] = f"{n:1000}"
        assert memory.change is Change.CONTENT
        memory = Memory([models])
        models.clear()
        models[n] = object()
        assert memory.change is Change.CONTENT


def test_an_array_can_be_resized_after_a_look():
    arrays = {"a": np.zeros(3)}
    memory = Memory([arrays])
    arrays["a"].resize(5, refcheck=False)
    assert memory.change is Change.NONE


def test_an_input_that_a_call_s_own_pool_reads_is_not_kept(project):
    script = """
    from concurrent.futures import ThreadPoolExecutor

    @cached
    def size(n):
        with ThreadPoolExecutor(1) as pool:
            return ran(n) or pool.submit(lambda: len(open(f"part{n}").read())).result()

    [raygo.get(size.remote(n)) for n in range(5)]
    """
    write(project.folder, {f"part{n}": "1" for n in range(5)})
    project.run(script)
    write(project.folder, {"part1": "22"})
    assert project.run(script) == ["1"]


def test_a_file_that_a_loader_makes_and_then_maps_counts(project):
    module = """
    import functools, os, numpy as np
    @functools.cache
    def load(name):
        if not os.path.exists(f"{name}.bin"):
            with open(f"{name}.bin", "w") as file:
                file.write("ab")
        return np.memmap(f"{name}.bin")
    """
    script = """
    import models
    get = cached(lambda n: int(models.load("a")[n]))
    print([raygo.get(get.remote(n)) for n in range(2)])
    """
    write(project.folder, {"models.py": textwrap.dedent(module)})
    project.run(script)
    write(project.folder, {"a.bin": "cde"})
    project.run(script)
    assert project.out == f"{list(b'cd')}\n"


def test_an_array_whose_memory_is_gone_is_not_read(project):
    module = """
    import numpy as np
    from multiprocessing.shared_memory import SharedMemory
    def total():
        global last
        n = int(open("a.txt").read())
        memory = SharedMemory(create=True, size=80)
        last = np.ndarray(10, "i8", buffer=memory.buf)
        last[:] = n
        result = int(last.sum())
        memory.close()
        memory.unlink()
        return result
    """
    write(project.folder, {"sums.py": textwrap.dedent(module), "a.txt": "3"})
    project.run("import sums; print([raygo.get(cached(lambda n: sums.total()).remote(n)) for n in (1, 2)])")
    assert project.out == "[30, 30]\n"


def test_a_lookup_in_a_table_keeps_no_file(project):
    module = """
    import pandas as pd
    RATES = pd.Series({"a": 2, "b": 3})
    def today(): return int(pd.read_csv("today.csv").currency.map(RATES).sum())
    """
    script = """
    import rates
    other = cached(lambda: ran("other"))
    raygo.get(raygo.remote(lambda: rates.today()).remote())
    raygo.get(other.remote())
    """
    write(project.folder, {"rates.py": textwrap.dedent(module)})
    for text, calls in (("a", ["other"]), ("a\nb", [])):
        write(project.folder, {"today.csv": f"currency\n{text}"})
        assert project.run(script) == calls


def test_a_file_that_only_a_library_keeps_counts_for_a_call_that_skips_it(project):
    module = """
    import os
    def get():
        if "TEXT" not in os.environ:
            os.environ["TEXT"] = open(".".join(["a", "txt"])).read()
        return os.environ["TEXT"]
    """
    script = """
    import models
    get = cached(lambda: models.get())
    raygo.get(raygo.remote(lambda: models.get()).remote())
    print(raygo.get(get.remote()))
    """
    for text in "1", "22":
        write(project.folder, {"models.py": textwrap.dedent(module), "a.txt": text})
        project.run(script)
        assert project.out == f"{text}\n"


def test_the_input_of_a_worker_s_first_call_is_not_taken_for_the_model_that_it_loads(project):
    module = """
    import functools
    _model, calls = None, 0
    stem = functools.cache(lambda word: word.lower())
    def score(n):
        global _model, calls
        text = stem(open(f"part{n}").read())
        _model = _model or open(".".join(["a", "txt"])).read()
        calls += 1
        return text + _model
    """
    script = """
    import models
    score = cached(lambda n: ran(n) or models.score(n))
    print(*[raygo.get(score.remote(n)) for n in range(20)][::19])
    """
    write(project.folder, {"models.py": textwrap.dedent(module), "a.txt": "1"})
    write(project.folder, {f"part{n}": f"W{n}-" for n in range(20)})
    project.run(script)
    write(project.folder, {"part0": "x"})
    assert project.run(script) == ["0"]
    write(project.folder, {"a.txt": "22"})
    project.run(script)
    assert project.out == "x22 w19-22\n"


def test_a_loader_that_keeps_only_the_first_call_s_reference_is_not_taken_for_a_reader_of_inputs(project):
    script = """
    KEPT = {}

    def load(name):
        text = KEPT.get(name) or open(f"{name}.txt").read()
        return KEPT.setdefault(name, text) if name == "reference" else text

    compare = cached(lambda n: [load(name) for name in ("reference", n)])
    print([raygo.get(compare.remote(n))[0] for n in range(3)])
    """
    for text in "1", "22":
        write(project.folder, {"reference.txt": text, **{f"{n}.txt": "x" for n in range(3)}})
        project.run(script)
        assert project.out == f"{[text] * 3}\n"


def test_a_call_depends_on_what_earlier_calls_of_its_function_have_kept(project):
    script = """
    import functools
    load = functools.cache(lambda n: int(open(f"part{n}").read()))

    @cached
    def growth(n):
        ran(n)
        return load(n) - load(n - 1)

    print(*[raygo.get(growth.remote(n)) for n in range(1, 70)][59:61])
    """
    write(project.folder, {f"part{n}": "1" for n in range(70)})
    project.run(script)
    write(project.folder, {"part60": "3"})
    assert project.run(script) == [str(n) for n in range(60, 70)]
    assert project.out == "2 -2\n"


@pytest.mark.parametrize("moment", ["get", "__setstate__"])
def test_a_file_that_a_method_keeps_in_its_class_counts_for_other_functions(project, moment):
    module = """
    class Words:
        _text = None
        def __init__(self): self.language = "a"
        @classmethod
        def load(cls):
            if cls._text is None:
                cls._text = open(".".join(["a", "txt"])).read()
        def __setstate__(self, state): "MOMENT" == "get" or self.load()
        def get(self): return self.load() or self._text
    """
    script = """
    import words
    raygo.get(cached(lambda it: it.get()).remote(words.Words()))
    print(raygo.get(cached(lambda it: ran("second") or it.get()).remote(words.Words())))
    """
    write(project.folder, {"words.py": textwrap.dedent(module).replace("MOMENT", moment)})
    for text, calls in (("1", ["second"]), ("1", []), ("22", ["second"])):
        write(project.folder, {"a.txt": text})
        assert project.run(script) == calls
        assert project.out == f"{text}\n"


def test_a_file_that_a_singleton_keeps_counts_for_other_functions(project):
    module = """
    class Words:
        _one = text = None
        def __new__(cls):
            cls._one = cls._one or super().__new__(cls)
            return cls._one
        def get(self, times):
            given = locals()
            self.text = self.text or open(".".join(["a", "txt"])).read()
            assert sorted(given) == ["self", "times"]
            return self.text * times
    """
    script = """
    import words
    raygo.get(cached(lambda it: it.get(2)).remote(words.Words()))
    print(raygo.get(cached(lambda it: ran("second") or it.get(1)).remote(words.Words())))
    """
    write(project.folder, {"words.py": textwrap.dedent(module)})
    for text, calls in (("1", ["second"]), ("1", []), ("22", ["second"])):
        write(project.folder, {"a.txt": text})
        assert project.run(script) == calls
        assert project.out == f"{text}\n"


def test_a_file_that_a_cached_method_keeps_counts_for_other_functions(project):
    module = """
    import dataclasses, functools
    @dataclasses.dataclass(frozen=True)
    class Words:
        language: str = "a"
        @functools.cache
        def text(self): return open(f"{self.language}.txt").read()
    """
    script = """
    import words
    raygo.get(cached(lambda it: it.text()).remote(words.Words()))
    print(raygo.get(cached(lambda it: ran("second") or it.text()).remote(words.Words())))
    """
    write(project.folder, {"words.py": textwrap.dedent(module)})
    for text, calls in (("1", ["second"]), ("1", []), ("22", ["second"])):
        write(project.folder, {"a.txt": text})
        assert project.run(script) == calls
        assert project.out == f"{text}\n"


@pytest.mark.parametrize("model", ["Registry.get()", "Model()", "helper()"])
def test_a_file_that_a_registered_model_keeps_counts_for_other_functions(project, model):
    module = """
    def singleton(cls):
        instances = {}
        return lambda: instances.get(cls) or instances.setdefault(cls, cls())
    @singleton
    class Model:
        text = None
        def predict(self):
            self.text = self.text or open(".".join(["a", "txt"])).read()
            return self.text
    class Registry:
        _models = {"a": Model()}
        @classmethod
        def get(cls): return cls._models["a"]
    def helper(): return Registry.get()
    def use(): return MODEL.predict()
    """
    script = """
    import models
    raygo.get(cached(lambda: models.use() * 2).remote())
    print(raygo.get(cached(lambda: ran("second") or models.use()).remote()))
    """
    write(project.folder, {"models.py": textwrap.dedent(module).replace("MODEL", model)})
    for text, calls in (("1", ["second"]), ("1", []), ("22", ["second"])):
        write(project.folder, {"a.txt": text})
        assert project.run(script) == calls
        assert project.out == f"{text}\n"


def test_another_task_s_files_do_not_count_through_a_namesake_or_a_helper(project):
    module = """
    def read(path): return open(path).read()
    class Report:
        def __init__(self): self.title = open(".".join(["title", "txt"])).read()
    class Simulation:
        def __init__(self, resume=None): self.state = resume and read(resume)
    """
    script = """
    import models
    simulate = cached(lambda: ran("simulate") or models.Simulation().state)
    raygo.get(raygo.remote(lambda path: models.Report().title + models.read(path)).remote("input.txt"))
    raygo.get(simulate.remote())
    """
    write(project.folder, {"models.py": textwrap.dedent(module)})
    for text, calls in (("1", ["simulate"]), ("22", [])):
        write(project.folder, {"title.txt": text, "input.txt": text})
        assert project.run(script) == calls


def test_a_helper_that_reads_each_call_s_input_ties_it_to_no_other_file(project):
    script = """
    import files
    plan = cached(lambda: ran("plan") or files.read("inputs.txt").split())
    analyse = cached(lambda path: ran(path) or files.read(path))
    raygo.get([analyse.remote(path) for path in raygo.get(plan.remote())])
    """
    write(project.folder, {"files.py": "def read(path): return open(path).read()", "a.txt": "1", "b.txt": "2"})
    for inputs, calls in (("a.txt", ["a.txt", "plan"]), ("a.txt b.txt", ["b.txt", "plan"])):
        write(project.folder, {"inputs.txt": inputs})
        assert project.run(script) == calls
