# SPDX-License-Identifier: MIT
"""manual_pages.py -- the pages of the manual: README.md, and all below docs/."""
import os
from pathlib import Path

SOURCE = Path(os.environ["DECREE_SOURCE"])
PAGES = ["README.md", *sorted(str(path.relative_to(SOURCE)) for path in SOURCE.glob("docs/**/*.md"))]


def text_of(page):
    return (SOURCE / page).read_text("utf-8")
