# SPDX-License-Identifier: MIT
"""conftest.py -- fixtures of the tests of the Python package."""
import os
import sys

import pytest

sys.path.append(os.path.join(os.path.dirname(__file__), ".."))

import decree
from bed import NAMES, QUICK, Counter


def pytest_configure(config):
    """Makes a test fail if an exception gets lost in a callback or a thread."""
    for kind in ("PytestUnraisableExceptionWarning", "PytestUnhandledThreadExceptionWarning"):
        config.addinivalue_line("filterwarnings", f"error::pytest.{kind}")


@pytest.fixture
def on_hub():
    """Yields the options for a cluster of three on a hub. A test that opens only one node with them has no quorum."""
    with decree.Hub() as hub:
        yield dict(hub=hub, cluster=NAMES, **QUICK)


@pytest.fixture
def node():
    with decree.Node(Counter()) as opened:
        yield opened
