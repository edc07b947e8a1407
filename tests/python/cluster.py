"""Runs `examples/parts` on a real Dask scheduler with worker processes, which cannot see the job's folder. It needs root, for namespaces.

Whatever goes wrong there, the total is that of a single run, or the run fails and leaves the old one."""

import os
import random
import shutil
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from distributed import Client

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, os.environ.setdefault("PYTHONPATH", str(ROOT / "python")))

import pasc  # noqa: E402
import pasc.dask  # noqa: E402

ADDRESS = "tcp://127.0.0.1:8786"
FILES = 8
# A worker's `pasc` says that it has started, and then waits for as long as this file exists.
GATE = '#!/bin/sh\necho $PPID >>{0}/started\nwhile [ -e {0}/closed ]; do sleep 0.05; done\nexec {1} "$@"\n'


@pytest.fixture(scope="module")
def job(tmp_path_factory):
    """Also returns the total of a single run."""
    folder = Path(shutil.copytree(ROOT / "examples/parts", tmp_path_factory.mktemp("job") / "parts"))
    shutil.rmtree(folder / "sales")
    (folder / "sales").mkdir()
    draw = random.Random(1)
    for number in range(FILES):
        rows = (f"{number}-{row},r{draw.randrange(9)},{draw.randrange(-999, 9999) / 100:.2f}\n" for row in range(2000))
        (folder / f"sales/{number}.csv").write_text("id,region,amount\n" + "".join(rows))
    single = pasc.run(folder).result("Subtotal")
    command = [os.environ["PASC"], "run", "totals.pasc", "--trace", single, "--as=Subtotal", "--output=csv", "--places=2"]
    return folder, subprocess.check_output(command, cwd=folder, text=True)


@pytest.fixture(scope="module")
def gate(tmp_path_factory):
    folder = tmp_path_factory.mktemp("gate")
    (folder / "pasc").write_text(GATE.format(folder, os.environ["PASC"]))
    (folder / "pasc").chmod(0o755)
    return folder


@pytest.fixture(scope="module")
def client(job, gate):
    dask = [sys.executable, "-m", "dask"]
    hidden = ["unshare", "--mount", "sh", "-c", f'mount -t tmpfs none {job[0].parent} && exec "$@"', "sh"]
    worker = [*hidden, *dask, "worker", ADDRESS, "--nthreads=1", "--no-nanny", "--no-dashboard"]
    commands = [[*dask, "scheduler", "--host=127.0.0.1", "--no-dashboard"], worker, worker, worker]
    environment = os.environ | {"PASC": str(gate / "pasc")}
    processes = [subprocess.Popen(command, env=environment, stderr=subprocess.DEVNULL) for command in commands]
    try:
        with Client(ADDRESS, timeout=600) as client:
            client.wait_for_workers(3)
            assert not any(client.run(os.path.exists, str(job[0])).values())
            yield client
    finally:
        for process in processes:
            process.kill()


def test_a_killed_worker_changes_nothing(client, job, gate):
    folder, total = job
    (gate / "closed").touch()
    with ThreadPoolExecutor() as pool:
        running = pool.submit(pasc.dask.run, client, folder / "totals.pasc.toml")
        while not running.done() and not ((gate / "started").exists() and (gate / "started").read_text()):
            time.sleep(0.05)
        os.kill(int((gate / "started").read_text().split()[0]), signal.SIGKILL)
        (gate / "closed").unlink()
        assert running.result().result("Total").read_text() == total
    assert len((gate / "started").read_text().split()) > FILES


@pytest.mark.parametrize(
    "fault, problem",
    [
        (lambda own, _: own | {"subtotals.jsonl": own["subtotals.jsonl"].replace(b"1", b"3", 1)}, "is not the result"),
        (lambda _, first: first, "is there twice"),
        (lambda *_: {}, "its part is missing"),
    ],
)
def test_a_changed_repeated_or_lost_result_fails_the_run(client, job, monkeypatch, fault, problem):
    submit, futures = client.submit, []

    def faulty(*arguments, **options):
        futures.append(submit(*arguments, **options))
        return submit(lambda own, first: fault(own, first), futures[-1], futures[0], pure=False) if len(futures) == 3 else futures[-1]

    monkeypatch.setattr(client, "submit", faulty)
    assert_fails(client, job, problem)


@pytest.mark.parametrize("name, old, new", [("sales/0.csv", b",r1,", b",r3,"), ("parts.pasc", b"+ 1", b"+ 3")])
def test_a_file_that_changes_on_its_way_to_a_worker_fails_the_run(client, job, monkeypatch, name, old, new):
    submit = client.submit

    def faulty(function, arguments, files, **options):
        return submit(function, arguments, {key: it.replace(old, new, 1) if key == name else it for key, it in files.items()}, **options)

    monkeypatch.setattr(client, "submit", faulty)
    assert_fails(client, job, "this part comes from another")


def assert_fails(client, job, problem):
    folder, total = job
    (folder / "totals.csv").write_text(total)
    with pytest.raises(pasc.RunFailed, match=problem):
        pasc.dask.run(client, folder / "totals.pasc.toml")
    assert (folder / "totals.csv").read_text() == total


if __name__ == "__main__":
    sys.exit(pytest.main([__file__, "-q", "-p", "no:cacheprovider"]))
