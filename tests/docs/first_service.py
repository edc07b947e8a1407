"""Follows the two pages that build a service with `pasc serve`, as their readers do, and compares the output with the page.

A `diff` block changes the page's program. In a `console` block, `# wait for "TEXT"` marks a server, which runs until the page says
"Stop the server".
"""

import contextlib
import os
import re
import shlex
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

from harness import PASC, ROOT, isolate, new_directory, verdict, wait_for

# Each page, with its program and the number of commands that it has at least.
PAGES = [("docs/learning/first-service.md", "counter.pasc", 15), ("docs/learning/writing-services.md", "seats.pasc", 28)]


@contextlib.contextmanager
def running(command: str, folder: Path, awaited: str) -> Iterator[None]:
    log, arguments = folder / "serve.log", [PASC, *shlex.split(command)[1:]]
    with log.open("w") as output, subprocess.Popen(arguments, cwd=folder, stdout=output, stderr=output) as server:
        try:
            wait_for(f"`{awaited}` from all nodes", lambda: log.read_text().count(awaited) >= 3)
            yield
        finally:
            server.send_signal(signal.SIGINT)


class Terminal:
    """Runs each command in a new shell, which first gets the functions and variables that the page has defined."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.definitions = [f'pasc() {{ {shlex.quote(os.fspath(PASC))} "$@"; }}']

    def check(self, line: str, shown: str) -> None:
        """`shown` is the expected output, where `…` stands for any text."""
        command, _, code = line.partition("   # exits ")
        script = "\n".join(["exec 2>&1", *self.definitions, command])
        ran = subprocess.run(["sh", "-c", script], cwd=self.folder, stdout=subprocess.PIPE, text=True, check=False)
        print(ran.stdout, end="", flush=True)
        assert ran.returncode == int(code or 0), ran
        assert re.fullmatch(".*".join(map(re.escape, shown.strip().split("…"))), ran.stdout.strip(), re.DOTALL), shown
        if re.match(r"\w+(=|\(\))", command):
            self.definitions.append(command)


def patch(program: Path, diff: str) -> None:
    old, new = ("".join(f"{line[1:]}\n" for line in diff.splitlines() if not line.startswith(sign)) for sign in "+-")
    source = program.read_text()
    assert source.count(old) == 1, diff
    program.write_text(source.replace(old, new))


def follow(page: str, program: str) -> int:
    """Returns the number of commands that have run."""
    folder, commands = new_directory("first-service"), 0
    terminal = Terminal(folder)
    with contextlib.ExitStack() as server:
        for prose, language, block in re.findall(r"(.*?)```(\w+)\n(.*?)```", page, re.DOTALL):
            if "Stop the server" in prose:
                server.close()
            if saved := re.search(r"[Ss]ave this as `(.*?)`", prose):
                (folder / saved[1]).write_text(block)
                continue
            if language == "diff":
                patch(folder / program, block)
                continue
            assert language == "console", block
            for step in f"\n{block}".split("\n$ ")[1:]:
                line, _, shown = step.partition("\n")
                print(f"$ {line}", flush=True)
                commands += 1
                command, _, awaited = line.partition("# wait for ")
                if awaited:
                    server.enter_context(running(command, folder, awaited.strip('"')))
                else:
                    terminal.check(line, shown)
    checked = subprocess.run([PASC, "check", program], cwd=folder, capture_output=True, text=True, check=True)
    assert "warning" not in checked.stderr, checked.stderr
    return commands


def main() -> None:
    isolate()
    del os.environ["PASC_THROWAWAY"]
    are_whole = [follow((ROOT / page).read_text(), program) >= least for page, program, least in PAGES]
    verdict(all(are_whole), "both services do what their pages show")


if __name__ == "__main__":
    main()
