# SPDX-License-Identifier: MIT
"""test_warm_grpc.py -- a lock of Abseil leaves no errno that gRPC would take for a failed connection."""
import ctypes
import errno
import os
import threading

import pytest

from warm_grpc import abseil

HARMLESS = {os.strerror(0), os.strerror(errno.EAGAIN)}  # To gRPC, EAGAIN means that the connection is under way.
lock = abseil("synchronization", "5Mutex4[Ll]ockEv")
unlock = abseil("synchronization", "5Mutex6[Uu]nlockEv")

pytestmark = pytest.mark.skipif(lock is None, reason="gRPC has loaded no library with Abseil's locks")


def errno_after_lock(mutex):
    ctypes.set_errno(0)
    lock(ctypes.byref(mutex))
    left = ctypes.get_errno()
    unlock(ctypes.byref(mutex))
    return os.strerror(left)


def test_many_new_locks():
    mutexes = [ctypes.c_void_p() for _ in range(5000)]
    assert set(map(errno_after_lock, mutexes)) <= HARMLESS


def test_many_threads_that_wait_for_one_lock():
    mutex, left = ctypes.c_void_p(), []
    threads = [threading.Thread(target=lambda: left.append(errno_after_lock(mutex))) for _ in range(300)]
    lock(ctypes.byref(mutex))
    for thread in threads:
        thread.start()
    unlock(ctypes.byref(mutex))
    for thread in threads:
        thread.join()
    assert len(left) == len(threads) and set(left) <= HARMLESS
