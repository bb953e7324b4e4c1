# SPDX-License-Identifier: MIT
"""New TLS connections to one member, for each kind of key, with and without a client's certificate.

The size is the number of CAs that a command has to read.
"""
import socket
import ssl
from functools import partial
from pathlib import Path

from harness.bench import Bench
from harness.cluster import CHANNEL_OPTIONS
from harness.messages import KEY, VALUE_BYTES
from harness.workspace import TIMEOUT_S
from table import floors
from table.clients import Grpc, Work, expect, failing_as
from table.rows import COMMAND, HTTPS, Measure, Row, Scene
from table.sites import Site

KEY_OPTIONS = {"ECDSA P-256": ("ec", "-pkeyopt", "ec_paramgen_curve:P-256"), "RSA 2048": ("rsa:2048",)}


def certificates(bench: Bench, kind: str) -> Path:
    """Returns a folder with ca.pem, and with leaf.pem for servers and clients. The first call makes them."""
    folder = Path(bench.workspace.folder, kind)
    if not folder.exists():
        folder.mkdir()
        signed: list[object] = ["-CA", folder / "ca.pem", "-CAkey", folder / "ca-key.pem",
                                "-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE",
                                "-addext", "extendedKeyUsage=serverAuth,clientAuth"]
        for name, options in (("ca", list[object]()), ("leaf", signed)):
            bench.workspace.output(bench.installed("openssl"), "req", "-x509", "-nodes", "-newkey", *KEY_OPTIONS[kind], "-subj",
                                   f"/CN={name}", "-keyout", folder / f"{name}-key.pem", "-out", folder / f"{name}.pem", *options)
    return folder


def asking_version(kind: str, is_mutual: bool, resumes: bool, site: Site) -> Work:
    folder, session = certificates(site.bench, kind), None
    client = ssl.create_default_context(cafile=folder / "ca.pem")
    client.verify_flags = ssl.VERIFY_DEFAULT
    if is_mutual:
        client.load_cert_chain(folder / "leaf.pem", folder / "leaf-key.pem")

    def ask() -> None:
        nonlocal session
        with failing_as("/version"), socket.create_connection(("127.0.0.1", site.cluster.ports[0]), TIMEOUT_S) as plain:
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with client.wrap_socket(plain, server_hostname="127.0.0.1", session=session) as secure:
                secure.sendall(b"GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n")
                expect("versions", b"".join(iter(partial(secure.recv, 4096), b"")).count(b"etcdserver"), 1)
                expect("resumed sessions", bool(secure.session_reused), session is not None)
                session = secure.session if resumes else None
    ask()
    return ask


def connecting(kind: str, site: Site) -> Work:
    import grpc
    folder = certificates(site.bench, kind)
    credentials = grpc.ssl_channel_credentials(*((folder / f"{name}.pem").read_bytes() for name in ("ca", "leaf-key", "leaf")))

    def connect() -> None:
        with grpc.secure_channel(site.cluster.endpoint(0), credentials, CHANNEL_OPTIONS) as channel:
            Grpc(channel).work("KV/Range", VALUE_BYTES, key=KEY)()
    return connect


def set_up(kind: str, is_mutual: bool, site: Site) -> None:
    """Restarts the member with these certificates in the place of those of `decree cert`."""
    site.start(tls=True)
    cluster, folder = site.cluster, certificates(site.bench, kind)
    cluster.kill(0)
    for name, source in (("server", "leaf"), ("server-key", "leaf-key")):
        Path(cluster.folder, "certs", "n0", f"{name}.pem").write_bytes((folder / f"{source}.pem").read_bytes())
    cluster.flags += ["--client-cert-auth", f"--trusted-ca-file={folder}/ca.pem"] * is_mutual
    cluster.start(0)
    cluster.retry(connecting(kind, site))


def getting(kind: str, site: Site) -> Work:
    folder, bundle = certificates(site.bench, kind), Path(site.folder, "cas.pem")
    if not bundle.exists():
        others = [site.bench.workspace.output(site.bench.installed("openssl"), "req", "-x509", "-key", folder / "ca-key.pem",
                                              "-subj", f"/CN=other {i}") for i in range(site.size - 1)]
        bundle.write_text("".join(others) + (folder / "ca.pem").read_text(encoding="ascii"), encoding="ascii")
    return site.command("get", KEY.decode(), f"--cacert={bundle}", f"--cert={folder}/leaf.pem", f"--key={folder}/leaf-key.pem",
                        least_bytes=VALUE_BYTES)


def scene(kind: str, is_mutual: bool) -> Scene:
    how, least = f"{kind}{', client certificate' * is_mutual}", partial(floors.handshake, "RSA" in kind, 2 * is_mutual)
    rows = [Row(f"handshake, {how}", partial(asking_version, kind, is_mutual, False), HTTPS, is_sized=False, floor=least),
            Row(f"resumed handshake, {how}", partial(asking_version, kind, is_mutual, True), HTTPS, is_sized=False),
            Row(f"new connection and a get, {how}", partial(connecting, kind), is_sized=False, floor=least)]
    command = Row(f"get over TLS, {how}", partial(getting, kind), COMMAND, Measure.COMMAND_CPU)
    return Scene("CAs", 1, 140, partial(set_up, kind, is_mutual), rows + [command] * is_mutual)


SCENES = [scene(kind, is_mutual) for kind in KEY_OPTIONS for is_mutual in (False, True)]
