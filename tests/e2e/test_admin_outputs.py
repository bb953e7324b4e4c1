# SPDX-License-Identifier: MIT
"""test_admin_outputs.py -- commands for administration print what etcdctl 3.5 prints for the same answers.

admin_outputs.txt has command lines, each with its standard output. A line of output ends with ¶ if it would end with a blank.
With etcdctl 3.5 first on the PATH, GOLDEN_REWRITE=1 records the outputs again.
"""
import concurrent.futures
import os
import pathlib
import re
import shlex
import subprocess

import grpc
import pytest

from client_commands import TIMEOUTS, environment
from nodes import DECREE
from rpc import messages

TABLE = pathlib.Path(__file__).with_name("admin_outputs.txt")
CASES = re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", TABLE.read_text(encoding="utf-8"), re.MULTILINE)
SELF = 0x8e9e05c52164694d
HEADER = {"cluster_id": 0xdf818194e3a8c32, "member_id": SELF, "revision": 7, "raft_term": 2}


class FixedAnswers(grpc.GenericRpcHandler):
    """A fake server with fixed answers. It is healthy, has alarms, or refuses all calls."""

    def __init__(self, state):
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [self])
        self.port = self.server.add_insecure_port("127.0.0.1:0")
        url = f"http://127.0.0.1:{self.port}"
        new = {"ID": 0xb2, "peerURLs": ["http://127.0.0.1:2"], "isLearner": True}
        members = [new, {"ID": SELF, "name": "n1", "peerURLs": ["http://127.0.0.1:1"], "clientURLs": [url, url + "/"]}]
        alarms = [{"memberID": SELF, "alarm": "NOSPACE"}, {"alarm": "CORRUPT"}] if state == "ALARM" else []
        errors = [f"memberID:{SELF} alarm:NOSPACE ", "etcdserver: no leader", "a b c d e f g"] if alarms else []
        self.answers = {} if state == "DENIES" else {
            "Range": {}, "Defragment": {}, "MoveLeader": {}, "MemberRemove": {}, "MemberUpdate": {}, "MemberPromote": {},
            "Alarm": {"alarms": alarms}, "AuthStatus": {"enabled": True, "authRevision": 4}, "AuthUserAdd": {},
            "MemberList": {"members": members}, "MemberAdd": {"member": new, "members": members},
            "HashKV": {"hash": 1084519789, "compact_revision": -1, "hash_revision": 7},
            "Status": {"version": "3.6.0", "dbSize": 9970 if alarms else 21460, "leader": 0xb2 if alarms else SELF,
                       "raftIndex": 9, "raftTerm": 2, "raftAppliedIndex": 8, "errors": errors, "dbSizeInUse": 5,
                       "isLearner": bool(alarms), "storageVersion": "3.6.0", "dbSizeQuota": 99999}}
        self.server.start()

    def service(self, handler_call_details):
        name = handler_call_details.method.replace("Auth/User", "Auth/AuthUser").rpartition("/")[2]

        def answer(data, context):
            if name not in self.answers or handler_call_details.method.startswith("/decree"):
                context.abort(grpc.StatusCode.UNIMPLEMENTED, "refused")
            request, fields = getattr(messages, name + "Request").FromString(data), self.answers[name]
            if name == "Alarm" and request.action == request.DEACTIVATE:
                fields = {"alarms": [{"memberID": request.memberID, "alarm": request.alarm}]}
            return getattr(messages, name + "Response")(header=HEADER, **fields).SerializeToString()
        return grpc.unary_unary_rpc_method_handler(answer)


@pytest.fixture(scope="module")
def ports():
    """Starts three fake servers, and yields their ports by placeholder. A placeholder is as wide as a port, so tables keep
    their form."""
    servers = {name: FixedAnswers(state) for name, state in [("_WELL", "WELL"), ("_FULL", "ALARM"), ("_DENY", "DENIES")]}
    yield {name: str(server.port) for name, server in servers.items()}
    for server in servers.values():
        server.server.stop(None)


def run(program, line, ports, stdin=b""):
    if "--endpoints" not in line:
        line += " --endpoints=127.0.0.1:_WELL"
    for name, port in ports.items():
        line = line.replace(name, port)
    return subprocess.run([program, *TIMEOUTS, *shlex.split(line)], input=stdin, capture_output=True, env=environment({}),
                          timeout=60)


def transcript(program, line, ports):
    done = run(program, line, ports)
    text = repr(done.stdout) + "\n" if "protobuf" in line else done.stdout.decode()
    for name, port in ports.items():
        text = text.replace("127.0.0.1:" + port, "127.0.0.1:" + name)
    if "health" in line:
        text = re.sub(r"([ -])\1+", r"\1", re.sub(r"[\d.]+[mµ]?s\b", "TIME", text))
    assert done.returncode >= 0 and (done.returncode == 0 or done.stderr), line
    return text.replace(" \n", " ¶\n") + ("(fails)\n" if done.returncode else "")


@pytest.fixture
def link(tmp_path):
    (tmp_path / "etcdctl").symlink_to(DECREE)
    return tmp_path / "etcdctl"


def with_additions(line, text):
    """Adds the words and fields that decree prints as etcdctl 3.7 does."""
    if line.startswith("endpoint status"):
        text = re.sub(r'"DBSize" : .*\n', r'"StorageVersion" : "3.6.0"\n\g<0>"DBSizeInUse" : 5\n"DBSizeQuota" : 99999\n', text)
        text = re.sub(r'("RaftIndex" : .*\n)"RaftTerm" : .*\n', r"\1", text)
        text = re.sub(r'"Endpoint" : .*\n', r'\g<0>"DowngradeTargetVersion" : ""\n"DowngradeEnabled" : false\n', text)
    return text.replace(" added to ", " added as learner to ") if "--learner" in line else text


def test_outputs(ports, link):
    cases = CASES
    if os.environ.get("GOLDEN_REWRITE"):
        assert b"API version: 3.5" in run("etcdctl", "version", ports).stdout
        cases = [(line, transcript("etcdctl", line, ports)) for line, _ in CASES]
        TABLE.write_text("".join(f"$ {line}\n{text}" for line, text in cases), encoding="utf-8")
    assert cases
    assert {line: transcript(link if line.startswith("alarm") else DECREE, line, ports) for line, _ in cases} == {
        line: with_additions(line, text) for line, text in cases}


@pytest.mark.parametrize("line, words", [
    ("endpoint health", b"is unhealthy: failed to commit proposal: "), ("endpoint health -w json", b"Error: unhealthy cluster\n"),
    ("endpoint status", b"Failed to get the status of endpoint "), ("endpoint hashkv", b"Failed to get the hash of endpoint "),
    ("defrag", b"Failed to defragment etcd member[127."),
])
def test_errors_have_the_words_that_scripts_look_for(ports, line, words):
    assert words in run(DECREE, line + " --endpoints 127.0.0.1:_DENY", ports).stderr


@pytest.mark.parametrize("line, words", [
    ("endpoint status --native", "| LEADER | ROUND | SLOT |"), ("endpoint status --json", '"dbSizeQuota":99999'),
    ("endpoint hashkv --native", ", 1084519789, 7, -1\n"), ("member list --native", "\n| b2  "),
    ("move-leader b2 --json", '"to":178}'), ("alarm list --endpoints 127.0.0.1:_FULL", "memberID:0 alarm:CORRUPT\n"),
])
def test_native_outputs(ports, line, words):
    assert words in transcript(DECREE, line, ports)


def test_under_the_name_etcdctl_a_pipe_is_asked_twice(ports, link):
    prompts = b"Password of u: \nType password of u again for confirmation: \n"
    assert run(link, "user add u", ports, b"a\na\n").stdout == prompts + b"User u created\n"
    assert run(link, "user add u", ports, b"a\nb\n").stdout == prompts
    assert b"no leader endpoint given" in run(link, "move-leader b2 --endpoints 127.0.0.1:_FULL", ports).stderr
