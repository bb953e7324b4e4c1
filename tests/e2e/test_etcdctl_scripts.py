# SPDX-License-Identifier: MIT
"""test_etcdctl_scripts.py -- scripts for etcdctl 3.5 run unchanged.

etcdctl_scripts.txt has lines for bash, each followed by the output and exit status that etcdctl 3.5 gives. A `$` line holds
under both names; as `decree`, a failure may have another status. A `%` line holds under the name etcdctl.
With ETCDCTL35=PATH in the environment, the test first writes the file anew from that program, without its helps after errors.
"""
import difflib
import os
import re
import shlex
import subprocess
from pathlib import Path

import pytest

from marks import thorough
from nodes import DECREE

TABLE = Path(__file__).with_name("etcdctl_scripts.txt")
FUNCTIONS = r"""
etcdctl() { "$PROGRAM" "$@"; }
txn() { printf '%s\n' "$@" | etcdctl txn; }
first() { coproc { exec "$PROGRAM" "${@:2}"; }; head -$1 <&${COPROC[0]}; kill $!; wait; }
talk() { coproc { exec "$PROGRAM" watch -i; }; printf '%s\n' "${@:2}" >&${COPROC[1]}; head -$1 <&${COPROC[0]}; kill $!; wait; }
"""


def play(cluster, programs):
    """Returns the transcript. Each cluster has other ids, so they are replaced by those of the table."""
    text, header = "", cluster.nodes[0].client.status().header
    for mark, line in re.findall(r"^([$%]) (.*)$", TABLE.read_text("utf-8"), re.MULTILINE):
        variables = dict(os.environ, PROGRAM=programs[mark], ETCDCTL_ENDPOINTS=cluster.endpoints)
        done = subprocess.run(["timeout", "30", "bash", "-c", FUNCTIONS + line], cwd=Path(cluster.nodes[0].data).parent,
                              env=variables, input="", capture_output=True, encoding="utf-8")
        text += f"{mark} {line}\n{done.stdout}" + (f"[exit {done.returncode}]\n" if done.returncode else "")
    dump = bytes([10, 24]) + type(header)(cluster_id=header.cluster_id, member_id=header.member_id).SerializeToString()
    text = text.replace(f"{dump[:16].hex(' ')}\n {dump[16:].hex(' ')}",
                        "0a 18 08 8e 93 eb c4 90 dc 83 cf 6b 10 83 a1 de\n 90 fa bb 94 8e 75")
    return text.replace(str(header.cluster_id), "7754651968053365134").replace(str(header.member_id), "8438709822724477059")


@pytest.mark.parametrize("name", ["etcdctl", *thorough("decree")])
def test_lines_print_what_etcdctl_prints(make_cluster, tmp_path, name):
    def server():
        return make_cluster(1, ["--max-txn-ops", "200"]).started()

    def rows(text):
        failure = r"\[exit (?:[1-5]|64|69|12[78]|143|255)\]"
        return (text if name == "etcdctl" else re.sub(failure, "[fails]", text)).splitlines(True)

    if name == "etcdctl" and "ETCDCTL35" in os.environ:
        text = play(server(), dict.fromkeys("$%", os.environ["ETCDCTL35"]))
        TABLE.write_text(re.sub(r"(?ms)^NAME:\n.*?(?=^\[exit)", "", text), "utf-8")
    for link in ("etcdctl", "decree"):
        (tmp_path / link).symlink_to(DECREE)
    found = play(server(), {"$": tmp_path / name, "%": tmp_path / "etcdctl"})
    if difference := "".join(difflib.unified_diff(rows(TABLE.read_text("utf-8")), rows(found), "etcdctl 3.5", "decree")):
        pytest.fail(difference)


@pytest.fixture(scope="module")
def ask(shared_single):
    def run(line, data=b"", program=DECREE, **variables):
        return subprocess.run([program, *line.split()], input=data, capture_output=True, timeout=60,
                              env=dict(os.environ, ETCDCTL_ENDPOINTS=shared_single.endpoints, **variables))

    run("put k v")
    return run


@pytest.mark.parametrize("encoding, end", [("utf-8", "\n"), ("utf-8-sig", "\r\n")])
def test_scripts_as_editors_save_them(ask, encoding, end):
    lines = ["# compares", 'value("k") = "v"', " ", "  # requests\u00a0", "put é -- -1", "get 'é'\t", "", "", ""]
    assert ask("txn", end.join(lines).encode(encoding)).stdout.decode() == "SUCCESS\n\nOK\n\né\n-1\n"
    assert ask("watch -i", f"# one{end}watch k --rev '1' -- false{end}".encode(encoding)).stdout == b"PUT\nk\nv\n"


@pytest.mark.parametrize("line, error", [
    ("put k --bogus=secret", "unrecognized option '--bogus'\n"), ("del k --help", "unrecognized option '--help'"),
    ("put k -ignore-value", "unrecognized option '-i'"), ("del -x k", "unrecognized option '-x'"),
    ("del k\u00a0", "no-break space"), ("del a\rdel b", "carriage return"), ("d\0e\0l\0", "UTF-16"),
    ("del a \u2013prefix", "typographic dash"), ("put k one two", "too many arguments: 'two'"),
    ('put k "{"a":1}"', "a space is missing"), ('put k "\\400"', "a backslash"), ('put k "\\ud800"', "a backslash"),
    ('get k --order "\\x1b[2J"', "not '?[2J'"), ("put k \u201cone two\u201d", "warning: the line has")])
def test_a_wrong_request_is_named_and_nothing_changes(ask, line, error):
    done = ask("txn", f"\ndel k\n{line}\n".encode())
    assert done.returncode == 64 and done.stderr.startswith(b"decree txn: line 3: ") and error in done.stderr.decode()
    assert ask("get k").stdout == b"k\nv\n"


@pytest.mark.parametrize("line", ["member remove", "member promote", "member update --peer-urls http://[::1]:9", "move-leader"])
def test_an_unknown_member_fails_as_in_etcdctl(ask, tmp_path, line):
    (tmp_path / "etcdctl").symlink_to(DECREE)
    for member, status in ("zz", 128), ("1234", 1):
        done = ask(f"{line} {member}", program=tmp_path / "etcdctl")
        assert done.returncode == status and re.search(rb"^Error: ", done.stderr, re.MULTILINE)
    assert ask(f"{line} zz").returncode == 1


def test_flags_override_variables(ask):
    assert ask("get k --hex=false -w simple", ETCDCTL_HEX="1", DECREE_WRITE_OUT="json").stdout == b"k\nv\n"
    assert ask("get k", ETCDCTL_HEX="0", DECREE_HEX="true").stdout == b"\\x6b\n\\x76\n"
    assert b"ETCDCTL_DIAL_TIMEOUT: 'x' is not a time" in ask("get k", ETCDCTL_DIAL_TIMEOUT="x").stderr


def test_a_flag_of_etcd_is_not_taken_for_a_short_flag(ask):
    for line in ["-data-dir get --version", "--debug -data-dir x --version"]:
        assert ask(line).stdout.startswith(b"etcd Version")


@pytest.mark.parametrize("value", ["-Xmx1g", "-p", "--name x"])
def test_a_txn_takes_words_with_dashes(ask, value):
    assert ask("txn", f'\nput k "{value}"\n\n\n'.encode()).returncode == 64
    script = f'\nput -- -1 "{value}"\nget -- -1\n\n\n'
    assert ask("txn", script.encode()).stdout.decode() == f"SUCCESS\n\nOK\n\n-1\n{value}\n"


@pytest.mark.parametrize("name", ["decree", "etcdctl"])
def test_slips_are_refused_under_every_name(ask, tmp_path, name):
    (tmp_path / name).symlink_to(DECREE)
    whole = b"\nput k 90\n\nput k 110\n\n"
    slips = [("put k", b""), ("register set k", b""), ("del k --endpoints=", b""), ("del k --cacert=", b""),
             ("del k --certs=", b""), ("del k --password=x", b""), ("put k two words", b""), ("get k x y", b""),
             ("endpoint health 127.0.0.1:9", b""), ("endpoint status 127.0.0.1:9", b""), ("member list 127.0.0.1:9", b""),
             ("txn", b'\ndel "" z\n\n\n'), ("txn", whole + b"put k 7\n"), *(("txn", whole[:size]) for size in range(len(whole)))]
    for line, data in slips:
        done = ask(line, data, program=tmp_path / name)
        assert done.returncode != 0 and done.stderr and not done.stdout, (line, data)
    assert ask("get k").stdout == b"k\nv\n"
    assert ask("txn", whole.replace(b"k", b"other"), program=tmp_path / name).stdout == b"SUCCESS\n\nOK\n"


@pytest.mark.parametrize("name", ["decree", "etcdctl"])
@pytest.mark.parametrize("in_txn", [False, True])
def test_del_deletes_many_keys_only_on_purpose(make_cluster, tmp_path, name, in_txn):
    node = make_cluster(1).started().nodes[0]
    (tmp_path / name).symlink_to(DECREE)

    def delete(line):
        done = subprocess.run([tmp_path / name, f"--endpoints={node.endpoint}", *(["txn"] if in_txn else shlex.split(line))],
                              input=f"\n{line}\n\n\n", capture_output=True, text=True, timeout=60, check=False)
        return done, b"".join(kv.key for kv in node.client.range(b"\0", b"\0").kvs)

    for key in b"\1", b"a", b"b", b"c", b"d", b"e", b"f":
        node.client.put(key, b"")
    for line, advice in [('del "" --prefix', "del --all"), ('del "" --from-key', "del --all"), ('del "" z --range', "del --all"),
                         ("del a c", "--range"), ("del a c --range=false", "--range"), ("del a --all", "no key"),
                         ("del --prefix", "missing")]:
        done, left = delete(line)
        assert done.returncode != 0 and advice in done.stderr and left == b"\1abcdef", line
    for line, expected in [("del a c --range", b"\1cdef"), ("del c", b"\1def"), ("del d --prefix", b"\1ef"),
                           ("del f --from-key", b"\1e"), ("del --all", b"")]:
        done, left = delete(line)
        assert (done.returncode, left) == (0, expected), done.stderr


def test_empty_values_and_endpoints_need_to_be_meant(shared_single):
    def run(*words, **variables):
        return subprocess.run([DECREE, *words], input="", capture_output=True, text=True, timeout=60,
                              env=dict(os.environ, **variables), check=False)

    at = f"--endpoints={shared_single.endpoints}"
    assert 'give ""' in run("put", "empty", "-", at).stderr
    assert run("put", "empty", "", at).stdout == "OK\n"
    assert "DECREE_ENDPOINTS is empty" in run("endpoint", "health", DECREE_ENDPOINTS="").stderr
    assert run("get", "empty", at, DECREE_ENDPOINTS="").stdout == "empty\n\n"


def test_meanings_under_the_name_decree(ask):
    ask("txn", b"".join(b"\nput n%d v" % i for i in range(11)) + b"\n\n\n")
    assert len(ask("get n --prefix --keys-only --limit 010").stdout.splitlines()) == 10
    assert ask("get k --keys-only --print-value-only").stdout == b""


def test_native_output(ask):
    assert ask("txn -i --native", b"\n\n\n").stdout == b"SUCCESS\n"
    assert ask("lease keep-alive 1f --native").stdout == b""


def section(text, title):
    return "".join(re.findall(rf"^{title}:\n(.*?)(?=^\S|\Z)", text, re.MULTILINE | re.DOTALL))


@pytest.mark.thorough
def test_all_that_the_installed_etcdctl_names_is_taken_or_listed(ask):
    def help_of(command):
        return subprocess.check_output(["etcdctl", *command.split(), "--help"], text=True, timeout=60)

    page = Path(os.environ["DECREE_SOURCE"], "docs/reference/etcdctl.md").read_text("utf-8")
    listed = re.findall(r"`([^`]+)`", " ".join(re.findall(r"^\|[^|]*", page, re.MULTILINE)))
    commands = re.findall(r"^\t([a-z -]+?) *\t", section(help_of(""), "COMMANDS"), re.MULTILINE)
    assert len(commands) > 40
    missing, count = [], 0
    for command in ["", *commands]:
        if ask(f"{command} --help").returncode != 0:
            missing += [] if command in listed else [command]
            continue
        for short, flag in re.findall(r"^ +(?:(-\w), )?(--[\w-]+)", section(help_of(command), "OPTIONS"), re.MULTILINE):
            for word in sorted({short, flag} - {"", "--help"}):
                count += 1
                # --help comes twice, because the flag may take the first as its value
                done = ask(f"{command or 'get'} {word} --help --help")
                is_listed = any(word in re.split("[ =]", entry) and entry.startswith(("-", command)) for entry in listed)
                if re.search(rb"unrecognized|invalid option|ambiguous|unknown", done.stderr) and not is_listed:
                    missing.append(f"{command} {word}")
    assert count > 80 and not missing, ", ".join(missing)
