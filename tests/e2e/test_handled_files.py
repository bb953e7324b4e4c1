# SPDX-License-Identifier: MIT
"""test_handled_files.py -- harmless jobs that run in the folders of all members at once."""
import fcntl
import pathlib
import signal
import subprocess

import pytest

import rpc
from test_checkpoint import values, write
from test_slab_files import ALL, KEYS, SMALL_JOURNAL, has_list
from wait import wait_until

pytestmark = pytest.mark.usefixtures("sandbox")

# $d is a data directory. A write comes between the steps of a job, so a copy from the first step lacks it.
JOBS = {
    "empty files": ["find $d -empty -delete"],
    "small files": ["cd $d; rm identity members synced lock"],
    "times and modes": ["touch -d 2001-01-01 $d/*; chmod -R g+r $d; chown -R $(id -u) $d"],
    "tar": ["tar cSf $d.tar $d; tar xf $d.tar"],
    "in place": ["cp -a $d $d.new; for f in $(ls $d); do dd if=$d.new/$f of=$d/$f bs=1M conv=notrunc status=none; done"],
    "copy and move": ["cp -a $d $d.new", "mv $d $d.old; mv $d.new $d; rm -r $d.old"],
    "hard links": ["cp -al $d $d.new; [ $d = n1 ] || ln -f n1/lock $d/lock"],
    "symbolic link": ["mv $d $d.new; ln -s $d.new $d"],
    "bind mount": ["cp -r $d $d.new", "mount --bind $d.new $d"],
}


def put(cluster, key):
    def succeeds(node):
        try:
            return node.client.put(key, b"1")
        except rpc.Failure:
            return False
    for node in cluster.nodes:
        wait_until(lambda: succeeds(node), 60, f"{node.name} takes a write")


def at_all(cluster, command):
    """The members are frozen meanwhile, so none of their files changes in the middle of a copy."""
    for node in cluster.nodes:
        node.signal(signal.SIGSTOP)
    subprocess.run(["sh", "-ec", f"for d in n1 n2 n3; do ({command}); done"], cwd=pathlib.Path(node.data).parent, check=True)
    for node in cluster.nodes:
        node.signal(signal.SIGCONT)


def await_all(cluster, words):
    wait_until(lambda: all(words in node.text_of_log() for node in cluster.nodes), 60, f"all members log {words}")


def await_renewal(cluster):
    """The file `synced` is the last one that a member renews."""
    def renewals():
        return [node.text_of_log().count(f"file_renewed path={node.data}/synced") for node in cluster.nodes]
    before = renewals()
    at_all(cluster, "rm -f $d/synced")
    wait_until(lambda: all(now > then for now, then in zip(renewals(), before)), 60, "all members have renewed their files")


def assert_restart_lacks_nothing(cluster):
    put(cluster, b"after")
    for node in cluster.nodes:
        with open(f"{node.data}/lock", "rb") as lock, pytest.raises(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    assert len({pathlib.Path(node.data, "lock").stat().st_ino for node in cluster.nodes}) == len(cluster.nodes)
    cluster.close()
    leader = cluster.started().wait_for_leader()
    assert leader.client.delete(b"after").deleted == 1
    assert not any("damaged" in node.text_of_log() or "repair" in node.text_of_log() for node in cluster.nodes)
    return leader


@pytest.mark.parametrize("job", JOBS)
def test_a_job_stops_no_member(make_cluster, job):
    cluster = make_cluster(3).started()
    try:
        for step in JOBS[job]:
            put(cluster, b"before")
            at_all(cluster, step)
        put(cluster, b"meanwhile")
        await_renewal(cluster)
        await_renewal(cluster)
        assert assert_restart_lacks_nothing(cluster).client.range(b"meanwhile").count == 1
        assert not any("file_lost" in node.text_of_log() for node in cluster.nodes)
    finally:
        if job == "bind mount":
            subprocess.run(["umount", "--lazy", *(node.data for node in cluster.nodes)])


@pytest.mark.parametrize("back", ["mv $d.old $d", "cp -r $d.old $d; rm -r $d.old"])
def test_all_members_continue_when_their_folders_are_back(make_cluster, back):
    cluster = make_cluster(3, SMALL_JOURNAL).started()
    write(cluster.nodes[0], range(KEYS), KEYS)
    wait_until(lambda: all(has_list(node.data) for node in cluster.nodes), 60, "the values are in slab files")
    at_all(cluster, "mv $d $d.old")
    await_all(cluster, "file_lost")
    at_all(cluster, back)
    await_all(cluster, "files_back")
    assert values(assert_restart_lacks_nothing(cluster)) == ALL


def test_missing_rights_only_bring_a_warning(make_cluster):
    cluster = make_cluster(3)
    for node in cluster.nodes:
        node.prefix = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"]
    put(cluster.started(), b"before")
    at_all(cluster, "chmod -R 0 $d")
    await_all(cluster, "file_unchecked")
    put(cluster, b"meanwhile")
    at_all(cluster, "chmod -R 700 $d")
    assert_restart_lacks_nothing(cluster)
