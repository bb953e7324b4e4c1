# SPDX-License-Identifier: MIT
"""test_files.py -- the files that users bring, as editors and installers write them.

etcd 3.5 starts with each file in configurations/. These have fixed ports, so the tests run in sandbox.py.
"""
import base64
import os
import re
import shlex
import socket
import subprocess
from pathlib import Path

import pytest

from nodes import DECREE, WITH_PARENT
from wait import wait_until

pytestmark = pytest.mark.usefixtures("sandbox")

CONFIGURATIONS = sorted((Path(__file__).parent / "configurations").iterdir())
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("ETCD")}
LOG = '{"selfid": 1, "groups": [{"id": 1, "ip": "127.0.0.1", "port": 7001}],\n"path": "d"}'


def decree(*words, status=0, stdin=b"", **variables):
    done = subprocess.run([DECREE, *words], input=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60,
                          env={**ENVIRONMENT, "TMPDIR": os.getcwd(), **variables})
    assert done.returncode == status, done.stdout
    return done.stdout.decode(errors="replace")


def save(text):
    """Returns the text as Notepad saves it."""
    return text.replace("\n", "\r\n").encode("utf-8-sig")


class Servers:
    def __init__(self):
        self.processes = []

    def start(self, *words, **variables):
        """Starts a server, and returns its output up to the line 'ready'."""
        log = Path(f"{len(self.processes)}.log")
        with open(log, "wb") as file:
            process = subprocess.Popen([*WITH_PARENT, *words], stdout=file, stderr=file, env={**ENVIRONMENT, **variables})
        self.processes.append(process)
        wait_until(lambda: process.poll() is not None or re.search(b"ready name=.*\n", log.read_bytes()), 60, "it is ready")
        assert process.poll() is None, log.read_bytes()
        return log.read_text("utf-8")

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait()


@pytest.fixture(scope="module")
def certs(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certs")
    decree("cert", "init", "n1=127.0.0.2", "--dir", folder)
    return folder


@pytest.fixture(autouse=True)
def servers(tmp_path, monkeypatch, certs):
    monkeypatch.chdir(tmp_path)
    # Use another TMPDIR, because /tmp/decree-0 may belong to the real root outside the sandbox.
    monkeypatch.setitem(ENVIRONMENT, "TMPDIR", str(tmp_path))
    os.symlink(DECREE, "etcd")
    os.symlink(certs, "certs")
    running = Servers()
    yield running
    running.stop()


@pytest.mark.parametrize("path", CONFIGURATIONS, ids=lambda path: path.name)
def test_configurations_of_installers(servers, path):
    lines = [line for line in path.read_text("utf-8").splitlines() if not line.startswith("#")]
    if path.suffix == ".env":
        log = servers.start("./etcd", **dict(word.split("=", 1) for word in shlex.split("\n".join(lines), comments=True)))
    else:
        log = servers.start("./etcd", *(["--config-file", path] if path.suffix == ".yml" else " ".join(lines).split()))
    text = "\n".join(lines)
    name = re.search(r'name[=:] ?"?([^"\n]+)', text, re.IGNORECASE)
    access = ["--endpoints", "https://127.0.0.2:2379", "--certs", "certs/root"] if "https" in text else []
    assert (name[1] if name else "default") in decree("member", "list", *access)
    assert Path("data/member/identity").exists() and "_PORT" not in log and "_SERVICE" not in log


def test_yaml_and_log_configuration(servers):
    Path("c").write_bytes(save("# first\nname: Köln\ndata-dir: d\n"))
    assert "ready name=Köln " in servers.start("./etcd", "--config-file", "c")
    Path("c").write_bytes(save('// "first\n{"SelfID": "2", /* , */ "path": "é#,]",\n'
                               ' "groups": [{"id": 2.0, "ip": "127.0.0.1", "port": 7e3},], # last\n}\n'))
    assert re.search("ready name=n2 .* peers=127.0.0.1:7000 data=é#,]", servers.start(DECREE, "log", "c", "127.0.0.1:0"))


def test_chat_script():
    script = "# first\n0 start 1 0 # one\n0 msg 1 café “noir”\n-1 waitForAck 1\n0 get chatLog"
    assert decree("master", stdin=save(script)) == "café “noir”\n"


def test_keys_and_passwords(servers):
    for name in "server.pem", "server-key.pem":
        Path(name).write_bytes(save(Path("certs/n1", name).read_text().replace("\n", "\n \u00a0")))
    Path("password").write_bytes(save("sésame\n"))
    words = ["./etcd", "--bcrypt-cost=4", "--cert-file=server.pem", "--key-file=server-key.pem",
             "--auth-token=jwt,priv-key=server-key.pem,pub-key=server.pem,sign-method=ES256"]
    servers.start(*words)
    assert "ends with a blank" in decree("user", "add", "root", stdin=save("forgotten \n"))
    decree("auth", "enable")
    servers.stop()
    servers.start(*words, "--reset-root-password=password")
    wait_until(lambda: "root_password_reset" in Path("1.log").read_text(), 60, "the password is reset")
    decree("put", "k", "v", "--user", "root:sésame")


SERVE = ["serve", "--listen=127.0.0.1:7401", "--cluster=n1=127.0.0.1:7402", "--bcrypt-cost=4"]
SERVED = "--endpoints=127.0.0.1:7401"
JWT = "--auth-token=jwt,sign-method=ES256,"


def test_secrets_from_pipes(servers):
    servers.start(DECREE, *SERVE)
    decree("user", "add", "root:forgotten", SERVED)
    decree("auth", "enable", SERVED)
    servers.stop()
    servers.start("bash", "-c", f'exec "$@" {JWT}priv-key=<(cat certs/n1/server-key.pem),pub-key=<(cat certs/n1/server.pem) '
                  "--reset-root-password <(echo sesame)", "bash", DECREE, *SERVE)
    wait_until(lambda: "root_password_reset" in Path("1.log").read_text(), 60, "the password is reset")
    decree("put", "k", "v", "--user", "root:sesame", SERVED)


def test_a_member_needs_the_ca_from_a_pipe_twice(servers):
    servers.start("bash", "-c", 'exec "$@" --trusted-ca-file <(cat certs/n1/ca.pem)', "bash", DECREE, *SERVE, "--auto-tls")


@pytest.mark.parametrize("line", ["endpoint health --cluster", "lock name true"])
def test_several_clients_of_a_command_share_a_key_from_a_pipe(servers, line):
    servers.start(DECREE, *SERVE, "--certs=certs/n1")
    flags = f"{SERVED} --cacert certs/n1/ca.pem --cert certs/root/client.pem --key <(cat certs/root/client-key.pem)"
    subprocess.run(["bash", "-c", f'exec "$0" {flags} {line}', DECREE], env=ENVIRONMENT, timeout=60, check=True)


def test_a_key_in_place_of_its_path_is_not_printed():
    key = Path("certs/n1/server-key.pem").read_text()
    text = decree(*SERVE, f"{JWT}priv-key={key}", status=64)
    assert "give the file's path" in text and key.splitlines()[1] not in text


def test_mistakes_with_keys_of_tokens_name_their_cause():
    Path("key.der").write_bytes(base64.b64decode("".join(Path("certs/n1/server-key.pem").read_text().splitlines()[1:-1])))
    assert "key.der is DER" in decree(*SERVE, JWT + "priv-key=key.der", status=64)
    for options in "jwt, sign-method=ES256,priv-key=key", "jwt,sign-method=ES256, priv-key=key":
        assert "remove the blank" in decree(*SERVE, "--auth-token", options, status=64)


def test_a_blank_behind_the_password_of_root_causes_a_warning(servers):
    Path("password").write_bytes(b"sesame \r\n")  # as `echo sesame > password` writes it on Windows
    assert "ends with a blank" in servers.start(DECREE, *SERVE, "--reset-root-password=password")


@pytest.mark.parametrize("command", ["put k", "user add u"])
def test_a_folder_as_input_is_named(command):
    done = subprocess.run(["sh", "-c", f'"$0" {command} {SERVED} <.', DECREE], capture_output=True, timeout=60, env=ENVIRONMENT)
    assert done.returncode != 0 and b"Is a directory" in done.stderr


def test_errors_do_not_pass_control_characters_to_the_terminal():
    Path("c").write_text(r'{"é\u001b[2J\u009b\r": 1}', "utf-8")
    assert "é?[2J?? is unknown" in decree("log", "c", "127.0.0.1:0", status=64)
    assert "not 'é?[2J?'" in decree("master", stdin="0 é\x1b[2J\x9b".encode(), status=1)
    assert "cannot read é?[2J?: " in decree("sim", "--replay", "é\x1b[2J\x9b", status=66)


def test_mistakes_name_their_cause():
    for old, new, words in [('"d"', "“d”", "typographic quote"), ('"d"', "'d'", "single quotes"),
                            ('"d"', r'".\new"', "backslash"),
                            ('"d"', r'".\data"', "backslash"), ("7001", "7001.5", "not 7001.5"), ('.1"', '.1 "', "a space"),
                            ('"d"', '"d", "Path": "e"', "given twice"), ('"d"', '"d" /* open', "line 2")]:
        Path("c").write_text(LOG.replace(old, new), "utf-8")
        assert words in decree("log", "c", "127.0.0.1:0", status=64)
    Path("c").write_text(LOG.replace('"d"', '"é"'), "cp1252")
    for words in ["log", "c", "127.0.0.1:0"], ["--config-file", "c"]:
        assert re.search("line 2: .*Windows-1252", decree(*words, status=64))
    assert "typographic dash" in decree("master", stdin="–1 waitForAck 1".encode(), status=1)
    assert "line 2: the text has a zero byte" in decree("master", stdin=b"# a\n#\0", status=1)
    assert "ETCD_DATA_DIR has a carriage return" in decree("serve", status=64, ETCD_DATA_DIR="d\rETCD_NAME=a\r")
    assert "typographic dash" in decree("serve", "–name", "a", status=64)
    assert "carriage return" in decree("synod", "-timeout=3\r", status=64)


def test_doubtful_settings_cause_warnings(servers):
    Path("${DATA}").mkdir()
    Path("c").write_text("name: a\nname: b\ndata-dir: ${DATA}\nmax-txn-ops: 1e5\n"
                         "initial-advertise-peer-urls: http://192.0.2.1:2380\n")
    log = servers.start("./etcd", "--config-file", "c")
    for words in ('config_key_repeated","key":"name","line":2', 'value_not_expanded","flag":"--data-dir', "ready name=b ",
                  'flag_adjusted","flag":"--max-txn-ops', 'flag_adjusted","flag":"--listen-peer-urls'):
        assert words in log


@pytest.mark.parametrize("encoding", ["utf-16", "utf-32-be"])
def test_other_encodings_are_named(encoding):
    Path("c").write_text(LOG, encoding)
    Path("pem").write_text(Path("certs/n1/server-key.pem").read_text(), encoding)
    for words in (["log", "c", "127.0.0.1:0"], ["--config-file", "c"], [*SERVE, "--reset-root-password=c"],
                  [*SERVE, JWT + "priv-key=pem"], [*SERVE, "--cert-file=certs/n1/server.pem", "--key-file=pem"]):
        assert re.search("UTF-16.*save it as UTF-8", decree(*words, status=64))


@pytest.mark.parametrize("name, value, cause", [
    ("ETCD_DATA_DIR", '"d"', "quotes"), ("ETCD_DATA_DIR", "d\r", "a carriage return"), ("ETCD_DATA_DIR", "d ", "a blank"),
    ("ETCD_DATA_DIR", "d # data", "a comment"), ("ETCD_DATA_DIR", "d\u00a0", "a no-break space"),
    ("ETCD_DATA_DIR", "“d”", "a typographic quote"), ("\ufeffETCD_DATA_DIR", "d", "a byte order mark"),
    ("ETCD_DATA_DIR ", " d", "a byte order mark or a blank")])
def test_a_damaged_variable_is_named_and_nothing_starts(name, value, cause):
    assert f"the variable ETCD_DATA_DIR has {cause}" in decree(*SERVE, status=64, **{name: value})
    assert sorted(os.listdir()) == ["certs", "etcd"]


def test_a_password_in_a_variable_keeps_no_carriage_return():
    text = decree("get", "k", "--user=root", SERVED, status=64, ETCDCTL_PASSWORD="sesame\r")
    assert "ETCDCTL_PASSWORD has a carriage return" in text and "sesame" not in text


def test_settings_that_etcd_starts_with(servers):
    Path("c").write_text("name: a\nmax-txn-ops: 0\nmax-request-bytes: 0\nconfig-file: other\n"
                         "initial-cluster-token: “t”\n--- {}\n---\nname: b\n", "utf-8")
    log = servers.start("./etcd", "--config-file", "c")
    for words in ('flag_adjusted","flag":"--max-txn-ops', 'flag_adjusted","flag":"--max-request-bytes',
                  '"key":"config-file","line":4', 'value_doubtful","flag":"--initial-cluster-token',
                  'config_document_ignored","line":8', "ready name=a "):
        assert words in log
    assert "SUCCESS" in decree("txn", stdin=b"\nput k v\n\n\n")


@pytest.mark.parametrize("folder", ["disk # 2", "d ", "'d'"])
def test_variables_keep_paths_that_exist(servers, folder):
    os.mkdir(folder)
    servers.start("./etcd", ETCD_DATA_DIR=folder, ETCD_LISTEN_CLIENT_URLS=" http://127.0.0.1:2379\n")
    assert Path(folder, "member/identity").exists()


def test_unix_sockets(servers):
    words = ["--listen-client-urls=unix://plain:0,unixs://localhost:1", "--listen-metrics-urls=unix:/proc/self/cwd/metrics",
             "--cert-file=certs/n1/server.pem", "--key-file=certs/n1/server-key.pem"]
    servers.start("./etcd", *words)
    servers.stop()  # this leaves the socket files behind
    assert "clients=unix://plain:0,unixs://localhost:1 " in servers.start("./etcd", *words)
    Path("file").write_text("kept")
    for path, reason in ("plain:0", "already in use"), ("file", "already exists"), ("x" * 108, "too long"):
        assert reason in decree("serve", "--cluster=n1=127.0.0.1:2390", f"--listen=unix://{path}", status=74)
    assert Path("file").read_text() == "kept"
    for access in ["--endpoints=unix://plain:0"], ["--endpoints=unixs://localhost:1", "--cacert=certs/n1/ca.pem"]:
        listed = subprocess.check_output(["etcdctl", *access, "member", "list"], env=ENVIRONMENT, timeout=60)
        assert b"unix://plain:0,unixs://localhost:1" in listed
    with socket.socket(socket.AF_UNIX) as client:
        client.connect("metrics")
        client.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
        assert b" 200 " in client.makefile("rb").readline()
    servers.processes[-1].terminate()
    assert servers.processes[-1].wait(60) == 0
    assert not any(path.is_socket() for path in Path().iterdir())


@pytest.mark.thorough
def test_long_names_join_restart_and_recover(servers):
    first, second, third = "東" * 84 + "1", "東" * 84 + "2", "db@é:" + "x" * 247
    for i, name in enumerate([first, second]):
        servers.start(DECREE, "serve", "--name", name, "--data", f"d{i}", "--listen", f"127.0.0.{i + 1}:2379",
                      "--cluster", f"{first}=127.0.0.1:2380, {second}=127.0.0.2:2380", f"--log-listen=127.0.0.{i + 1}:2382")
    decree("put", "k", "kept", "--command-timeout=30s")
    printed = decree("member", "add", f"{third}=127.0.0.3:2380", "--learner")
    servers.start(DECREE, *shlex.split(re.search("decree (serve .*)", printed)[1]))
    assert all(name in decree("member", "list") for name in (first, second, third))
    with socket.create_connection(("127.0.0.1", 2382), 60) as client, client.makefile("rb") as lines:
        client.sendall(b"MEMBERS\n")
        assert [lines.readline().split()[2].decode() for _ in range(4)][1:] == [first, second, third]
    servers.stop()
    assert first in decree("recover", "--data", "d0")
    assert f"ready name={first} " in servers.start(DECREE, "serve", "--data", "d0")
    assert "kept" in decree("get", "k")


def test_cert_init_can_be_repeated_after_a_full_disk():
    words = ["cert", "init", "n1=127.0.0.1", "--dir", "disk"]
    os.mkdir("disk")
    subprocess.run(["mount", "-t", "tmpfs", "-o", "nr_blocks=1", "tmpfs", "disk"], check=True)
    try:
        Path("disk/notes").touch()
        for blocks in 2, 6, 12, 100:
            assert "No space left" in decree(*words, status=1)
            assert os.listdir("disk") == ["notes"]
            subprocess.run(["mount", "--options-mode=ignore", "-o", f"remount,nr_blocks={blocks}", "disk"], check=True)
        decree(*words)
        assert "has CAs already" in decree(*words, status=1)
        assert Path("disk/ca-keys.pem").exists() and Path("disk/n1/peer.pem").exists()
    finally:
        subprocess.run(["umount", "disk"], check=True)
