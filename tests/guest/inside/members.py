# SPDX-License-Identifier: MIT
"""members.py -- members of the installed program, and values that can be checked without keeping them."""
import contextlib
import random
import re
import tempfile
import urllib.request

import rpc
from host import show
from nodes import DECREE, Cluster
from system import run

NOISE = random.Random(1).randbytes(1 << 20)
SECONDS = 120  # This limit only catches hangs: the guest is several times slower than its host.


@contextlib.contextmanager
def members(disk, count=1, arguments=(), group=None):
    """Starts a cluster with its data on the disk. The logs lie elsewhere, and are shown after a failure."""
    cluster = Cluster(tempfile.mkdtemp(), count, arguments)
    for node in cluster.nodes:
        node.data = str(disk.folder / node.name)
        node.prefix = group.prefix if group else ()
    if count == 1:
        cluster.spec = "n1=127.0.0.1:2380"  # The address must be the same after a power cut.
    try:
        yield cluster.started(SECONDS)
    except Exception:
        for node in cluster.nodes:
            show(f"The log of {node.name}, whose exit status is {node.process and node.process.poll()}, ends with:")
            show("\n".join(node.text_of_log().splitlines()[-25:]))
        raise
    finally:
        cluster.close()


def restart(cluster):
    for node in cluster.nodes:
        node.kill()
    cluster.started(SECONDS)


def value_of(key, size):
    return key + NOISE[len(key):size]


def put(node, key, size):
    """A member gives up a request after seven seconds, which a guest on a busy host can exceed."""
    for retries in 2, 1, 0:
        try:
            return node.client.put(key, value_of(key, size), timeout=SECONDS)
        except rpc.Failure as failure:
            if "timed out" not in failure.text or retries == 0:
                raise
            show(f"The put of {key} has timed out, and is repeated.")


def try_put(node, key, size):
    try:
        return put(node, key, size)
    except rpc.Failure:
        return None


def check(node, keys, size):
    for key in keys:
        found = node.client.range(key, serializable=True, timeout=SECONDS).kvs
        assert found, f"the acknowledged key {key} is missing"
        assert found[0].value == value_of(key, size), f"the key {key} has a wrong value"


def command(node, *words):
    return run(DECREE, *words, "--endpoints", node.endpoint, f"--timeout={SECONDS}s")


def metric(node, name):
    """Returns None if the member does not answer."""
    with contextlib.suppress(OSError), urllib.request.urlopen(f"http://{node.endpoint}/metrics", timeout=SECONDS) as answer:
        return float(re.search(rf"^{name}(?:{{.*}})? (\S+)$", answer.read().decode(), re.MULTILINE)[1])


def warnings(node):
    return sorted(set(re.findall(r" (?:warn|error) +(\w+)", node.text_of_log())))
