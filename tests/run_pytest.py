# SPDX-License-Identifier: MIT
"""run_pytest.py ARGUMENT... -- does what `python3 -m pytest` does, but starts and ends sooner.

Importing modules and rewriting asserts make many objects that live to the end. The collector of garbage would search them
again and again, so it begins only with the first case, and leaves them out. No test needs a plugin from another package.
"""
import gc
import os
import signal
import sys


class LateCollector:
    @staticmethod
    def pytest_collection_finish() -> None:
        gc.freeze()
        gc.enable()


if __name__ == "__main__":
    gc.disable()
    # A script's background job ignores Ctrl-C, and the programs under test would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    import pytest
    # The report has no line for each passed case, because Meson shows only the last 100 lines of a failed test.
    sys.exit(pytest.main(["-q", "-raP", "--show-capture=stdout", "-p", "no:cacheprovider", *sys.argv[1:]], [LateCollector]))
