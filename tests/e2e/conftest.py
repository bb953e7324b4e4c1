# SPDX-License-Identifier: MIT
"""conftest.py -- clusters as fixtures; whatever a test does, no process of it stays."""
import subprocess

import pytest

import plain_malloc  # noqa: F401, for its effect
from missing_clients import skip_without_client
from nodes import STEADY, Cluster
from needs import forget_other_servers, need_sandbox  # nodes.py has put its folder into the path
from replicas import replicas  # noqa: F401, a fixture
from wait import wait_until

forget_other_servers()


def pytest_configure(config):
    config.addinivalue_line("markers", "thorough: takes long, and `make test` has another case of the same part")
    config.addinivalue_line("markers", "direct: needs the members' own addresses, so the runs through proxies leave it out")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    skip_without_client(item, call, report)
    if report.when == "call":
        item.failed = report.failed


@pytest.fixture(scope="session")
def sandbox():
    """For a test with fixed ports or with mounts."""
    need_sandbox()


@pytest.fixture
def make_disk(sandbox, tmp_path):
    """Makes small file systems."""
    folders = []

    def make(size):
        folder = tmp_path / f"disk{len(folders)}"
        folder.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", str(folder)], check=True)
        folders.append(folder)
        return folder
    yield make
    for folder in folders:
        subprocess.run(["umount", "-l", str(folder)], check=True)


@pytest.fixture
def make_cluster(tmp_path, request):
    clusters = []

    def make(count=3, arguments=()):
        folder = tmp_path / f"cluster{len(clusters)}"
        folder.mkdir()
        clusters.append(Cluster(folder, count, arguments))
        return clusters[-1]

    yield make
    for cluster in clusters:
        if getattr(request.node, "failed", True):
            cluster.print_logs()
        cluster.close()


@pytest.fixture
def cluster(make_cluster):
    return make_cluster().started()


def settled(cluster):
    # The first configuration ends the first leader's ballot, so an election follows it.
    wait_until(lambda: all("state=settled" in node.text_of_log() for node in cluster.nodes), 60, "the cluster has its identity")
    cluster.wait_for_leader()
    return cluster


@pytest.fixture
def steady(make_cluster):
    """A cluster whose leader goes on while it lives: the disk or the machine may stand still for seconds."""
    return settled(make_cluster(arguments=STEADY).started())


def share(tmp_path_factory, request, count):
    cluster, failures = Cluster(tmp_path_factory.mktemp("shared"), count, STEADY), request.session.testsfailed
    try:
        yield settled(cluster.started())
    finally:
        if request.session.testsfailed > failures:
            cluster.print_logs()
        cluster.close()


@pytest.fixture(scope="module")
def shared(tmp_path_factory, request):
    """One steady cluster for all cases of a file that leave its members alone, and do not mind the keys of other cases."""
    yield from share(tmp_path_factory, request, 3)


@pytest.fixture(scope="module")
def shared_single(tmp_path_factory, request):
    yield from share(tmp_path_factory, request, 1)


@pytest.fixture
def single(make_cluster):
    return make_cluster(1).started()
