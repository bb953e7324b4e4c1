# SPDX-License-Identifier: MIT
"""Finds and loads libdecree at its first use, and turns its errors into exceptions."""
import ctypes
import functools
import os
import re
import sys
from typing import Any

from . import _abi
from ._errors import BY_CODE, Error, LibraryError

SONAME = "libdecree.so.1"
PACKAGE = os.path.dirname(os.path.realpath(__file__))

# The library's error texts use the names of its C interface. This table has the Python names that replace them.
WORDING = {
    "DECREE_CHANGE_REPLACE": "Change.replace()",
    "DECREE_CHANGE_ADD": "Change.add()",
    "decree_node_members()": "members()",
    "decree_node_recover()": "decree.recover()",
    "decree_node_switch()": "switch()",
    "decree_node_save()": "save()",
    "members.join_as": "join_as",
    "members.join": "join",
    "save_next": "save",
    "load_end": "load",
    "a hub or your own transport": "a hub",
}


def library_folders() -> list[str]:
    """Returns the folders in which to look for the library before asking the dynamic linker."""
    folders = [PACKAGE]  # pip puts the library into the package's folder when it installs the whole repository.
    record = os.path.join(PACKAGE, "libdir.txt")  # Meson writes the relative path of the library's folder into this file.
    if os.path.exists(record):
        with open(record, "rb") as file:
            folders.append(os.path.normpath(os.path.join(PACKAGE, os.fsdecode(file.read().rstrip(b"\n")))))
    if sys.prefix != sys.base_prefix:
        multiarch = getattr(sys.implementation, "_multiarch", "")
        folders += [os.path.join(sys.prefix, name) for name in (f"lib/{multiarch}", "lib", "lib64")]
    return folders


@functools.cache
def library() -> ctypes.CDLL:
    """Returns the library, with the types of its functions declared."""
    paths = (os.path.join(folder, SONAME) for folder in library_folders())
    path = os.environ.get("DECREE_LIBRARY") or next((each for each in paths if os.path.exists(each)), SONAME)
    advice = f"install libdecree1 or run `sudo make install` in decree's source, or set DECREE_LIBRARY to the path of {SONAME}"
    try:
        loaded = ctypes.CDLL(path)
    except OSError as error:
        raise LibraryError(f"cannot load decree's C library: {error}; {advice}") from None
    for name, (result, *arguments) in _abi.FUNCTIONS.items():
        if not hasattr(loaded, name):
            if name.startswith("decree_sim_"):  # A build may leave the simulator out.
                continue
            raise LibraryError(f"{path} is older than this package, as it lacks {name}; {advice}")
        function = getattr(loaded, name)
        function.restype, function.argtypes = result, arguments
    return loaded


def decode(text: bytes) -> str:
    """Returns a sentence of the library with the names that Python programs use."""
    decoded = text.decode(errors="backslashreplace")
    for in_c, in_python in WORDING.items():
        # Replace the name, except where it is a part of a path.
        decoded = re.sub(rf"(?<![\w/.-]){re.escape(in_c)}(?![\w/-])", in_python, decoded)
    return decoded


def error_of(code: int, text: bytes | None = None) -> Error:
    return BY_CODE.get(code, Error)(decode(text or library().decree_error_text(code)))


def check(code: int, text: bytes | None = None) -> None:
    if code != 0:
        raise error_of(code, text)


def call_explained(function: Any, *arguments: object) -> None:
    """Calls a function whose last argument is ret_error_text, and raises its error."""
    text = ctypes.c_char_p()
    try:
        check(function(*arguments, ctypes.byref(text)), text.value)
    finally:
        # Look up free() among the process's global symbols, not in libc, so that a preloaded allocator's free() is used.
        ctypes.CDLL(None).free(text)
