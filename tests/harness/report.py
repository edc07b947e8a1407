"""A script's options, Markdown tables and verdict."""

import argparse
import os
import sys
from collections.abc import Callable
from typing import NoReturn


def argument_parser(description: str | None) -> argparse.ArgumentParser:
    return argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)


def chosen_scenarios(description: str | None, *every: Callable[[], None]) -> dict[str, Callable[[], None]]:
    """The scenarios that the command line names, or else all of them."""
    scenarios = {scenario.__name__: scenario for scenario in every}
    parser = argument_parser(description)
    parser.add_argument("scenarios", nargs="*", help=f"some of: {', '.join(scenarios)} [default: all]")
    return {name: scenarios[name] for name in parser.parse_args().scenarios or scenarios}


def row(*cells: object) -> None:
    print("|", " | ".join(f"{cell:,}" if isinstance(cell, int) else str(cell) for cell in cells), "|", flush=True)


def heading(*cells: object) -> None:
    row(*cells)
    row(*["---"] * len(cells))


def verdict(is_met: bool, text: str) -> NoReturn:
    """Prints the verdict and exits."""
    print(f"\n{'PASS' if is_met else 'FAIL'}: {text}")
    sys.exit(0 if is_met else 1)


def timing_verdict(is_met: bool, text: str) -> NoReturn:
    """A verdict that depends on the machine's speed. It cannot fail if PASC_TIMINGS is `ignore`."""
    if os.environ.get("PASC_TIMINGS") == "ignore":
        print(f"\nNOT JUDGED: {text}")
        sys.exit(0)
    verdict(is_met, text)
