# SPDX-License-Identifier: MIT
"""Builds spin's verifier, pan, for a model of this folder."""
import re
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent


def build(model: str, folder: Path, bounds: dict[str, int], flags: list[str]) -> Path:
    """Builds the verifier in a new folder, and returns its path. It checks only assertions, without partial order reduction."""
    if shutil.which("spin") is None:
        sys.exit("The model checker spin is missing. Install it: scripts/install-deps thorough")
    folder.mkdir()
    for path in HERE.glob("*.pml"):  # pan writes a counterexample beside the model
        shutil.copy(path, folder)
    for command in (["spin", *(f"-D{name}={value}" for name, value in bounds.items()), "-a", model],
                    ["gcc", "-w", "-DSAFETY", "-DNOREDUCE", "-DNOFAIR", *flags, "-o", "pan", "pan.c"]):
        result = subprocess.run(command, cwd=folder, capture_output=True, text=True)
        if result.returncode != 0 or "rror" in result.stdout:
            sys.exit(f"{model} does not build: {' '.join(command)}\n{result.stdout}{result.stderr}")
    return folder / "pan"


def names_of(program: Path) -> dict[str, int]:
    """Returns the numbers of the model's mtype."""
    source = program.with_name("pan.c").read_text(encoding="utf-8")
    return {name: int(number) for number, name in re.findall(r'case (\d+): Printf\("(\w+)"\)', source)}
