# SPDX-License-Identifier: MIT
"""conftest.py -- fixtures of the tests of the Python package."""
import compileall
import os
import shutil
import sys

import pytest

sys.path.append(os.path.join(os.path.dirname(__file__), ".."))

import decree
from bed import NAMES, QUICK, Counter


def pytest_configure(config):
    config.addinivalue_line("markers", "thorough: takes long, and `make test` has another case of the same part")
    # A test fails if an exception gets lost in a callback or a thread.
    for kind in ("PytestUnraisableExceptionWarning", "PytestUnhandledThreadExceptionWarning"):
        config.addinivalue_line("filterwarnings", f"error::pytest.{kind}")


@pytest.fixture(scope="session", autouse=True)
def compiled_package(tmp_path_factory):
    """Gives other interpreters a compiled copy of the package. They write no bytecode, so each would compile it again."""
    folder = tmp_path_factory.mktemp("package")
    compileall.compile_dir(shutil.copytree(os.path.dirname(decree.__file__), folder / "decree"), quiet=1)
    os.environ["PYTHONPATH"] = os.pathsep.join([str(folder), os.environ["PYTHONPATH"]])


@pytest.fixture
def on_hub():
    """Yields the options for a cluster of three on a hub. A test that opens only one node with them has no quorum."""
    with decree.Hub() as hub:
        yield dict(hub=hub, cluster=NAMES, **QUICK)


@pytest.fixture
def node():
    with decree.Node(Counter()) as opened:
        yield opened
