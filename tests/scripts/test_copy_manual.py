# SPDX-License-Identifier: MIT
"""test_copy_manual.py ROOT -- the manual that the packages install is whole, and none of its links is dead."""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(sys.argv.pop(1))
sys.path.insert(0, str(ROOT / "tests/tidy"))
from tidy import links_of  # noqa: E402


def files_of(folder, pattern):
    return {str(path.relative_to(folder)) for path in folder.glob(pattern) if path.is_file()}


class CopyManualTest(unittest.TestCase):
    def setUp(self):
        self.manual = Path(self.enterContext(tempfile.TemporaryDirectory())) / "doc/decree"
        subprocess.run([ROOT / "scripts/copy-manual", self.manual], check=True)

    def test_every_page_is_there(self):
        pages = files_of(ROOT, "docs/**/*.md") | files_of(ROOT, "*.md")
        self.assertEqual(pages - files_of(self.manual, "**/*.md"), set())

    def test_no_link_is_dead(self):
        targets = {target for page in files_of(self.manual, "**/*.md") for _, target, _ in links_of(self.manual, page)}
        self.assertIn("src/paxos/paxos.c", targets)
        self.assertEqual([target for target in targets if not (self.manual / target).exists()], [])

    def test_a_linked_folder_has_its_files(self):
        self.assertEqual(files_of(self.manual, "examples/**/*"), files_of(ROOT, "examples/**/*"))

    def test_other_sources_stay_out(self):
        self.assertFalse((self.manual / "src/paxos/acceptor.c").exists())
        self.assertFalse((self.manual / "docs/man").exists())


if __name__ == "__main__":
    unittest.main()
