# SPDX-License-Identifier: MIT
"""test_client_access.py -- client commands over TLS and with a user: their options, errors, and new logins."""
import concurrent.futures
import contextlib
import json
import re
import shutil
import signal
import socket

import grpc
import pytest

from certificates import Pair
from client_commands import Commands
from nodes import STEADY, Cluster
from rpc import messages
from wait import wait_until


@pytest.fixture(scope="module")
def secure(tmp_path_factory):
    """Three members that demand certificates and users. The folder `guest` has the certificate of a user without rights."""
    folder = tmp_path_factory.mktemp("secure")
    cluster = Cluster(folder, 3, ["--bcrypt-cost", "4", *STEADY]).with_tls()
    cluster.guest = str(folder / "guest")
    cluster.ca.issue("client", folder=cluster.guest, common_name="guest", usage=["client"])
    shutil.copy(cluster.ca.cert, cluster.guest)
    try:
        cluster.started()
        for line in ("user add root:pw", "user add guest --no-password", "auth enable"):
            as_root(cluster)(*line.split())
        yield cluster
    finally:
        cluster.close()


def as_root(cluster, *nodes):
    endpoints = ",".join(node.endpoint for node in nodes or cluster.nodes)
    return Commands("--endpoints", endpoints, "--certs", cluster.guest, "--user", "root:pw")


def test_each_command_works(secure, tmp_path):
    leader = secure.wait_for_leader()
    follower = next(node for node in secure.nodes if node is not leader)
    root = as_root(secure, follower)
    lease = root("lease", "grant", "600").split()[1]
    for line, output in (
            (f"put k v --lease {lease}", "OK"), ("get k", "k\nv"), (f"lease keep-alive --once {lease}", "keepalived"),
            (f"lease timetolive {lease} --keys", "[k]"), ("lease list", lease), ("del k", "1"),
            (f"lease revoke {lease}", "revoked"), ("compact 2", "compacted"), ("alarm list", ""), ("lock l echo held", "held"),
            (f"snapshot save {tmp_path}/s", "saved"), ("member list", "https://"), ("member status", "n3"),
            ("register set r value", ""), ("register get r", "value"), ("status --cluster", f"https://{leader.endpoint}"),
            ("hash --cluster", leader.endpoint), ("endpoint health --cluster", f"{leader.endpoint} is healthy"),
            (f"move-leader {follower.name}", "transferred")):
        assert output in root(*line.split()), line
    assert "SUCCESS" in root("txn", stdin=b"\nput t 1\n\n\n")
    Commands()("snapshot", "status", f"{tmp_path}/s", DECREE_USER="root")  # needs no password
    with root.start("elect", "e", "me") as campaign, root.start("elect", "-l", "e") as observer:
        campaign.expect("\nme\n")
        observer.expect("\nme\n")
    with root.start("watch", "-i") as watches:
        watches.answer("", "watch t --rev 2\nwatch t --rev 2\n")
        watches.expect("PUT\nt\n1\nPUT\nt\n1\n")


def test_options_and_variables_switch_tls_on(secure):
    address, pair = secure.nodes[0].endpoint, secure.tls_flags[2:]
    decree = Commands("--endpoints", address)
    decree("get", "k", *secure.tls_flags, DECREE_CERTS=secure.guest)
    decree("--insecure-skip-tls-verify", "get", "k", *pair)
    decree("get", "k", ETCDCTL_CACERT=secure.ca.cert, DECREE_CERT=secure.root.cert, ETCDCTL_KEY=secure.root.key)
    decree("endpoint", "health", "--certs", secure.guest, ETCDCTL_CACERT=secure.peer_ca.cert)
    decree("endpoint", "health", "--endpoints", f" https://{address}/ ,, http://{address},", DECREE_CERTS=secure.guest)


def test_mistakes_name_their_cause_and_an_option(secure, single):
    address, pair = secure.nodes[0].endpoint, secure.tls_flags[2:]
    stranger = secure.peer_ca.issue("stranger")
    decree = Commands("--endpoints", address)
    for options, status, pattern in (
            ([], 69, "expects TLS.*\n.*--certs"),
            (["--endpoints", f"http://{address}", *secure.tls_flags], 69, "no http://"),
            (["--endpoints", single.endpoints, *secure.tls_flags], 69, "TLS.* http://"),
            (["--cacert", secure.peer_ca.cert, *pair], 69, "CA.*\n.*--cacert"),
            (["--insecure-transport=false"], 69, "unknown CA.*--cacert"),
            (["--cacert", secure.ca.cert], 69, "demands a client certificate.*--cert and --key"),
            (["--cacert", secure.ca.cert, "--cert", stranger.cert, "--key", stranger.key], 69, "refused our.*\n.*--key"),
            (["--cert", secure.root.cert], 64, "add --key"),
            (["--key", secure.root.key], 64, "add --cert"),
            (["--cacert", "missing.pem"], 64, "missing.pem"),
            (["--insecure-skip-tls-verify=perhaps"], 64, "true or false"),
            (["--certs", secure.guest, "--user", "root:wrong"], 1, "invalid user ID or password\n.*--user")):
        assert re.search(pattern, decree("get", "k", *options, expect=status)), options
    for line in ("get k", "watch k", "lock l true", "user list"):
        assert re.search("permission denied.*\n.*grant-permission", decree("--certs", secure.guest, *line.split(), expect=1))
    assert "--certs" in decree("endpoint", "health", expect=69)
    single.close()
    assert "--cacert" in decree("get", "k", "--endpoints", f"https://{address},{single.endpoints}", expect=69)


def test_long_commands_outlive_their_token_and_their_member(secure):
    leader = secure.wait_for_leader()
    first = next(node for node in secure.nodes if node is not leader)
    root, admin = as_root(secure, first, leader), as_root(secure, leader)
    revision = json.loads(admin("put", "w", "before", "--json"))["header"]["revision"]
    with root.start("watch", "w", f"--rev={revision}") as watch, root.start("lock", "--ttl=600", "long") as holder:
        watch.expect("before")
        holder.expect("long/")
        with root.start("lock", "--ttl=600", "long", "echo", "held") as waiter:
            wait_until(lambda: admin("get", "long/", "--prefix").count("long/") == 2, 60, "the second command waits")
            admin("user", "passwd", "root", stdin=b"pw")  # voids all tokens
            first.kill()
            admin("put", "w", "after")
            watch.expect("after")
            holder.process.terminate()
            waiter.expect("held")
            assert waiter.wait() == 0 and watch.screen.count("PUT") == 2
    assert admin("get", "long/", "--prefix") == ""
    secure.start(first)
    secure.wait_for_leader()


def test_a_change_of_members_is_followed(secure):
    members = [node.name for node in secure.nodes]
    assert '"stable"' in as_root(secure)("member", "set", ",".join(members), "--prepare-quorum=3", "--vote-quorum=2", "--json")


def test_a_denial_names_the_user(secure):
    bob = secure.ca.issue("bob")
    decree = Commands("--endpoints", secure.endpoints, "--cacert", secure.ca.cert, "--cert", bob.cert, "--key", bob.key)
    for command in ("get", "watch"):
        assert re.search(r"\d: PermissionDenied: etcdserver: permission denied\n.*certificate.*'bob'.*user get bob",
                         decree(command, "k", expect=1))
    as_root(secure)("user", "add", "carol:pw")
    assert "user get carol" in decree("get", "k", "--user", "carol:pw", expect=1)


def test_a_lock_ends_with_its_denial(secure):
    root = as_root(secure)
    root("user", "add", "dave:pw")
    root("user", "grant-role", "dave", "root")
    with root.start("lock", "--user=dave:pw", "--ttl=6", "denied") as holder:
        holder.expect("denied/")
        root("user", "revoke-role", "dave", "root")
        holder.expect("user get")
        assert holder.wait() == 1 and "permission denied" in holder.screen and "in time" not in holder.screen


def test_long_commands_end_when_all_servers_refuse_the_certificate(make_cluster):
    cluster = make_cluster(1).with_tls()
    cluster.arguments = ["--client-crl-file", cluster.ca.crl("clients")]
    node = cluster.started().nodes[0]
    decree = Commands("--endpoints", f"{node.endpoint},https://{node.endpoint}", *cluster.tls_flags)
    lease = decree("lease", "grant", "6").split()[1]
    with contextlib.ExitStack() as stack:
        commands = []
        for line, output in ((f"lease keep-alive {lease}", "keepalived"), ("lock --ttl=6 l", "l/"),
                             ("elect l waiter", ""), ("watch l/ --prefix --rev=1", "waiter")):
            commands.append(stack.enter_context(decree.start(*line.split())))
            commands[-1].expect(output)
        cluster.ca.crl("clients", [cluster.root])
        node.process.send_signal(signal.SIGHUP)
        for command in commands:
            assert command.wait() == 1
            command.expect("Unauthenticated: cannot connect")
            command.expect("is revoked\n--certs")


def test_a_watch_reports_a_lasting_failure_once(single):
    decree = Commands("--endpoints", single.endpoints)
    decree("put", "k", "v")
    with socket.create_server(("127.0.0.1", 0)) as other:
        other.settimeout(40)
        with decree.start("watch", "k", "--rev=1", f"--endpoints={single.endpoints},127.0.0.1:{other.getsockname()[1]}") as watch:
            watch.expect("PUT")
            single.close()
            for _ in range(4):
                other.accept()[0].close()
            watch.expect("connection refused")
            while watch.read(0):
                pass
            assert watch.screen.count("connection refused") == 1


class Mock(grpc.GenericRpcHandler):
    """A fake server. It numbers the tokens of logins, and records the token of each other call. It refuses the first calls
    with the texts in `refusals`."""

    def __init__(self, refusals=(), member_url=""):
        self.refusals, self.logins, self.tokens = list(refusals), 0, []
        self.answers = {"LeaseKeepAlive": messages.LeaseKeepAliveResponse(ID=1, TTL=9),
                        "MemberList": messages.MemberListResponse(members=[messages.Member(clientURLs=[member_url])])}

    def service(self, details):
        return grpc.unary_unary_rpc_method_handler(lambda request, call: self.answer(details.method, call))

    def answer(self, path, call):
        method = path.split("/")[-1]
        if method == "Authenticate":
            self.logins += 1
            return messages.AuthenticateResponse(token=f"t{self.logins}").SerializeToString()
        self.tokens.append(dict(call.invocation_metadata()).get("token"))
        if path.startswith("/decree."):
            call.abort(grpc.StatusCode.UNIMPLEMENTED, "unknown method")
        if self.refusals:
            call.abort(grpc.StatusCode.INVALID_ARGUMENT, "etcdserver: " + self.refusals.pop(0))
        return self.answers.get(method, messages.PutResponse()).SerializeToString()

    @contextlib.contextmanager
    def serving(self, pair=None):
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [self], options=[("grpc.so_reuseport", 0)])
        if pair:
            with open(pair.key, "rb") as key, open(pair.cert, "rb") as cert:
                port = server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([(key.read(), cert.read())]))
        else:
            port = server.add_insecure_port("127.0.0.1:0")
        self.endpoint = f"127.0.0.1:{port}"
        server.start()
        try:
            yield Commands("--endpoints", self.endpoint, "--user", "u:pw")
        finally:
            server.stop(None).wait()


@pytest.mark.parametrize("line", ["put k v", "lease keep-alive --once 1"])
@pytest.mark.parametrize("refusals, calls, status", [
    (["user name is empty", "invalid auth token", "revision of auth store is old"], 4, 0),
    (["invalid auth token"] * 99, 6, 1),
    (["permission denied"], 1, 1),
])
def test_a_refused_token_is_replaced_a_few_times(line, refusals, calls, status):
    mock = Mock(refusals)
    with mock.serving() as decree:
        decree(*line.split(), expect=status)
    assert mock.tokens == [f"t{i + 1}" for i in range(calls)]


def test_a_listed_plain_address_gets_no_credentials(secure):
    plain = Mock()
    with plain.serving(), Mock(member_url=f"http://{plain.endpoint}").serving(secure.ca.issue("mock")) as decree:
        assert plain.endpoint in decree("status", "--cluster", "--cacert", secure.ca.cert, expect=69)
    assert (plain.logins, plain.tokens) == (0, [])


def test_a_server_with_another_name_gets_no_credentials(secure):
    mock = Mock()
    with mock.serving(secure.ca.issue("elsewhere", hosts=["db.example"])) as decree:
        assert re.search("db.example.*\n.*--endpoints", decree("get", "k", "--cacert", secure.ca.cert, expect=69))
    assert mock.logins == 0


def test_a_server_that_would_ignore_a_hash_gets_none():
    mock = Mock()
    with mock.serving() as decree:
        assert "needs a decree" in decree("user", "add", "u", "--password-hash", "$2a$04$" + "a" * 53, expect=1)
    assert len(mock.tokens) == 1


class SlowLogins(Mock):
    def answer(self, path, call):
        if path.endswith("Authenticate"):
            self.seconds_left = call.time_remaining()
            wait_until(lambda: call.time_remaining() < 59.5, 60, "the login has used a part of its minute")
        return super().answer(path, call)


def test_logins_and_repeats_of_a_stream_share_one_deadline(tmp_path):
    """The first login is that of the check before the snapshot, so the stream makes the other two."""
    mock = SlowLogins(["invalid auth token", "invalid auth token", "permission denied"])
    with mock.serving() as decree:
        decree("snapshot", "save", f"{tmp_path}/s", "--command-timeout=60s", expect=1)
    assert mock.logins == 3 and 3 < mock.seconds_left < 59.9


def test_a_save_tries_a_wrong_password_once(secure, tmp_path):
    node = secure.wait_for_leader()
    stranger = Commands("--endpoints", node.endpoint, "--certs", secure.guest, "--user", "once:wrong")
    assert "authentication failed" in stranger("snapshot", "save", f"{tmp_path}/s", expect=1)
    stranger("get", "k", "--user", "later:wrong", expect=1)
    wait_until(lambda: "later" in node.text_of_log(), 60, "the refusals are logged")
    assert len(re.findall(r" audit .*\bonce\b", node.text_of_log())) == 1


class NoQuorum(Mock):
    def answer(self, path, call):
        call.abort(grpc.StatusCode.UNAVAILABLE, "etcdserver: request timed out")


def test_a_login_without_a_quorum_is_explained(tmp_path):
    with NoQuorum().serving() as decree:
        for line in ("status", f"snapshot save {tmp_path}/s", "auth token"):
            assert re.search("request timed out\nThe login.*quorum.*certificate", decree(*line.split(), expect=69))
        assert "login" not in decree("status", "--user=", expect=69)


def test_an_ignored_certificate_is_explained(secure):
    with Mock(["user name is empty"] * 2).serving(secure.ca.issue("mock")) as decree:
        error = decree("get", "k", "--user=", "--certs", secure.guest, expect=1)
        assert "--client-cert-auth" in error and "--certs" not in error
        pair = secure.ca.issue("nameless", common_name="")
        assert "names no user" in decree("get", "k", "--user=", "--certs", secure.guest, "--cert", pair.cert,
                                         "--key", pair.key, expect=1)


def test_a_self_signed_server_is_explained(tmp_path):
    with Mock().serving(Pair(str(tmp_path), "alone")) as decree:
        assert "--insecure-skip-tls-verify" in decree("get", "k", "--insecure-transport=false", expect=69)
