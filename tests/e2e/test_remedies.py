# SPDX-License-Identifier: MIT
"""test_remedies.py -- a remedy checks first: a refusal changes no byte, and success means that the member starts."""
import contextlib
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import zlib

import pytest

from etcd_files import database, put
from nodes import DECREE
from rpc import Failure, messages
from test_checkpoint import compact, value_of, values
from test_slab_files import ALL, SMALL_JOURNAL, fill, flip, slab_files
from wait import wait_until


def contents(folder):
    return {path: path.is_dir() or path.is_symlink() or zlib.crc32(path.read_bytes()) for path in pathlib.Path(folder).rglob("*")}


def refusal(folder, *arguments):
    """Runs a command that must fail without a change to the folder, and returns its message."""
    before = contents(folder)
    result = subprocess.run([DECREE, *arguments], capture_output=True, text=True, timeout=120, check=False)
    assert result.returncode in (64, 74, 78), result
    assert contents(folder) == before
    return result.stderr


def run(*arguments):
    return subprocess.run([DECREE, *arguments], check=True, capture_output=True, text=True, timeout=120)


def refused_start(cluster, *more):
    node = cluster.nodes[0]
    return refusal(node.data, "serve", "--name", node.name, "--cluster", cluster.spec, "--listen", node.endpoint,
                   "--data", node.data, *more)


def refused_recoveries(cluster):
    folder = cluster.nodes[0].data
    return [refusal(folder, "recover", "--data", folder), refused_start(cluster, "--force-new-cluster")]


def test_a_recovery_that_finds_too_little_leaves_the_damaged_files_in_place(make_cluster):
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    node.client.put(b"first", b"the beginning of the log")
    node.client.put(b"second", b"kept")
    assert node.terminate() == 0
    with open(pathlib.Path(node.data, "0000000001.journal"), "r+b") as file:
        end = file.read().index(b"the beginning of the log")
        file.seek(0)
        file.write(bytes(end))
    assert all("too little" in text for text in refused_recoveries(cluster))


@pytest.mark.thorough
def test_a_recovery_refuses_a_store_that_would_not_start(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.client.put(b"k008", b"", ignore_value=True)
    node.kill()
    path = slab_files(node.data)[0]
    whole = path.read_bytes()
    for harm in lambda: flip(node.data, b"k007"), lambda: flip(node.data, value_of(8)), path.unlink:
        harm()
        assert all(path.name in text and "--accept-damaged-values" in text for text in refused_recoveries(cluster))
        path.write_bytes(whole)
    subprocess.run([DECREE, "recover", "--data", node.data], check=True, capture_output=True, timeout=120)
    cluster.started()
    assert values(node) == ALL


@pytest.mark.parametrize("name", ["5f3a9c0e12b47d68.slabs", "member/5f3a9c0e12b47d68.slabs",
                                  "member/decree/5f3a9c0e12b47d68.slabs",
                                  "0000000007.checkpoint", "0000000001.journal.1.aside", "0000000001.journal.1.kept",
                                  "synced"])
def test_remains_of_data_are_no_new_member(make_cluster, name):
    cluster = make_cluster(1)
    path = pathlib.Path(cluster.nodes[0].data, name)
    path.parent.mkdir(parents=True)
    path.write_bytes(b"data")
    assert f"remains of a member's data, such as {path.name}" in refused_start(cluster)


def test_slab_files_beside_the_base_of_a_member_that_has_run_are_remains(make_cluster, tmp_path):
    cluster = make_cluster(1)
    folder = pathlib.Path(cluster.nodes[0].data)
    (tmp_path / "snapshot").write_bytes(database(key=[put(2, b"k", b"saved", 2, 1)]))
    run("snapshot", "restore", str(tmp_path / "snapshot"), "--data", str(folder), "--skip-hash-check")
    (folder / "events").touch()
    (folder / "5f3a9c0e12b47d68.slabs").write_bytes(b"data")
    assert "remains of a member's data" in refused_start(cluster)


@contextlib.contextmanager
def full_pipe():
    """Yields a pipe that is full, so a program that writes to it blocks for ever."""
    reader, writer = os.pipe()
    with open(reader, "rb"), open(writer, "wb", buffering=0) as pipe:
        pipe.write(bytes(fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ)))
        yield pipe


def test_a_restore_marks_its_folder_first_and_a_refusal_takes_the_mark_back(make_cluster, tmp_path):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    node.data = str(tmp_path / "new" / "data")
    snapshot = tmp_path / "snapshot"
    restore = ["snapshot", "restore", str(snapshot), "--data", node.data, "--skip-hash-check"]
    snapshot.write_bytes(b"no snapshot" * 1000)
    refusal(tmp_path, *restore)
    os.makedirs(node.data)
    refusal(tmp_path, *restore)
    shutil.rmtree(tmp_path / "new")
    bare = database(key=[put(2, b"k", b"saved", 2, 1)])  # it has no checksum, so the restore prints a warning
    snapshot.write_bytes(bare)
    with full_pipe() as pipe, subprocess.Popen([DECREE, *restore], stderr=pipe) as process:
        try:
            wait_until(lambda: os.path.exists(os.path.join(node.data, "base.snapshot.part")), 60, "the folder is marked")
        finally:
            process.kill()
    assert re.search("is incomplete.*can also be repeated", refused_start(cluster))
    snapshot.write_bytes(b"no snapshot" * 1000)
    refusal(tmp_path, *restore)
    snapshot.write_bytes(bare)
    subprocess.run([DECREE, *restore], check=True, capture_output=True, timeout=120)
    cluster.started()
    assert node.client.range(b"k").kvs[0].value == b"saved"


@pytest.mark.parametrize("flag", ["--data", "--data-dir"])
def test_a_refused_restore_keeps_the_leftovers_of_an_interrupted_one(make_cluster, tmp_path, flag):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    snapshot = tmp_path / "snapshot"
    restore = [DECREE, "snapshot", "restore", str(snapshot), flag, node.data, "--skip-hash-check"]
    snapshot.write_bytes(database(key=[put(2, b"k", b"saved", 2, 1)]))
    subprocess.run([*restore, "--name", "a", "--cluster", "a=127.0.0.1:1,b=127.0.0.1:2"], check=True, timeout=120)
    base = next(pathlib.Path(node.data).rglob("base.snapshot"))
    base.rename(base.with_name("base.snapshot.part"))  # the restore was killed before its last step
    refusal(node.data, *restore[1:], "--prepare-quorum", "7", "--name", node.name, "--cluster", cluster.spec)
    snapshot.rename(tmp_path / "sound")
    refusal(node.data, *restore[1:])
    snapshot.write_bytes(b"no snapshot" * 1000)
    refusal(node.data, *restore[1:])
    (tmp_path / "sound").rename(snapshot)
    subprocess.run(restore, check=True, timeout=120)
    cluster.started()
    assert node.client.range(b"k").kvs[0].value == b"saved"


def start_with_losses(cluster, *more):
    """Starts the member with --accept-damaged-values, and again without it. Returns the keys that the events write_lost
    and write_in_doubt have named."""
    node = cluster.nodes[0]
    os.unlink(node.log)
    node.start(cluster.spec, [*cluster.arguments, "--accept-damaged-values", *more])
    wait_until(lambda: "ready name=" in node.text_of_log(), 60, "the member is ready")
    node.kill()
    named = {event: set(re.findall(event + ' key="(.*?)"', node.text_of_log())) for event in ("write_lost", "write_in_doubt")}
    cluster.started()
    return named


def put_if(node, key, new, **compare):
    request = messages.TxnRequest(compare=[messages.Compare(key=compare.pop("compared", key), **compare)],
                                  success=[messages.RequestOp(request_put=messages.PutRequest(key=key, value=new))])
    assert node.client.call("/etcdserverpb.KV/Txn", request, messages.TxnResponse, 20).succeeded


@pytest.mark.thorough
@pytest.mark.parametrize("damage", [b"9", b"99"])
def test_writes_behind_a_compare_of_a_damaged_value_survive_or_are_named(make_cluster, damage):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    put_if(node, b"first", b"1", compared=b"k007", target="VALUE", result="LESS", value=b"8")
    put_if(node, b"account", b"1", target="MOD", mod_revision=node.client.put(b"account", b"0").header.revision)
    put_if(node, b"apart", b"1", target="VERSION", version=0)
    node.kill()
    with open(slab_files(node.data)[0], "r+b") as file:
        file.seek(file.read().index(value_of(7)))
        file.write(damage)
    named = start_with_losses(cluster)
    wrong = {key for key in ("first", "account", "apart") if [kv.value for kv in node.client.range(key.encode()).kvs] != [b"1"]}
    assert wrong == named["write_in_doubt"] == (set() if len(damage) == 1 else {"first", "account"})


def test_no_revision_is_used_twice_after_a_loss(make_cluster):
    """The swap depends on the lost key, so the replay makes one revision less."""
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    cluster.nodes[0].client.put(b"small", b"a small value")
    node = fill(cluster)
    put_if(node, b"swapped", b"1", compared=b"small", target="VERSION", version=1)
    seen = node.client.put(b"last", b"1").header.revision
    node.kill()
    flip(node.data, b"a small value")
    start_with_losses(cluster)
    assert node.client.range(b"last").kvs[0].mod_revision == seen - 1
    revision = node.client.put(b"next", b"1").header.revision
    assert revision > seen
    with pytest.raises(Failure, match="compacted"):
        node.client.range(b"last", revision=seen)
    node.kill()
    start_with_losses(cluster)
    assert node.client.put(b"next", b"2").header.revision == revision + 1, "without a loss, the flag causes no leap"


def test_a_survivor_gives_up_a_small_value_and_keeps_the_rest(make_cluster):
    cluster = make_cluster(2, SMALL_JOURNAL).started()
    cluster.nodes[0].client.put(b"small", b"a small value")
    node = fill(cluster)
    for each in cluster.nodes:
        each.kill()
    cluster.nodes.pop()
    flip(node.data, b"a small value")
    assert start_with_losses(cluster, "--force-new-cluster") == {"write_lost": {"small"}, "write_in_doubt": set()}
    assert values(node) == ALL and not node.client.range(b"small").kvs


@pytest.mark.thorough
def test_the_only_member_gives_up_a_missing_file(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.client.put(b"later", b"kept")
    node.kill()
    slab_files(node.data)[0].unlink()
    cluster.start()
    assert node.wait() == 78 and "--accept-damaged-values" in node.text_of_log().splitlines()[-1]
    start_with_losses(cluster)
    lost = sum(int(count) for count in re.findall(r"write_lost count=(\d+)", node.text_of_log()))
    assert len(values(node)) == len(ALL) - lost < len(ALL) and node.client.range(b"later").kvs[0].value == b"kept"


def test_a_recovery_names_the_writes_that_a_gap_in_the_journal_takes_with_it(make_cluster):
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    put_if(node, b"before", b"1", target="VERSION", version=0)
    node.client.put(b"lost", b"in the gap")
    put_if(node, b"account", b"1", target="MOD", mod_revision=node.client.put(b"account", b"0").header.revision)
    node.client.put(b"plain", b"1")
    assert node.terminate() == 0
    segment = pathlib.Path(node.data, "0000000001.journal")
    segment.write_bytes(segment.read_bytes().replace(b"in the gap", b"IN THE GAP"))
    report = subprocess.run([DECREE, "recover", "--data", node.data], check=True, capture_output=True, text=True, timeout=120)
    assert re.findall('write_in_doubt key="(.*?)"', report.stderr) == ["account", "plain"] and "write_in_doubt" in report.stdout
    cluster.started()
    assert [node.client.range(key).kvs[0].value for key in (b"before", b"account", b"plain")] == [b"1", b"0", b"1"]


def refuse_a_put_by_an_alarm(node):
    """Returns the bytes of the alarm's member, by which a test finds the alarm in the journal."""
    alarm = messages.AlarmRequest(action="ACTIVATE", memberID=int.from_bytes(b"a member", "little"), alarm="NOSPACE")
    node.client.put(b"before", b"1")
    node.client.call("/etcdserverpb.Maintenance/Alarm", alarm, messages.AlarmResponse, 20)
    with pytest.raises(Failure, match="space exceeded"):
        node.client.put(b"refused", b"1")
    return b"a member"


# The offsets count from the alarm's member. Two bytes before it is the kind of the command, and its flags follow.
# The kind 1 makes a malformed put, and the kind 6 without flags makes a well-formed grant of a lease.
@pytest.mark.thorough
@pytest.mark.parametrize("offset, damage", [(0, b"\0"), (-2, b"\1"), (-2, b"\6\0"), (-3, b"\0")],
                         ids=["readable", "as a put", "as a grant", "unreadable"])
def test_a_write_that_a_lost_alarm_has_refused_is_named(make_cluster, tmp_path, offset, damage):
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    mark = refuse_a_put_by_an_alarm(node)
    assert node.terminate() == 0
    segment = pathlib.Path(node.data, "0000000001.journal")
    data = bytearray(segment.read_bytes())
    at = data.index(mark) + offset
    data[at:at + len(damage)] = damage
    segment.write_bytes(data)
    for report in (run("snapshot", "restore", node.data, "--accept-damaged-values", "--data", str(tmp_path / "new")),
                   run("recover", "--data", node.data)):
        assert re.findall('write_in_doubt key="(.*?)"', report.stderr) == ["refused"]
    cluster.started()
    assert node.client.range(b"refused").count == 1


def test_a_write_that_the_alarm_of_a_damaged_checkpoint_has_refused_is_named(make_cluster, tmp_path):
    node = make_cluster(1, SMALL_JOURNAL).started().nodes[0]
    node.client.put(b"small", b"a small value")
    mark = refuse_a_put_by_an_alarm(node)

    def has_saved_the_alarm():
        with pytest.raises(Failure, match="space exceeded"):
            node.client.put(b"filler", bytes(200_000))
        return " checkpoint node" in node.text_of_log()

    wait_until(has_saved_the_alarm, 120, "a checkpoint has the alarm", pause=0.01)
    with pytest.raises(Failure, match="space exceeded"):
        node.client.put(b"last", b"1")
    node.kill()
    checkpoint = max(pathlib.Path(node.data).glob("*.checkpoint"))
    assert mark in checkpoint.read_bytes()
    checkpoint.write_bytes(checkpoint.read_bytes().replace(b"a small value", b"A SMALL VALUE"))
    report = run("snapshot", "restore", node.data, "--accept-damaged-values", "--data", str(tmp_path / "new")).stderr
    assert 'write_in_doubt key="last"' in report and "users_lost" not in report


@pytest.mark.thorough
def test_the_writes_after_a_lost_change_of_rights_are_named(make_cluster):
    node = make_cluster(1).started().nodes[0]
    node.client.put(b"before", b"1")
    for words in "user add mallory --no-password", "user delete mallory":
        run(*words.split(), "--endpoints", node.endpoint)
    node.client.put(b"put", b"1")
    node.client.delete(b"deleted")
    assert node.terminate() == 0
    segment = pathlib.Path(node.data, "0000000001.journal")
    segment.write_bytes(b"mallorY".join(segment.read_bytes().rsplit(b"mallory", 1)))
    assert re.findall('write_in_doubt key="(.*?)"', run("recover", "--data", node.data).stderr) == ["put", "deleted"]


def test_a_recovery_and_a_salvage_describe_each_lost_command(make_cluster, tmp_path):
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    node.client.put(b"plain", b"first damage")
    put_if(node, b"swapped", b"second damage", target="VERSION", version=0)
    for words in "user add mallory --no-password", "user delete mallory":
        run(*words.split(), "--endpoints", node.endpoint)
    revision = node.client.put(b"whole", b"1").header.revision
    node.client.put(b"unreadable", b"1")
    node.client.put(b"last", b"third damage")
    assert node.terminate() == 0
    segment = pathlib.Path(node.data, "0000000001.journal")
    data = bytearray(segment.read_bytes().replace(b" damage", b" DAMAGE"))
    data[data.rindex(b"mallory") + 6] = ord("Y")
    data[data.index(b"unreadable") - 4] = 0  # This byte of the command names its state machine.
    segment.write_bytes(data)
    for report in (run("snapshot", "restore", node.data, "--accept-damaged-values", "--data", str(tmp_path / "new")),
                   run("recover", "--data", node.data)):
        assert re.findall(r"write_lost (.*?) (?:first_)?slot=\d+ after_revision=(\d+)", report.stderr) == [
            ('key="plain" command="put"', "1"), ('key="swapped" command="txn"', "1"),
            ('user="mallorY" command="user delete"', "1"), ("count=1", str(revision - 2)),
            ('key="last" command="put"', str(revision - 2))]


@pytest.mark.thorough
def test_a_recovery_keeps_the_slab_files_that_no_checkpoint_names(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.client.put(b"lost", b"in the gap")
    node.kill()
    # Add a slab file that no checkpoint names. A member leaves such a file if it is killed before its next checkpoint.
    spare = pathlib.Path(node.data, "5f3a9c0e12b47d68.slabs")
    spare.write_bytes(b"the last copy")
    for segment in pathlib.Path(node.data).glob("*.journal"):
        segment.write_bytes(segment.read_bytes().replace(b"in the gap", b"IN THE GAP"))
    run("recover", "--data", node.data)
    cluster.started()
    assert values(node) == ALL
    assert [path.read_bytes() for path in spare.parent.glob("*.slabs.*.kept")].count(b"the last copy") == 1


@pytest.mark.thorough
@pytest.mark.parametrize("text", [b"k007", b"a small value"])
def test_a_start_that_a_damaged_slab_file_stops_changes_nothing(make_cluster, text):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    cluster.nodes[0].client.put(b"small", b"a small value")
    node = fill(cluster)
    node.client.put(b"later", b"in the journal")
    node.kill()
    flip(node.data, text)
    assert "start once with --accept-damaged-values" in refused_start(cluster)


@pytest.mark.thorough
@pytest.mark.parametrize("key, text", [("small", b"a small value"), ("k008", value_of(8))], ids=["small", "large"])
def test_a_salvage_with_a_whole_checkpoint_loses_only_the_damaged_record(make_cluster, tmp_path, key, text):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = cluster.nodes[0]
    node.client.put(b"small", b"a small value")
    node.client.put(b"gone", b"deleted later")
    fill(cluster)
    compact(node, node.client.delete(b"gone").header.revision)
    node.kill()
    flip(node.data, text)
    damaged, node.data = node.data, str(tmp_path / "new")
    before = contents(damaged)
    report = run("snapshot", "restore", damaged, "--accept-damaged-values", "--data", node.data).stderr
    assert re.findall(r'(write_lost|write_in_doubt) (\S+)', report) == [("write_lost", f'key="{key}"')]
    assert contents(damaged) == before
    cluster.started()
    assert {pair.key for pair in node.client.range(b"g", b"t").kvs} == {*ALL, b"small"} - {key.encode()}


@pytest.mark.thorough
def test_damage_in_a_slab_file_and_in_the_journal_gets_one_remedy_at_once(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    cluster.nodes[0].client.put(b"small", b"a small value")
    node = fill(cluster)
    node.client.put(b"before", b"1")
    revision = node.client.put(b"lost", b"in the gap").header.revision
    node.client.put(b"after", b"1")
    node.kill()
    flip(node.data, b"a small value")
    for segment in pathlib.Path(node.data).glob("*.journal"):
        segment.write_bytes(segment.read_bytes().replace(b"in the gap", b"IN THE GAP"))
    remedy = "--force-new-cluster --accept-damaged-values"
    for said in refused_start(cluster), refused_start(cluster, "--accept-damaged-values"), *refused_recoveries(cluster):
        assert remedy in said and "snapshot restore" not in said and "run `decree recover" not in said
    os.unlink(node.log)
    node.start(cluster.spec, [*cluster.arguments, *remedy.split()])
    wait_until(lambda: "ready name=" in node.text_of_log(), 120, "the member serves")
    cluster.wait_for_leader()  # The client may still have its connection to the killed process.
    assert re.search(f'write_lost key="lost" .* after_revision={revision - 1} ', node.text_of_log())
    assert values(node) == ALL


@pytest.mark.thorough
def test_a_refusal_says_which_files_are_missing(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    node.kill()
    path = slab_files(node.data)[0]
    whole = path.read_bytes()
    path.unlink()
    said = refused_start(cluster)
    assert f"{path.name} is missing, and" in said and "slab_damaged" not in said
    path.write_bytes(whole)
    for segment in pathlib.Path(node.data).glob("*.journal"):
        segment.unlink()
    assert "all files NUMBER.journal are missing" in refused_start(cluster)


@pytest.mark.thorough
@pytest.mark.parametrize("end", ["kill", "terminate"])
@pytest.mark.parametrize("way", ["put", "txn"])
def test_a_start_that_a_damaged_value_stops_changes_nothing(make_cluster, end, way):
    """After a kill the journal has only the vote for the last write, and not its decision."""
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    if way == "put":
        node.client.put(b"k008", b"", ignore_value=True)
    else:
        put_if(node, b"k008", b"new", target="VALUE", result="GREATER", value=value_of(8)[:-1])
    getattr(node, end)()
    flip(node.data, value_of(8))
    assert re.search('"k008".*--accept-damaged-values', refused_start(cluster))


@pytest.mark.thorough
def test_a_damaged_value_that_only_the_other_branch_needs_stops_no_start(make_cluster):
    cluster = make_cluster(1, SMALL_JOURNAL).started()
    node = fill(cluster)
    taken, other = (messages.RequestOp(request_put=request) for request in (
        messages.PutRequest(key=b"new", value=b"1"), messages.PutRequest(key=b"k008", ignore_value=True)))
    node.client.call("/etcdserverpb.KV/Txn", messages.TxnRequest(success=[taken], failure=[other]), messages.TxnResponse, 20)
    node.kill()
    flip(node.data, value_of(8))
    cluster.started()
    assert node.client.range(b"new").kvs[0].version == 1


@pytest.mark.parametrize("name, text", [("identity", b"member"), ("base.snapshot", b"saved")])
def test_the_refusals_of_the_only_member_name_a_remedy_that_works(make_cluster, tmp_path, name, text):
    cluster = make_cluster(1)
    node = cluster.nodes[0]
    (tmp_path / "snapshot").write_bytes(database(key=[put(2, b"k", b"saved", 2, 1)]))
    run("snapshot", "restore", str(tmp_path / "snapshot"), "--data", node.data, "--skip-hash-check")
    cluster.started()
    node.client.put(b"later", b"kept")
    node.kill()
    path = pathlib.Path(node.data, name)
    path.write_bytes(path.read_bytes().replace(text, text.capitalize()))
    remedy = f"snapshot restore {node.data} --accept-damaged-values --data NEW_DIR"
    assert all(remedy in said for said in (refused_start(cluster), *refused_recoveries(cluster)))
    node.data = str(tmp_path / "new")
    report = run(*remedy.split()[:-1], node.data).stderr
    cluster.started()
    assert node.client.range(b"later").kvs[0].value == b"kept"
    assert [pair.value for pair in node.client.range(b"k").kvs] == [b"saved"] or re.search("write_lost|write_in_doubt", report)


@pytest.mark.parametrize("flag", ["--data", "--data-dir"])
def test_what_root_makes_in_the_folder_of_another_user_belongs_to_that_user(make_cluster, tmp_path, flag):
    cluster = make_cluster(1, SMALL_JOURNAL)
    node = cluster.nodes[0]
    os.mkdir(node.data)
    try:
        os.chown(node.data, 65534, 65533)
    except OSError:
        pytest.skip("only root can give a folder to another user")

    def owners():
        return {(path.stat().st_uid, path.stat().st_gid) for path in pathlib.Path(node.data).rglob("*") if not path.is_symlink()}

    (tmp_path / "snapshot").write_bytes(database(key=[put(2, b"a", b"saved", 2, 1)]))
    run("snapshot", "restore", str(tmp_path / "snapshot"), flag, node.data, "--skip-hash-check")
    assert owners() == {(65534, 65533)}
    cluster.started()
    if flag == "--data":
        fill(cluster)
    assert node.terminate() == 0
    run("recover", "--data", node.data)
    assert owners() == {(65534, 65533)}


def test_a_recovery_names_the_data_directory_inside_the_given_one(make_cluster, tmp_path):
    node = make_cluster(1).started().nodes[0]
    assert node.terminate() == 0
    outer = tmp_path / "outer"
    shutil.move(node.data, outer / "decree.data")
    assert f"contains the data directory {outer}/decree.data." in refusal(outer, "recover", "--data", outer)
    (outer / "other").symlink_to("decree.data")
    assert "contains" not in refusal(outer, "recover", "--data", outer)
    assert "--data /var/lib/decree/decree.data\n" in run("recover", "--help").stdout


def test_a_restored_folder_is_not_called_empty(make_cluster):
    cluster = make_cluster(1).started()
    node = cluster.nodes[0]
    node.client.put(b"k", b"v")
    node.kill()
    old, node.data = node.data, node.data + ".new"
    run("snapshot", "restore", old, "--accept-damaged-values", "--data", node.data)
    cluster.started()
    assert node.client.range(b"k").kvs[0].value == b"v"
    assert "other_data_found" not in node.text_of_log()
