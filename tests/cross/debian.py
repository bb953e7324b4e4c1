# SPDX-License-Identifier: MIT
"""Debian's packages, unpacked into folders. apt runs with a state of its own, so this needs no root, and the machine's
dpkg learns nothing of other architectures."""
import functools
import os
import re
import shutil
import subprocess
from pathlib import Path


class Unavailable(Exception):
    """This machine cannot run a check. The text says why."""


def output(*command: object, cwd: Path | None = None) -> str:
    return subprocess.run([str(word) for word in command], cwd=cwd, check=True, stdout=subprocess.PIPE, text=True).stdout


@functools.cache
def mirrors(with_updates: bool) -> list[str]:
    """Returns the address, suite and component of the machine's Debian. Not every architecture has the suites of updates."""
    if shutil.which("apt-get") is None:
        raise Unavailable("this is not a Debian system")
    lines = output("apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME) $(COMPONENT)", "Created-By: Packages",
                   "Origin: Debian", "Component: main").splitlines()
    releases = [line for line in lines if "-" not in line.split()[1]]  # skip the suites with updates and backports
    if not releases:
        raise Unavailable("apt knows no mirror of Debian; run apt-get update")
    updates = [releases[0].split()[1] + ending for ending in ("-updates", "-security") if with_updates]
    return [releases[0], *sorted({line for line in lines if line.split()[1] in updates})]


class Archive:
    """The packages of one architecture, or the sources if the architecture is "source". Nothing counts as installed."""

    def __init__(self, cache: Path, architecture: str, with_updates: bool = False) -> None:
        self.folder = cache / "apt" / architecture
        self.architecture = architecture
        self.with_updates = with_updates
        self.has_lists = False

    def apt(self, *arguments: str, cwd: Path | None = None) -> str:
        options = {"Dir::State::status": "/dev/null", "Dir::Cache": self.folder, "Debug::NoLocking": 1, "Acquire::Retries": 5,
                   "Acquire::Languages": "none", "APT::Install-Recommends": 0, "APT::Sandbox::User": "root",
                   "Dir::State::lists": self.folder / "lists", "Dir::Etc::sourcelist": self.folder / "sources.list",
                   "Dir::Etc::sourceparts": "/dev/null", "Dir::Cache::pkgcache": "packages.bin"}
        if self.architecture != "source":
            options |= {"APT::Architecture": self.architecture, "APT::Architectures": self.architecture}
        command = ["apt-get", "-qq", *(f"-o{name}={value}" for name, value in options.items())]
        if not self.has_lists:
            for name in ("lists", "archives"):
                (self.folder / name / "partial").mkdir(parents=True, exist_ok=True)
            kind = "deb-src" if self.architecture == "source" else "deb"
            (self.folder / "sources.list").write_text("".join(f"{kind} {line}\n" for line in mirrors(self.with_updates)))
            if subprocess.run([*command, "update", "--error-on=any"]).returncode != 0:
                raise Unavailable(f"the mirror of Debian has no list for {self.architecture}")
            self.has_lists = True
        return output(*command, *arguments, cwd=cwd)

    def with_dependencies(self, *packages: str) -> list[str]:
        return re.findall(r"^Inst (\S+)", self.apt("install", "--simulate", *packages), re.MULTILINE)

    def unpack(self, packages: list[str], root: Path) -> None:
        downloads = root / "downloads"
        downloads.mkdir(parents=True, exist_ok=True)
        (root / "usr/lib").mkdir(parents=True, exist_ok=True)
        if not (root / "lib").exists():
            (root / "lib").symlink_to("usr/lib")
        self.apt("download", *packages, cwd=downloads)
        for package in downloads.iterdir():
            subprocess.run(["bash", "-o", "pipefail", "-c", 'dpkg-deb --fsys-tarfile "$0" | '
                            'tar -x --keep-directory-symlink --no-same-owner -C "$1"', package, root], check=True)
            with open(root / "versions", "a", encoding="utf-8") as versions:
                versions.write(output("dpkg-deb", "--show", package))
        shutil.rmtree(downloads)
        for folder, folders, files in os.walk(root):  # an absolute link would lead out of the root
            for link in (Path(folder, name) for name in folders + files):
                if link.is_symlink() and link.readlink().is_absolute():
                    target = root / link.readlink().relative_to("/")
                    link.unlink()
                    link.symlink_to(os.path.relpath(target, folder))

    def source(self, package: str) -> Path:
        """Returns the folder with the sources of a package, as its authors have published them."""
        folder = self.folder / package
        if not (folder / "tree").exists():
            (folder / "new").mkdir(parents=True, exist_ok=True)
            self.apt("source", "--download-only", "--tar-only", package, cwd=folder)
            packed = next(path for path in folder.glob("*.orig.tar.*") if path.suffix != ".asc")
            output("tar", "-xf", packed, "--no-same-owner", "--strip-components=1", "-C", folder / "new")
            (folder / "new").rename(folder / "tree")
        return folder / "tree"
