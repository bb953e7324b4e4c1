# SPDX-License-Identifier: MIT
"""test_affected.py -- which mutants CI runs for a change."""
import tempfile
import unittest
from pathlib import Path

from affected import affected

TABLES = {"one.txt": "mutant a\nfile src/a.c\n< x\n> y\nmutant ab\nfile src/a.c\n< x\n> y\nfile src/b.h\n< x\n> y\n",
          "two.txt": "mutant c\nfile src/c.c\n< x\n> y\n"}
A, AB, C = ("mutants-one", "a"), ("mutants-one", "ab"), ("mutants-two", "c")


class AffectedTest(unittest.TestCase):
    def test_changed_sources_tables_and_runners(self):
        with tempfile.TemporaryDirectory() as folder:
            for name, text in TABLES.items():
                Path(folder, name).write_text(text)
            for changed, expected in [("README.md", []), ("src/a.c", [A, AB]), ("src/b.h src/c.c", [AB, C]),
                                      ("tests/mutants/two.txt", [C]), ("tests/mutants/run.py", [A, AB, C])]:
                self.assertEqual(list(affected(Path(folder), set(changed.split()))), expected, changed)


if __name__ == "__main__":
    unittest.main()
