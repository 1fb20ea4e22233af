"""The classes of a script in cached results: each run gets its own, in every process."""

import pytest
from peers import Cluster, write
from test_cache import Project


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_classes_of_one_name_stay_apart_in_a_cached_result(project):
    script = """
    def animal(sound):
        class Animal:
            class Voice:
                says = sound

        return Animal

    class Cat:
        class Voice:
            says = "miaow"

    class Dog:
        class Voice:
            says = "woof"

    voices = cached(lambda: [Cat.Voice(), Dog.Voice(), animal("moo").Voice(), animal("baa").Voice()]).remote()
    listener = raygo.remote(type("Listener", (), {"hear": lambda self, all: [each.says for each in all]})).remote()
    print(*raygo.get(listener.hear.remote(voices)), type(raygo.get(voices)[1]) is Dog.Voice)
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "miaow woof moo baa True\n"


def test_a_cached_instance_has_the_classes_of_this_run_in_other_processes(project):
    script = """
    Status = enum.Enum("Status", "OPEN PAID")

    @dataclasses.dataclass
    class Order:
        status: Status = Status.OPEN
        dice = np.random.default_rng(1)

    @raygo.remote(num_cpus=0)
    class Store:
        def __init__(self, order):
            self.order = order

        def is_open(self):
            return self.order.status is Status.OPEN

        def has(self, order):
            return order == self.order

    store = Store.remote(cached(lambda: Order()).remote())
    print(raygo.get([store.is_open.remote(), store.has.remote(Order())]))
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "[True, True]\n"


def test_the_classes_of_a_sweep_stay_apart_in_cached_results(project):
    script = """
    import gc

    def make(k):
        weights = np.array([k], object) if k > 2 else [k]

        class Model:
            def predict(self):
                return int(weights[0])

            def _fields(self):
                return "not those of a namedtuple"

        return Model

    refs = []
    for k in (1, 2):
        Model = make(k)

        class Plain:
            size = k

        refs.append(cached(lambda *classes: [cls() for cls in classes]).remote(Model, Plain))
    gc.collect()
    print([(a.predict(), b.size) for a, b in raygo.get(refs)], end=" ")
    print(*(raygo.get(cached(lambda k: make(k)()).remote(k)).predict() for k in (7, 8)))
    print(isinstance(raygo.get(refs[1])[0], Model))
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "[(1, 1), (2, 2)] 7 8\nTrue\n"


def test_a_class_that_a_function_defines_is_found_by_what_it_has_captured(project):
    script = """
    def main(weights):
        class Model:
            def predict(self):
                return weights

        print(isinstance(raygo.get(cached(lambda: Model()).remote()), Model))

    main(np.random.default_rng(1))
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "True\n"
    assert "reused 1 call" in project.err


def test_a_class_that_was_sent_before_any_function_had_a_version_is_found(project):
    script = """
    def main():
        @dataclasses.dataclass
        class Pair:
            x: int

        early = raygo.put(Pair(1))
        print(raygo.get(cached(lambda pair: pair).remote(early)) == Pair(1))

    main()
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "True\n"
    assert "reused 1 call" in project.err


def test_enums_that_a_helper_makes_stay_apart_in_cached_results(project):
    write(project.folder, {"labels.py": "import enum\ndef cat(names): return enum.Enum('Label', names).cat"})
    script = """
    import labels
    cat = cached(lambda names: labels.cat(names))
    print([raygo.get(cat.remote(names)).value for names in ("cat dog", "dog cat")])
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "[1, 2]\n"


def test_equal_classes_stay_apart_although_they_differ_only_later(project):
    script = """
    def make():
        class Model:
            rate = 0

        return Model

    classes = [make(), make()]
    models = [cached(lambda cls: cls()).remote(cls) for cls in classes]
    classes[0].rate, classes[1].rate = 1, 2
    print([model.rate for model in raygo.get(models)])
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "[1, 2]\n"
    assert "reused 1 call" in project.err and "define that once" in project.err


def test_a_result_with_the_class_of_another_task_is_not_cached(project):
    script = """
    @raygo.remote(num_cpus=0)
    class Sweep:
        def run(self):
            @dataclasses.dataclass
            class Pair:
                x: int

            return raygo.get(cached(lambda pair: ran("same") or pair).remote(Pair(1))) == Pair(1)

    print(raygo.get(Sweep.remote().run.remote()))
    """
    for _ in range(2):
        assert project.run(script) == ["same"]
        assert project.out == "True\n"
    assert "its result has a Pair, whose class came from another task" in project.err


def test_a_notebook_that_defines_a_class_again_reuses_its_results(project):
    cell = """
@dataclasses.dataclass
class Pair:
    x: int

ref = cached(lambda: ran("make") or Pair(1)).remote()
print(raygo.get(ref) == Pair(1), raygo.get(raygo.remote(lambda pair: pair == Pair(1)).remote(ref)))
"""
    history = "_ih = []"  # as IPython keeps it
    assert project.run(history + f"\n_ih.append(''){cell}" * 2) == ["make"]
    assert project.out == "True True\n" * 2


def test_the_classes_of_two_saved_models_stay_apart(project):
    train = """
    import cloudpickle

    class Model:
        rate = int(os.environ["RATE"])

    raygo.put(Model())
    with open(f"model{Model.rate}.pkl", "wb") as file:
        cloudpickle.dump(Model(), file)
    """
    compare = """
    import pathlib, pickle
    load = cached(lambda path: pickle.loads(path.read_bytes()))
    same = cached(lambda model: model)
    models = [load.remote(pathlib.Path(f"model{n}.pkl")) for n in (2, 3)]
    print([model.rate for model in raygo.get([same.remote(model) for model in models])])
    """
    for rate in "23":
        project.run(train, "train.py", RATE=rate)
    for _ in range(2):
        project.run(compare)
        assert project.out == "[2, 3]\n"
    assert "reused 4 calls" in project.err


@pytest.mark.long
@pytest.mark.parametrize(
    "first",
    [
        'raygo.shutdown(); raygo.init("local", runtime_env={"worker_process_setup_hook": lambda: SPLIT.name})',
        "raygo.get(raygo.remote(lambda data: pickle.loads(data).name).remote(cloudpickle.dumps(SPLIT)))",
    ],
)
def test_a_class_is_found_although_a_hook_or_plain_cloudpickle_has_brought_it_first(project, first):
    script = f"""
    import cloudpickle, pickle
    Kind = enum.Enum("Kind", "TRAIN TEST")
    SPLIT = Kind.TRAIN
    label = cached(lambda: Kind.TRAIN)
    {first}
    print(raygo.get(label.remote()) is Kind.TRAIN)
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "True\n"
    assert "reused 1 call" in project.err


def test_rows_of_a_library_s_tuples_are_reused_in_any_order(project):
    script = """
    import pandas as pd
    same = cached(lambda row: ran("same") or row)
    frames = [pd.DataFrame({"x": [int(x)]}) for x in os.environ["XS"]]
    print([raygo.get(same.remote(row)).x for frame in frames for row in frame.itertuples()])
    """
    assert len(project.run(script, XS="123")) == 3
    assert project.run(script, XS="32") == []
    assert project.out == "[3, 2]\n"


def test_an_actor_of_an_earlier_run_takes_a_cached_instance_and_a_passed_one_for_equal():
    script = """
    import dataclasses

    @dataclasses.dataclass
    class Pair:
        x: int

    @raygo.remote(name="store", lifetime="detached", get_if_exists=True, num_cpus=0)
    class Store:
        def put(self, pair):
            self.pair = pair

        def has(self, pair):
            return pair == self.pair

    make = raygo.remote(memoize="v1", inputs=[])(lambda: Pair(1))
    raygo.init(namespace="store")
    store = Store.remote()
    raygo.get(store.put.remote(make.remote()))
    print(raygo.get(store.has.remote(Pair(1))))
    """
    with Cluster() as cluster:
        peer = cluster.add()
        assert [peer.drive(cluster.shared, script).stdout for _ in range(2)] == ["True\n"] * 2


@pytest.mark.long
@pytest.mark.parametrize("is_load_cached", [True, False])
def test_rows_of_a_class_that_a_task_has_defined_stay_equal_to_those_that_a_cached_call_picks(project, is_load_cached):
    script = f"""
    def load():
        @dataclasses.dataclass(frozen=True)
        class Row:
            id: int

        return [Row(i) for i in range(4)]

    ref = {"cached" if is_load_cached else "raygo.remote"}(load).remote()
    rows = raygo.get(ref)
    raygo.get(raygo.remote(lambda rows: rows[-1]).remote(ref))
    chosen = raygo.get(cached(lambda rows: ran("pick") or rows[::2]).remote(rows))
    print([row.id for row in rows if row not in chosen])
    """
    project.run(script)
    assert project.run(script) == ([] if is_load_cached else ["pick"])
    assert project.out == "[1, 3]\n"


def test_namesakes_that_were_sent_before_any_function_had_a_version_are_reused(project):
    script = """
    @dataclasses.dataclass(frozen=True, slots=True)  # makes two classes
    class Config:
        level: int = 1

    ref = raygo.put(Config())
    print(raygo.get(cached(lambda: ran("make") or Config()).remote()) == Config())
    """
    assert project.run(script) == ["make"]
    assert project.run(script) == []
    assert project.out == "True\n"


@pytest.mark.long
@pytest.mark.parametrize("start", ["", "raygo.shutdown()"], ids=["in the job", "between two jobs"])
def test_plain_cloudpickle_and_a_cached_result_bring_one_class(project, start):
    script = f"""
    import cloudpickle
    Kind = enum.Enum("Kind", "TRAIN TEST")
    {start}
    blob = cloudpickle.dumps(Kind.TRAIN)
    raygo.init("local", ignore_reinit_error=True)
    judge = raygo.remote(type("Judge", (), {{"is_same": lambda self, blob, kind: cloudpickle.loads(blob) is kind}}))
    actor = judge.remote()
    print(raygo.get(actor.is_same.remote(blob, cached(lambda: Kind.TRAIN).remote())))
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "True\n"


def test_a_class_that_the_call_has_defined_may_come_back_from_its_subtasks(project):
    script = """
    def search():
        @dataclasses.dataclass
        class Trial:
            score: int

        ran("search")
        return raygo.get(raygo.remote(lambda: Trial(3)).remote())

    print(raygo.get(cached(search).remote()).score)
    """
    assert project.run(script) == ["search"]
    assert project.run(script) == []
    assert project.out == "3\n"


@pytest.mark.long
@pytest.mark.parametrize("label", ["Label", "raygo.get(ref)"])
def test_a_task_s_class_that_a_call_gets_by_a_global_or_a_ref_is_this_run_s(project, label):
    script = f"""
    pick = cached(lambda i: {label}.cat)
    ref = raygo.remote(lambda: enum.Enum("Label", "cat dog")).remote()
    Label = raygo.get(ref)
    print([raygo.get(pick.remote(i)) is Label.cat for i in range(3)])
    """
    for _ in range(2):
        project.run(script)
        assert project.out == "[True, True, True]\n"


def test_calls_with_the_named_tuples_of_a_task_are_reused(project):
    script = """
    import collections
    square = cached(lambda row: ran("square") or row.x**2)
    row = raygo.get(raygo.remote(lambda: collections.namedtuple("Row", "x")(3)).remote())
    print(raygo.get(square.remote(row)))
    """
    assert project.run(script) == ["square"]
    assert project.run(script) == []
    assert project.out == "9\n"


def test_rows_of_a_cached_call_s_class_have_one_key_after_an_uncached_stage(project):
    script = """
    import collections
    load = cached(lambda: [collections.namedtuple("Row", "x")(3)])
    total = cached(lambda rows: ran("total") or rows[0].x)
    rows = raygo.get(raygo.remote(lambda rows: rows[:1]).remote(load.remote()))
    print(raygo.get(total.remote(rows)))
    """
    assert project.run(script) == ["total"]
    assert project.run(script) == []
    assert project.out == "3\n"
