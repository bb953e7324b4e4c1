# SPDX-License-Identifier: MIT
"""The build backend (PEP 517) for pip. It only packs files, so an installation needs no network and no setuptools."""
import base64
import hashlib
import io
import sys
import tarfile
import zipfile
from pathlib import Path

if sys.version_info < (3, 11):
    sys.exit(f"decree needs Python 3.11 or later, and this is Python {sys.version.split()[0]}.")
else:
    import tomllib

    from decree import __version__

NAME = f"decree-{__version__}"


def metadata() -> bytes:
    project = tomllib.loads(Path("pyproject.toml").read_text())["project"]
    lines = ["Metadata-Version: 2.2", f"Name: {project['name']}", f"Version: {__version__}", f"Summary: {project['description']}",
             f"Requires-Python: {project['requires-python']}", *(f"Classifier: {each}" for each in project["classifiers"])]
    return "".join(f"{line}\n" for line in lines).encode()


def licence() -> bytes:
    """A source archive has the licence beside this file, and the repository has it one folder up."""
    return Path("LICENSE" if Path("LICENSE").exists() else "../LICENSE").read_bytes()


def read_files(*more: str) -> dict[str, bytes]:
    patterns = ("decree/*.py", "decree/py.typed", *more)
    return {str(path): path.read_bytes() for pattern in patterns for path in sorted(Path().glob(pattern))}


def record_line(name: str, data: bytes) -> str:
    return f"{name},sha256={base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip('=')},{len(data)}\n"


def write_wheel(wheel_directory: str, contents: dict[str, bytes], platform: str = "any") -> str:
    tag, is_pure = f"py3-none-{platform}", str(platform == "any").lower()
    info, path = f"{NAME}.dist-info", Path(wheel_directory, f"{NAME}-{tag}.whl")
    description = f"Wheel-Version: 1.0\nGenerator: decree\nRoot-Is-Purelib: {is_pure}\nTag: {tag}\n"
    files = {**contents, f"{info}/METADATA": metadata(), f"{info}/WHEEL": description.encode(), f"{info}/LICENSE": licence()}
    files[f"{info}/RECORD"] = ("".join(record_line(*file) for file in files.items()) + f"{info}/RECORD,,\n").encode()
    with zipfile.ZipFile(path, "w") as wheel:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = 0o100644 << 16
            wheel.writestr(entry, data)
    return path.name


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return write_wheel(wheel_directory, read_files())


def build_editable(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    """For `pip install -e` (PEP 660): the wheel only adds this folder to the interpreter's path."""
    return write_wheel(wheel_directory, {"decree.pth": bytes(Path.cwd()) + b"\n"})


def write_sdist(sdist_directory: str, contents: dict[str, bytes]) -> str:
    path = Path(sdist_directory, f"{NAME}.tar.gz")
    with tarfile.open(path, "w:gz") as archive:
        for name, data in {**contents, "PKG-INFO": metadata(), "LICENSE": licence()}.items():
            entry = tarfile.TarInfo(f"{NAME}/{name}")
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return path.name


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    return write_sdist(sdist_directory, read_files("pyproject.toml", "pip_backend.py"))
