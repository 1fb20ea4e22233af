"""A real Jupyter kernel as the driver."""

import pytest
from jupyter_client.manager import start_new_kernel


class Notebook:
    def __init__(self, folder):
        self.kernel, self.client = start_new_kernel(startup_timeout=120, cwd=str(folder))

    def run(self, cell, interrupt_at=None):
        """Runs a cell and returns all that it shows. Interrupts it when it has shown interrupt_at."""
        shown = []

        def show(message):
            content = message["content"]
            text = content.get("text") or content.get("data", {}).get("text/plain", "")
            if message["msg_type"] == "error":
                text = f"{content['ename']}: {content['evalue']}"
            shown.append(text)
            if interrupt_at and interrupt_at in text:
                self.kernel.interrupt_kernel()

        self.client.execute_interactive(cell, output_hook=show, timeout=120, stop_on_error=False)
        return "".join(shown)


@pytest.fixture(scope="module")
def notebook(tmp_path_factory):
    notebook = Notebook(tmp_path_factory.mktemp("notebook"))
    try:
        assert "Error" not in notebook.run("import time, raygo as ray\nray.init('local', num_cpus=2)")
        yield notebook
    finally:
        notebook.client.stop_channels()
        notebook.kernel.shutdown_kernel()


@pytest.mark.long
def test_a_function_defined_again_replaces_the_old_one(notebook):
    for value in "12":
        notebook.run(f"@ray.remote\ndef f(): return {value}")
        assert notebook.run("ray.get(f.remote())") == value
    assert notebook.run("await f.remote()") == "2"
    assert notebook.run("f.remote()").startswith("ObjectRef(")


def test_a_task_sees_a_helper_that_was_defined_again(notebook):
    notebook.run("@ray.remote\ndef f(): return helper()")
    for value in "12":
        notebook.run(f"def helper(): return {value}")
        assert notebook.run("ray.get(f.remote())") == value


def test_an_error_shows_the_line_of_the_cell(notebook):
    notebook.run("@ray.remote\ndef share(n):\n    return 100 / n")
    shown = notebook.run("ray.get(share.remote(0))")
    assert "ZeroDivisionError" in shown
    assert "return 100 / n" in shown


def test_an_interrupt_ends_the_wait_and_nothing_else(notebook):
    notebook.run("kept = ray.put(5)\n@ray.remote\ndef slow():\n    print('begun')\n    time.sleep(600)")
    assert "KeyboardInterrupt" in notebook.run("ray.get(slow.remote())", interrupt_at="begun")
    assert notebook.run("ray.get(ray.remote(lambda x: x + 1).remote(kept))") == "6"


def test_the_bar_of_a_task_is_drawn_in_its_cell(notebook):
    notebook.run("from raygo.experimental.tqdm_ray import tqdm")
    notebook.run("@ray.remote(num_cpus=0)\ndef count():\n    for _ in tqdm(range(3), 'counting'): time.sleep(600)")
    assert "0/3" in notebook.run("ray.get(count.remote())", interrupt_at="counting")
