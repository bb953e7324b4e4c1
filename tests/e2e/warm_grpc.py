# SPDX-License-Identifier: MIT
"""warm_grpc.py -- importing this keeps Debian's gRPC 1.51 from failing a good connection with an unrelated error.

That gRPC takes a lock of Abseil between connect() and its look at errno. A system call that fails inside the lock then ends the
connection, with "No such file or directory" or "Invalid argument". This module leaves the locks no such call to make.
Later releases of gRPC save errno."""
import ctypes
import re
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

IGNORE_DEADLOCKS = 0
BYTES_FOR_THREADS = 16 << 20

with suppress(ImportError):  # Some tests need no gRPC.
    import grpc  # noqa: F401, it loads Abseil


def abseil(library: str, name: str) -> Callable[..., int] | None:
    """Finds a function in a loaded library of Abseil by the end of its mangled name. The beginning changes with each release."""
    loaded = re.search(rf"/.*/libabsl_{library}\.so.*".encode(), Path("/proc/self/maps").read_bytes())
    symbol = loaded and re.search(rf"\0(_ZN4absl\w*{name})\0".encode(), Path(loaded[0].decode()).read_bytes())
    if not loaded or not symbol:
        return None
    function = ctypes.CDLL(loaded[0].decode(), use_errno=True)[symbol[1].decode()]
    function.restype = ctypes.c_void_p
    return function


# The first thread that waits for a lock would look for the processor's frequency, in a file that most kernels lack.
if find_frequency := abseil("base", "19NominalCPUFrequencyEv"):
    find_frequency()

# Abseil names each piece of memory that it maps, which many kernels refuse. Its search for deadlocks maps more and more.
if set_deadlock_mode := abseil("synchronization", r"29SetMutexDeadlockDetectionMode\w*"):
    set_deadlock_mode(IGNORE_DEADLOCKS)

# Each thread that waits needs some of that memory too. Abseil keeps what is freed.
allocate, free = abseil("malloc_internal", "13LowLevelAlloc5AllocE[jm]"), abseil("malloc_internal", "13LowLevelAlloc4FreeEPv")
if allocate and free:
    free(ctypes.c_void_p(allocate(ctypes.c_size_t(BYTES_FOR_THREADS))))
