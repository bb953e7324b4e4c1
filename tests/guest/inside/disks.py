# SPDX-License-Identifier: MIT
"""disks.py -- file systems on the guest's third disk, whose reads can be made to fail."""
import contextlib
import errno
import os
import pathlib

from system import MIB, run

DEVICE = "/dev/ubdc"
MAPPED = "/dev/mapper/disk"
SERVED = pathlib.Path("/srv/served")
MOUNTED = pathlib.Path("/srv/mounted")
FORMAT = {"ext4": ["mkfs.ext4", "-F", "-T", "default", "-m", "0"], "xfs": ["mkfs.xfs", "-f"], "btrfs": ["mkfs.btrfs", "-f"]}


@contextlib.contextmanager
def mount(folder, *words):
    folder.mkdir(exist_ok=True)
    run("mount", *words, folder)
    yield
    run("umount", folder)


@contextlib.contextmanager
def serve_by_nfs(folder):
    run("systemctl", "start", "nfs-server")
    run("exportfs", "-o", "rw,sync,no_root_squash,no_subtree_check,fsid=0", f"127.0.0.1:{folder}")
    yield
    run("systemctl", "stop", "nfs-server")


class Disk:
    """`folder` is on the file system. For NFS, `local` is the server's ext4 behind it; otherwise both are the same."""

    def __init__(self, kind, size):
        self.sectors = size // 512
        self.folder = MOUNTED
        self.local = SERVED if kind == "nfs" else MOUNTED

    def set_table(self, target):
        run("dmsetup", "load", "disk", "--table", f"0 {self.sectors} {target}")
        run("dmsetup", "resume", "--nolockfs", "disk")

    @contextlib.contextmanager
    def failing_reads(self):
        """The target `delay` takes one device for reads and another for writes."""
        run("dmsetup", "create", "broken", "--table", f"0 {self.sectors} error")
        self.set_table(f"delay /dev/mapper/broken 0 0 {DEVICE} 0 0")
        yield
        self.set_table(f"linear {DEVICE} 0")
        run("dmsetup", "remove", "broken")

    def drop_cache(self, pattern):
        for path in {*self.folder.glob(pattern), *self.local.glob(pattern)}:
            with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def used_bytes(self):
        run("sync", "--file-system", self.local)
        return int(run("df", "--block-size=1", "--output=used", self.folder).split()[-1])

    def fill(self):
        """Takes all free space as another program would, and returns the file that holds it."""
        path = self.local / "ballast"
        with open(path, "wb", buffering=0) as file:
            for size in 16 * MIB, MIB, 4096:
                try:
                    while True:
                        os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
        return path


@contextlib.contextmanager
def file_system(kind, size=512 * MIB, is_new=True):
    """Nothing is undone after a failure, because the guest then ends."""
    disk, local_kind = Disk(kind, size), "ext4" if kind == "nfs" else kind
    run("modprobe", "--all", "dm-mod", "dm-delay")
    run("dmsetup", "create", "disk", "--table", f"0 {disk.sectors} linear {DEVICE} 0")
    if is_new:
        run(*FORMAT[local_kind], MAPPED)
    with mount(disk.local, "-t", local_kind, MAPPED):
        if kind == "nfs":
            with serve_by_nfs(disk.local), mount(disk.folder, "-t", "nfs", "-o", "vers=4.2", "127.0.0.1:/"):
                yield disk
        else:
            yield disk
    run("dmsetup", "remove", "--retry", "disk")
