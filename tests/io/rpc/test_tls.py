# SPDX-License-Identifier: MIT
"""test_tls.py -- a port with TLS, tried with Python's ssl module, grpcio and curl."""
import contextlib
import http.client
import os
import socket
import ssl
import subprocess

import grpc
import pytest

import h2
from certificates import Authority, client_context

HOST = "127.0.0.1"


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("certificates"))
    authority.server, authority.alice = authority.issue("server"), authority.issue("alice")
    return authority


@pytest.fixture
def start_tls(start, ca):
    return lambda *options: start("log=1", f"cert={ca.server.cert}", f"key={ca.server.key}", *options)


def connect(server, context=None, **options):
    plain = socket.create_connection((HOST, server.port), 20)
    return context.wrap_socket(plain, server_hostname=HOST, suppress_ragged_eofs=False, **options) if context else plain


def get(connection, path):
    """Sends a GET, and returns the body. It reads to the end of the connection, which must be a close_notify if that has
    TLS."""
    connection.sendall(f"GET {path} HTTP/1.0\r\n\r\n".encode())
    return b"".join(iter(lambda: connection.recv(65536), b"")).split(b"\r\n\r\n", 1)[1]


def hello(context):
    sent = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), sent, server_hostname=HOST).do_handshake()
    return sent.read()


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_the_client_is_known_in_new_and_resumed_sessions(start_tls, ca, version):
    server, context, session = start_tls(f"ca={ca.cert}"), client_context(ca, ca.alice), None
    context.maximum_version = version
    for resumed in (False, True):
        with connect(server, context, session=session) as connection:
            assert get(connection, "/peer").decode() == f"{HOST}:{connection.getsockname()[1]} tls alice"
            assert connection.session_reused == resumed
            session = connection.session
    assert server.logged() == ""


def test_a_name_with_a_zero_byte_is_no_name(start_tls, ca):
    with connect(start_tls(f"ca={ca.cert}"), client_context(ca, ca.issue("odd", common_name="root\0x"))) as connection:
        assert get(connection, "/peer").endswith(b" tls ")


def test_an_idle_client_may_ping(start_tls, ca):
    context, pong = client_context(ca), h2.frame(h2.PING, 1, 0, bytes(8))
    context.set_alpn_protocols(["h2"])
    with connect(start_tls("gap=3600000"), context) as connection:
        connection.sendall(h2.PREFACE + h2.frame(h2.SETTINGS, 0, 0) + h2.frame(h2.PING, 0, 0, bytes(8)) * 9)
        received = b""
        while received.count(pong) < 9 and (more := connection.recv(4096)):
            received += more
        assert received.count(pong) == 9


def test_large_bodies_and_streams(start_tls, ca):
    server, body = start_tls(), os.urandom(3_000_000)
    with contextlib.closing(http.client.HTTPSConnection(HOST, server.port, timeout=20, context=client_context(ca))) as client:
        client.request("POST", "/echo", body)
        assert client.getresponse().read() == body
    with connect(server, client_context(ca)) as connection:
        assert len(get(connection, "/flood?1000")) == 10_000_000


def test_grpcio_and_curl_share_a_port(start_tls, ca):
    server, messages = start_tls(), [b"small", os.urandom(1_000_000)]
    with open(ca.cert, "rb") as file:
        credentials = grpc.ssl_channel_credentials(file.read())
    with grpc.secure_channel(f"{HOST}:{server.port}", credentials, [("grpc.enable_http_proxy", 0)]) as channel:
        assert channel.unary_unary("/test.Test/Say")(messages[1], timeout=20) == messages[1]
        assert list(channel.stream_stream("/test.Test/Echo")(iter(messages), timeout=20)) == messages
    command = ["curl", "-sS", "--noproxy", "*", "--cacert", ca.cert, f"https://{HOST}:{server.port}/hello"]
    assert subprocess.check_output(command, timeout=20) == b"hello"


def test_refusals_make_one_line_for_each_reason_and_probes_none(start_tls, ca):
    server = start_tls(f"ca={ca.cert}")
    for _ in range(5):
        connect(server).close()
        with contextlib.closing(http.client.HTTPConnection(HOST, server.port, timeout=20)) as client:
            client.request("GET", "/hello")
            answer = client.getresponse()
            assert (answer.status, answer.read()) == (400, b"This port expects TLS: use https://.\n")
    with connect(server, client_context(ca)) as connection, pytest.raises(ssl.SSLError, match="certificate required"):
        connection.recv(1)
    first, second = server.logged().splitlines()
    assert first.startswith(f"tls_refused side=client address={HOST}:") and "https://" in first
    assert "certificate" in second and second.endswith(" suppressed=4")


def test_tls_on_a_plain_port(start, ca):
    server = start("log=1")
    with connect(server) as connection:
        connection.sendall(hello(client_context(ca)))
        assert connection.recv(1) == b""
    assert "this port has no TLS" in server.logged()


def test_a_port_may_take_both(start_tls, ca):
    server = start_tls("plain=1")
    for context, end in ((None, b" plain "), (client_context(ca), b" tls ")):
        with connect(server, context) as connection:
            assert get(connection, "/peer").endswith(end)


def test_unfinished_handshakes_do_not_fill_the_port(start_tls, ca):
    server, context = start_tls("connections=20"), client_context(ca)
    with contextlib.ExitStack() as stack:
        for first_bytes in [b"", b"\x16\x03", hello(context)] * 20:
            with contextlib.suppress(ConnectionError):
                stack.enter_context(connect(server)).sendall(first_bytes)
        with connect(server, context) as connection:
            assert get(connection, "/hello") == b"hello"
        assert "client_refused" in server.logged()
