# SPDX-License-Identifier: MIT
"""Each public header compiles alone, with its macros in use, as C and as C++."""
import re
import shutil

import pytest

from linking import HEADERS, SOURCE, STRICT, run


def user_of(header):
    text = header.read_text()
    lines = [f"#include <decree/{header.name}>"] * 2 + ["#define ROW(...) +1", "int main(void) {"]
    lines += [f"(void)({name});" for name in re.findall(r"^#define (\w+) +\S", text, re.MULTILINE)]
    lines += [f"(void)(0 {name}(ROW));" for name in re.findall(r"^#define (\w+)\(X\)", text, re.MULTILINE)]
    return "\n".join(lines) + "\nreturn 0; }\n"


@pytest.mark.parametrize("standard", ["c11", "c2x", "c++17", "c++20", "c++2b"])
@pytest.mark.parametrize("compiler", ["gcc", "clang-22"])
def test_each_header_compiles_alone(compiler, standard, tmp_path):
    if compiler == "clang-22" and shutil.which(compiler) is None:
        pytest.skip("clang is missing; `scripts/install-deps ci` installs it")
    ending, flag = (".cpp", "-Wold-style-cast") if "++" in standard else (".c", "-Wstrict-prototypes")
    for header in HEADERS:
        (tmp_path / (header.stem + ending)).write_text(user_of(header))
    run(compiler, f"-std={standard}", *STRICT, flag, "-fsyntax-only", "-I", SOURCE / "include", *tmp_path.iterdir())
