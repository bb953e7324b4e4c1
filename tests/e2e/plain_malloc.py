# SPDX-License-Identifier: MIT
"""plain_malloc.py -- importing this stops glibc from filling new and freed memory with a pattern in the test's own
process.

Meson turns that filling on, and the programs under test still inherit it. The test's own process has no code of decree,
and saves a tenth of its time without it."""
import ctypes

M_PERTURB = -6
getattr(ctypes.CDLL(None), "mallopt", lambda *_: 0)(M_PERTURB, 0)
