# SPDX-License-Identifier: MIT
"""test_sharded_store.py SHARDED_STORE -- runs the example twice in one folder."""
import os
import subprocess
import sys
import tempfile
import unittest

STORE = os.path.abspath(sys.argv[1])


class ShardedStoreTest(unittest.TestCase):
    def test_all_shards_remember(self):
        with tempfile.TemporaryDirectory() as folder:
            for given, expected in (("a 1\nb 2\na 3\n\na\n", "ok\nok\nok\n3\n"), ("a\nb\nc\n", "3\n2\n(none)\n")):
                done = subprocess.run([STORE], input=given, cwd=folder, capture_output=True, text=True, timeout=100)
                self.assertEqual((done.returncode, done.stdout), (0, expected), done.stderr)

    def test_nothing_is_cut(self):
        word = "w" * 31
        wrong = [f"{word}x 1", f"{word}x", f"{word} {word}x", f"{word} two words", f"{word} {'v' * 300}"]
        with tempfile.TemporaryDirectory() as folder:
            lines = subprocess.check_output([STORE], input="\n".join([f"{word} {word}", *wrong, word]), cwd=folder, text=True,
                                            timeout=100).splitlines()
        self.assertEqual(lines, ["ok", *["write: KEY [VALUE], each a word of at most 31 bytes"] * len(wrong), word])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
