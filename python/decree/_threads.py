# SPDX-License-Identifier: MIT
"""Provides the system's threads and locks, also where gevent or eventlet has replaced those of Python.

The threads of a node are real ones, so all that they share with the program needs real locks. A green thread must not
wait on such a lock for long, because that would stop all others; Latch in _waiting.py has another way for it.
"""
import importlib.machinery
import importlib.util
import threading
import types
from collections.abc import Callable
from typing import Any


def unpatched(name: str) -> Any:
    """Returns a new instance of a built-in module, which gevent and eventlet have not patched."""
    spec = importlib.machinery.BuiltinImporter.find_spec(name)
    assert spec is not None
    module = importlib.util.module_from_spec(spec)
    importlib.machinery.BuiltinImporter.exec_module(module)
    return module


real = unpatched("_thread")


def is_patched() -> bool:
    return not isinstance(threading.get_ident, types.BuiltinFunctionType)


def start_thread(name: str, function: Callable[..., object], *arguments: object) -> None:
    """Starts a real thread, which does not delay the exit."""
    if is_patched():
        real.start_new_thread(function, arguments)
    else:
        threading.Thread(target=function, args=arguments, name=name, daemon=True).start()


def pause(seconds: float) -> None:
    """Sleeps without time.sleep(), which gevent may have replaced. Use it on the threads of start_thread()."""
    lock = real.allocate_lock()
    lock.acquire()
    lock.acquire(timeout=seconds)
