# SPDX-License-Identifier: MIT
"""test_install.py -- the package's place, and the search for its library."""
import importlib.metadata
import os
import shutil
import subprocess
import sys

import pytest

import decree
import pip_backend
from bed import SOURCE, run_python


def install_paths(prefix, libdir):
    command = [sys.executable, f"{SOURCE}/python/install_paths.py", prefix, libdir, ""]
    return subprocess.check_output(command, text=True).split("\n")


def test_the_interpreter_searches_the_folder_for_its_prefix():
    assert os.path.dirname(install_paths(sys.prefix, "lib")[0]) in sys.path


def test_the_package_finds_its_library_in_a_moved_prefix(tmp_path):
    package, way, _ = install_paths(tmp_path / "staged", "odd lib")
    shutil.copytree(f"{SOURCE}/python/decree", package)
    (tmp_path / package / "libdir.txt").write_text(way + "\n")
    (tmp_path / "staged/odd lib").mkdir()
    (tmp_path / "staged/odd lib/libdecree.so.1").symlink_to(os.environ["DECREE_LIBRARY"])
    moved = (tmp_path / "staged").rename(tmp_path / "moved")
    assert run_python("import decree; print(decree._library.library()._name)", DECREE_LIBRARY="",
                      PYTHONPATH=str(*moved.glob("lib/python3.*/site-packages"))) == f"{moved}/odd lib/libdecree.so.1\n"


@pytest.mark.thorough
def test_the_wheel_of_the_source_archive_works(tmp_path, monkeypatch):
    monkeypatch.chdir(f"{SOURCE}/python")
    subprocess.run(["tar", "-xmf", pip_backend.build_sdist(tmp_path), "--strip-components=1"], cwd=tmp_path, check=True)
    monkeypatch.chdir(tmp_path)
    wheel = str(tmp_path / pip_backend.build_wheel(tmp_path))
    shutil.rmtree("decree")
    found, = importlib.metadata.distributions(name="decree", path=[wheel])
    assert found.version == decree.__version__ and "decree/py.typed" in map(str, found.files)
    assert run_python("import decree; print(decree.Log().append(b''))", PYTHONPATH=wheel) == "1\n"


@pytest.mark.parametrize("path, words", [("./missing.so", "cannot load.*missing.so"), ("libm.so.6", "older.*lacks decree_")])
def test_a_missing_or_old_library(path, words, monkeypatch):
    monkeypatch.setenv("DECREE_LIBRARY", path)
    with pytest.raises(decree.LibraryError, match=words + ".*install libdecree1"):
        decree._library.library.__wrapped__()


def test_an_editable_wheel_names_the_source(tmp_path, monkeypatch):
    monkeypatch.chdir(f"{SOURCE}/python")
    shutil.unpack_archive(tmp_path / pip_backend.build_editable(tmp_path), tmp_path, "zip")
    assert "Permission is hereby granted" in next(tmp_path.glob("*.dist-info/LICENSE")).read_text()
    found = run_python(f"import site; site.addsitedir('{tmp_path}'); import decree; print(decree.__file__)", PYTHONPATH="")
    assert os.path.samefile(found.strip(), decree.__file__)


@pytest.mark.parametrize("backend", ["pip_backend", "pip_with_library"])
def test_an_old_python_gets_one_sentence(backend):
    program = f"import sys; sys.version_info, sys.modules['tomllib'] = (3, 10), None; import {backend}"
    assert subprocess.run([sys.executable, "-c", program], capture_output=True).stderr.startswith(b"decree needs Python 3.11")
