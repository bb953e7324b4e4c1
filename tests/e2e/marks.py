# SPDX-License-Identifier: MIT
"""marks.py -- leaves variants of a case to `make test-all`."""
import pytest


def thorough(*variants):
    """Returns these values for `parametrize` with the mark `thorough`. A tuple has the values of several arguments."""
    return [pytest.param(*(each if isinstance(each, tuple) else [each]), marks=pytest.mark.thorough) for each in variants]
