# SPDX-License-Identifier: MIT
"""Prints the tables of CSV files, and writes them and the plots into a folder."""
import os
from pathlib import Path

from harness.plots import plots_of
from harness.ranking import GROUP, ranking_of
from harness.results import read_results
from harness.tables import LEGEND, as_markdown, as_text, tables_of


def write_report(files: list[str], folder: str | None = None) -> None:
    results = [result for csv in files for result in read_results(csv)]
    tables = tables_of([result for result in results if result.group != GROUP]) + ranking_of(results)
    print("", *map(as_text, tables), LEGEND, sep="\n\n", end="\n\n")
    out = Path(folder or os.path.splitext(files[0])[0] + "-report")
    out.mkdir(parents=True, exist_ok=True)
    (out / "tables.md").write_text("\n\n".join([LEGEND, *map(as_markdown, tables)]) + "\n", encoding="utf-8")
    print(f"all turns:  {' '.join(files)}\ntables:     {out / 'tables.md'}")
    for name, svg in plots_of(results).items():
        (out / name).write_text(svg, encoding="utf-8")
        print(f"plot:       {out / name}")
