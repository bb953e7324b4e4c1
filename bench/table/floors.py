# SPDX-License-Identifier: MIT
"""The seconds that any system needs for a row's cryptography or syncs."""
import ctypes
import time
from typing import Any

from harness.bench import Bench
from harness.generator import values_of
from harness.workspace import Failure

HANDSHAKES = 50


def bcrypt(_: Bench) -> float:
    """One hash of the system's libcrypt, at the cost that both systems use by default."""
    crypt, setting = ctypes.CDLL("libcrypt.so.1").crypt, b"$2b$10$" + b"." * 22
    crypt.restype = ctypes.c_char_p
    before = time.thread_time()
    if not (crypt(b"password", setting) or b"").startswith(setting):
        raise Failure("libcrypt has no bcrypt")
    return time.thread_time() - before


def handshake(is_rsa: bool, verifications: int, _: Bench) -> float:
    """The server's key exchange and signature in a full handshake, and its checks of a client's signatures."""
    from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, x25519
    from cryptography.hazmat.primitives.hashes import SHA256
    key: Any = rsa.generate_private_key(65537, 2048) if is_rsa else ec.generate_private_key(ec.SECP256R1())
    scheme = [padding.PSS(padding.MGF1(SHA256()), SHA256.digest_size), SHA256()] if is_rsa else [ec.ECDSA(SHA256())]
    public, clients_share = key.public_key(), x25519.X25519PrivateKey.generate().public_key()
    before = time.thread_time()
    for _number in range(HANDSHAKES):
        secret = x25519.X25519PrivateKey.generate().exchange(clients_share)
        signature = key.sign(secret, *scheme)
        for _check in range(verifications):
            public.verify(signature, secret, *scheme)
    return (time.thread_time() - before) / HANDSHAKES


def hops_and_syncs(case: str, figure: str, bench: Bench) -> float:
    """A figure of bench/floor."""
    return values_of(bench.workspace.output(bench.built("bench/floor"), case, bench.options.seconds / 2,
                                            bench.workspace.new_folder()))[figure] / 1e6
