# SPDX-License-Identifier: MIT
"""plain_malloc.py -- Meson has glibc fill all new and freed memory with a pattern. The programs under test inherit that.
A test that imports this has no code of decree in its own process, and saves a tenth of its time."""
import ctypes

M_PERTURB = -6
getattr(ctypes.CDLL(None), "mallopt", lambda *_: 0)(M_PERTURB, 0)
