# SPDX-License-Identifier: MIT
"""tls_clients.py -- clients of a member's ports with TLS: Python's, curl and openssl."""
import re
import socket
import subprocess
import urllib.request

import prometheus
from wait import wait_until

TIMEOUT = 60
HEALTH = b"GET /livez HTTP/1.0\r\n\r\n"


def run(*words, text=""):
    return subprocess.run(words, input=text, capture_output=True, text=True, errors="replace", timeout=TIMEOUT)


def curl(*words):
    return run("curl", "-sS", "--noproxy", "*", *words).stdout


def s_client(port, pair, *words):
    """Makes one request by `openssl s_client`, and returns that program's output."""
    return run("openssl", "s_client", "-connect", f"127.0.0.1:{port}", "-cert", pair.cert, "-key", pair.key, "-ign_eof", *words,
               text=HEALTH.decode()).stdout


def connect(port):
    return socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT)


def ask(port, context, request=HEALTH):
    """Sends a request, and returns the first line of the answer. That is empty if the server hangs up. Without a context,
    no TLS is used."""
    connection = connect(port)
    try:
        if context:
            connection = context.wrap_socket(connection, server_hostname="127.0.0.1")
        connection.sendall(request)
        return connection.recv(4096).split(b"\n")[0]
    except TimeoutError:
        raise
    except OSError:
        return b""
    finally:
        connection.close()


def is_served(port, context):
    return b" 200 " in ask(port, context)


def metrics(port, context=None):
    url = f"{'https' if context else 'http'}://127.0.0.1:{port}/metrics"
    with urllib.request.urlopen(url, context=context, timeout=TIMEOUT) as answer:
        return prometheus.parse(answer.read().decode())


def logged(node, pattern):
    def find():
        assert node.is_running(), node.text_of_log()
        return re.search(pattern, node.text_of_log())
    return wait_until(find, TIMEOUT, f"{node.name} logs {pattern}")
