# SPDX-License-Identifier: MIT
"""warm_grpc.py -- importing this keeps Debian's gRPC 1.51 from failing a good connection with "No such file or directory".

That gRPC takes a lock between connect() and its look at errno. The first thread of a process that waits for a lock makes
Abseil look for the processor's frequency, in a file that most kernels lack. This module makes Abseil look before any
connection begins. Later releases of gRPC save errno."""
import ctypes
import re
from contextlib import suppress
from pathlib import Path

with suppress(ImportError):  # Some tests need no gRPC.
    import grpc  # noqa: F401, it loads Abseil

for library in set(re.findall(rb"/.*/libabsl_base\.so.*", Path("/proc/self/maps").read_bytes())):
    # The function's name includes a namespace that changes with each release of Abseil.
    for name in set(re.findall(rb"\0(_ZN4absl\w*13base_internal19NominalCPUFrequencyEv)\0", Path(library.decode()).read_bytes())):
        ctypes.CDLL(library.decode())[name.decode()]()
