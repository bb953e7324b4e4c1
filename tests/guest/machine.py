# SPDX-License-Identifier: MIT
"""machine.py -- one boot of the guest. Its kernel is Debian's User-Mode Linux, which runs as an ordinary program.

The guest has one processor. It has no network unless it is a node of Kubernetes. Its disks are files:

| disk | contents |
|---|---|
| ubda | the system; the guest's changes are lost with the boot |
| ubdb | a tar archive of the scenes, decree's package and the plan |
| ubdc | the disk for the scenes, which outlasts a power cut |
"""
import io
import json
import os
import pathlib
import queue
import subprocess
import tarfile
import threading

SOURCES = pathlib.Path(__file__).resolve().parents[2]
SHARED = ["tests/guest", "tests/e2e/nodes.py", "tests/e2e/proxies.py", "tests/e2e/rpc.py", "tests/e2e/wait.py", "tests/ports.py",
          "src/proto", "tests/e2e/warm_grpc.py", "tests/e2e/watch_crowd.py", "tests/io/rpc/h2.py"]
DISK_BYTES = 4 << 30
FIRST_COMMAND = "tar -x -f /dev/ubdb -C / && exec /srv/decree/tests/guest/init"
OWN_PROCESSES = ["setpriv", "--pdeathsig", "KILL", "unshare", *([] if os.geteuid() == 0 else ["--map-root-user"]),
                 "--mount", "--pid", "--fork", "--kill-child"]
# The kernel keeps the guest's memory in a file of TMPDIR, and has a process on the host for each of the guest's. Both end with
# these namespaces. The shell stays as their first process, because that one ignores signals which the kernel needs.
APART = [*OWN_PROCESSES, "sh", "-c", 'mount -t tmpfs tmpfs "$TMPDIR" && "$@"; exit', "sh"]
# A packet socket needs no device of the host. The memory must cover what the chart's pods request, though they use little of it.
AS_NODE = ["mem=5G", "vec0:transport=raw,ifname=eth0,gro=1"]


def own_processor():
    """The kernel and its programs take turns at each system call, which is much faster on one processor."""
    return pathlib.Path("/proc/self/stat").read_text().rpartition(")")[2].split()[36]


def pack(path, package, plan, files):
    text = json.dumps(plan).encode()
    entry = tarfile.TarInfo("srv/plan.json")
    entry.size = len(text)
    with tarfile.open(path, "w", format=tarfile.GNU_FORMAT, dereference=True) as archive:
        for name in SHARED:
            archive.add(SOURCES / name, f"srv/decree/{name}")
        archive.add(SOURCES / "tests/guest/scenes.service", "etc/systemd/system/scenes.service")
        archive.add(package, "srv/decree.deb")
        for name, source in files.items():
            archive.add(source, name)
        archive.addfile(entry, io.BytesIO(text))


class Boot:
    """A process with which a guest ends, and the descriptor from which its lines come."""

    def __init__(self, process, from_guest):
        self.process = process
        self.lines = queue.Queue()
        threading.Thread(target=self.listen, args=[from_guest], daemon=True).start()

    def listen(self, from_guest):
        for line in open(from_guest, "rb"):
            if line.endswith(b"\n"):  # A power cut can end the output within a line.
                self.lines.put(line.decode(errors="replace").rstrip())
        self.lines.put(None)

    def read_line(self, seconds):
        """Returns the guest's next line, or None after its last one. Raises queue.Empty if none comes in time."""
        return self.lines.get(timeout=max(seconds, 0))

    def cut_power(self):
        self.process.kill()
        self.process.wait()


class Machine(Boot):
    def __init__(self, system, scratch, package, plan, files=None, namespace=None):
        """`files` maps further paths in the guest to their sources. A node uses the link eth0 of a network `namespace`."""
        network = ["ip", "netns", "exec", namespace] if namespace else ["unshare", "--net"]
        self.console = system / "console.log"
        pack(scratch / "files.tar", package, plan, files or {})
        with open(scratch / "disk", "ab") as disk:
            disk.truncate(DISK_BYTES)
        (scratch / "changes").unlink(missing_ok=True)
        (scratch / "memory").mkdir(exist_ok=True)
        from_guest, to_host = os.pipe()
        with open(self.console, "wb") as console:
            process = subprocess.Popen(
                [*APART, *network, "taskset", "--cpu-list", own_processor(), "linux.uml",
                 *(AS_NODE if namespace else ["mem=1536M"]), "uml_dir=memory",
                 f"ubda=changes,{os.path.relpath(system, scratch)}/root.ext2",
                 "ubdbr=files.tar", "ubdc=disk", "hostfs=/usr/lib/uml/modules",
                 "con=null", "con0=null,fd:1", "ssl=null", f"ssl1=null,fd:{to_host}", "root=/dev/ubda", "rootfstype=ext4", "rw",
                 "systemd.mask=ldconfig.service", "init=/bin/sh", "--", "-c", f'"{FIRST_COMMAND}"'],
                cwd=scratch, env=dict(os.environ, TMPDIR=str(scratch / "memory")), pass_fds=[to_host],
                stdin=subprocess.DEVNULL, stdout=console, stderr=console)
        os.close(to_host)
        super().__init__(process, from_guest)
