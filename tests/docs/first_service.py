"""Follows the README's first service: tests it, serves it on three nodes, deploys a change, takes it back and restores a backup."""

import contextlib
import re
import shlex
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

from harness import PASC, ROOT, isolate, new_directory, verdict, wait_for


@contextlib.contextmanager
def running(command: list[str], folder: Path, awaited: str) -> Iterator[None]:
    log = folder / "serve.log"
    with log.open("w") as output, subprocess.Popen(command, cwd=folder, stdout=output, stderr=output) as server:
        try:
            wait_for(f"`{awaited}` from all nodes", lambda: log.read_text().count(awaited) >= 3)
            yield
        finally:
            server.send_signal(signal.SIGINT)


def main() -> None:
    isolate()
    folder, answers = new_directory("first-service"), 0
    program = folder / "counter.pasc"
    program.write_text((ROOT / "docs/first/counter.pasc").read_text())
    section = (ROOT / "README.md").read_text().split("\n## Your first service\n")[1].split("\n## ")[0]
    with contextlib.ExitStack() as server:
        for prose, language, block in re.findall(r"(.*?)```(\w+)\n(.*?)```", section, re.DOTALL):
            if "Stop the server" in prose:
                server.close()
            if language == "text":
                program.write_text(program.read_text() + block)
                continue
            for line in block.splitlines():
                print(line, flush=True)
                command = [PASC if word == "pasc" else word for word in shlex.split(line, comments=True)[1:]]
                if "serve" in command and "--restore" not in command:
                    server.enter_context(running(command, folder, line.partition("# wait for ")[2].strip('"')))
                    continue
                ran = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
                expected = line.partition("# ")[2]
                assert ran.returncode == 0 and expected in ran.stdout, ran
                answers += bool(expected)
    verdict(answers == 5, "the service gives the README's five answers")


if __name__ == "__main__":
    main()
