# SPDX-License-Identifier: MIT
"""Detects members that run release 0.3.0, and converts values to forms that they can read.

Such a member would stop at a value in a form of _exact.py, or at an announcement of _upgrades.py.

The node of a Replicated tells its peers that it can run version 2 of the machine, while a node of 0.3.0 has only version 1.
The cluster never switches to version 2, so a member can go back to 0.3.0 as long as no such form was used. If the cluster has
had a member of 0.3.0, any silent member is assumed to run 0.3.0. That assumption ends once all peers report version 2 at the
same time.
"""
import contextlib
import datetime
import json
import math
import uuid
from collections.abc import Callable
from typing import Any

from . import _exact
from ._errors import Error
from ._values import TEXTS, Codec, dump

VERSIONS = range(1, 3)
EXACT_NAME = b"class:decree."
# These bytes occur only where a form of _exact.py begins. A user's string cannot contain them, because JSON escapes its
# quotes.
EXACT_FORM = b'["' + EXACT_NAME


class NoPlainForm(Exception):
    """The value has no form that release 0.3.0 can read."""


def plain_tree(tree: Any) -> Any:
    if type(tree) is not list:
        return tree
    if tree[0] not in _exact.READERS:
        return [plain_tree(part) for part in tree]
    value = Codec().decode(dump(tree))
    if type(value) is float:
        return math.nan
    if type(value) not in (datetime.datetime, datetime.time, uuid.UUID):
        raise NoPlainForm(type(value).__name__)
    return [type(value).__name__, TEXTS[type(value)][0](value)]


def plain_value(data: bytes) -> bytes:
    """Returns the bytes that release 0.3.0 writes for this value. Raises NoPlainForm."""
    return dump(plain_tree(json.loads(data.decode(errors="surrogatepass")))) if EXACT_FORM in data else data


def plain_texts(tree: Any) -> Any:
    if type(tree) is str:
        return plain_value(tree.encode(errors="surrogatepass")).decode(errors="surrogatepass")
    return [plain_texts(part) for part in tree] if type(tree) is list else tree


def plain_call(call: bytes) -> bytes:
    """Works as plain_value(), for an encoded call. It also converts the keys and values of a Dict, which are encoded twice."""
    tree = json.loads(plain_value(call).decode(errors="surrogatepass"))
    _, target, method, arguments, *_ = tree
    if target == "dicts" and method != "add":
        arguments[2:] = map(plain_texts, arguments[2:])
    return dump(tree)


class EarlierMembers:
    def __init__(self) -> None:
        self.may_exist = False  # The cluster has had a member of release 0.3.0, which may come back.
        # This function returns the newest machine version that each peer can run, by name; 0 for a silent peer.
        self.versions: Callable[[], dict[str, int]] | None = None

    def find(self) -> str | None:
        """Returns a text such as "the member n2 runs decree 0.3.0", or None if there is no such member. Any thread may call
        it."""
        with contextlib.suppress(Error):  # The node may be closing.
            if self.versions is not None:
                return self._judge(self.versions())
        return "a member may still run decree 0.3.0" if self.may_exist else None

    def _judge(self, versions: dict[str, int]) -> str | None:
        earlier = [name for name, newest in versions.items() if 0 < newest < VERSIONS[-1]]
        silent = [name for name, newest in versions.items() if newest == 0]
        if earlier or not silent:
            self.may_exist = bool(earlier)
        if earlier:
            return f"the member {earlier[0]} runs decree 0.3.0"
        return f"the member {silent[0]} is silent, and may still run decree 0.3.0" if silent and self.may_exist else None
