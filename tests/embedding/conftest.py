"""Builds an application outside the checkout from the front page of pasc-embed's documentation. It depends on the last commit."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
CRATE = ROOT / "runtime/embed"
TARGET = ROOT / "target/embedding"


class Application:
    def __init__(self, folder):
        self.folder = folder
        self.binaries = TARGET / "release"
        lines = (CRATE / "src/lib.rs").read_text().splitlines()
        page = "\n".join(line[4:] for line in lines if line.startswith("//!") and not line.startswith("//! # "))
        dependencies, _, self.main, *_ = re.findall(r"```\w*\n(.*?)```", page, re.DOTALL)
        dependencies = dependencies.replace("../pasc", str(ROOT))
        self.write("Cargo.toml", f'[package]\nname = "counter"\nedition = "2024"\n\n{dependencies}')
        self.write("src/main.rs", self.main)
        shutil.copy(CRATE / "counter.pasc", folder)

    def write(self, name, text):
        (self.folder / name).parent.mkdir(exist_ok=True)
        (self.folder / name).write_text(text)

    def cargo(self, *arguments, succeeds=True):
        environment = os.environ | {"CARGO_TARGET_DIR": str(TARGET)}
        ran = subprocess.run(["cargo", *arguments], cwd=self.folder, env=environment, capture_output=True, text=True)
        assert (ran.returncode == 0) == succeeds, ran.stderr
        return ran.stderr


@pytest.fixture
def application(tmp_path):
    return Application(tmp_path)


@pytest.fixture(scope="session")
def bank(tmp_path_factory):
    """The binary of the example service, optimised as a user's would be."""
    application = Application(tmp_path_factory.mktemp("bank"))
    shutil.copytree(CRATE / "examples", application.folder / "examples")
    application.cargo("add", "serde_json", "env_logger", "--no-default-features")
    application.cargo("build", "--release", "--example", "bank")
    return application.binaries / "examples/bank"
