# SPDX-License-Identifier: MIT
"""test_web_access.py -- what browsers are told: which pages may read, by which names we are known, and that no WebSocket is spoken."""
import json
import socket

import pytest

from test_gateway import Web

ALLOW = "Access-Control-Allow-Origin"


def ask(server, method="GET", path="/version", body=None, **headers):
    web = Web(server)
    status, answer = web.ask(method, path, body, **headers)
    return status, answer, web.headers


PUT = "/v3/kv/put", json.dumps({"key": "YQ=="})
BROWSER = {"Accept-Language": "en"}


def has_key(server):
    return "kvs" in json.loads(ask(server, "POST", "/v3/kv/range", PUT[1])[1])


def test_an_asterisk_allows_all_origins(start):
    server = start("cors=a,*")
    for path in ("/version", "/health", "/metrics", "/nothing"):
        _, _, headers = ask(server, path=path, Host="any.example", **BROWSER)
        assert headers[ALLOW] == "*", path
        assert headers["Access-Control-Allow-Methods"] == "POST, GET, OPTIONS, PUT, DELETE"
        assert headers["Access-Control-Allow-Headers"] == "accept, content-type, authorization"
    status, answer, headers = ask(server, "POST", *PUT, Origin="http://x")
    assert (status, headers[ALLOW]) == (200, "*")
    assert headers["Grpc-Metadata-Content-Type"] == "application/grpc"
    status, _, headers = ask(server, "POST", "/v3/kv/put", "{}")
    assert (status, headers[ALLOW]) == (400, "*")


@pytest.mark.parametrize("flags", [[], ["cors="], ["cors=http://mine.example"], ["hosts=*"]])
def test_foreign_pages_are_refused(start, flags):
    server = start(*flags)
    foreign = [{"Origin": origin} for origin in (
        "https://page.example", "null", "", "*", "http://localhost.example", "http://127.0.0.1.example", "http://192.0.2.1",
        "http://localhost:1@page.example", "ftp://localhost", "http://[::1", "http://" + "a" * 300)]
    foreign += [{"Origin": f"{scheme}://{host}", "Host": host} for scheme in ("http", "https")
                for host in ("page.example:2379", "page.example")]
    foreign += [{"Origin": "http://192.0.2.1:81", "Host": "192.0.2.1:2379"},
                {"Origin": "https://page.example", "Sec-Fetch-Site": "cross-site"},
                {"Origin": "https://page.example", "Sec-Fetch-Site": "same-site"},
                {"Origin": "http://page.example", "Host": "page.example", "Sec-Fetch-Site": "same-origin"}]
    for sent in foreign:
        for method in ("POST", "OPTIONS", "GET"):
            status, answer, headers = ask(server, method, *PUT, **sent)
            assert (status, headers[ALLOW]) == (403, None) and b"--cors" in answer, (method, sent)
    assert not has_key(server)
    for method in ("GET", "HEAD"):
        assert ask(server, method, "/metrics", Host="page.example:2379", **BROWSER)[0] == 403


def test_own_pages_and_other_programs_are_served(server):
    hosts = ["localhost:2379", "127.0.0.1:1", "192.0.2.1:2379", "192.0.2.1", "[2001:db8::1]:2379", f"{socket.gethostname()}:2379"]
    own = [{"Origin": f"http://{host}", "Host": host} for host in hosts]
    own += [{"Origin": origin} for origin in ("http://localhost:5173", "https://localhost", "http://[::1]:1", "http://127.0.0.2")]
    own += [{"Origin": "https://proxy.example", "Sec-Fetch-Site": "same-origin"}]
    for sent in own:
        for method in ("POST", "OPTIONS"):
            status, _, headers = ask(server, method, *PUT, **sent)
            assert (status, headers[ALLOW]) == (200, sent["Origin"]), (method, sent)
    for host in hosts:
        assert ask(server, Host=host, **BROWSER)[0] == 200, host
    assert ask(server, Host="proxy.example", **{"Sec-Fetch-Mode": "cors"}, **BROWSER)[0] == 200
    status, _, headers = ask(server, "POST", *PUT, Host="any.example", **BROWSER)
    assert (status, headers[ALLOW]) == (200, None)


@pytest.mark.parametrize("flag", ["cors=http://db.example:2379", "hosts=db.example"])
def test_the_console_under_a_name_that_is_given(start, flag):
    server = start(flag)
    assert ask(server, Host="db.example:2379", **BROWSER)[0] == 200
    assert ask(server, "POST", *PUT, Host="db.example:2379", Origin="http://db.example:2379")[0] == 200
    assert ask(server, "POST", *PUT, Host="db.example:2379", Origin="http://db.example:81")[0] == 403


@pytest.mark.parametrize("path", ["/v3/kv/range", "/v3beta/kv/put", "/health", "/nothing", "*"])
def test_options(server, path):
    status, answer, headers = ask(server, "OPTIONS", path, Origin="http://localhost")
    assert (status, answer, headers[ALLOW]) == (200, b"", "http://localhost")


def test_listed_origins(start):
    server = start("cors=http://a.example,https://b.example:8443")
    for origin in ("http://a.example", "https://b.example:8443"):
        status, _, headers = ask(server, Origin=origin)
        assert (status, headers[ALLOW]) == (200, origin)
    for origin in ("http://a.example.evil", "https://b.example", "null", "*", "http://A.example", ""):
        status, _, headers = ask(server, Origin=origin)
        assert (status, headers[ALLOW]) == (403, None), origin
    assert ask(server)[2][ALLOW] is None


def test_a_stream_has_them_too(start):
    server = start("cors=http://page")
    web = Web(server)
    web.connection.request("POST", "/v3/watch", json.dumps({"create_request": {"key": "YQ=="}}), {"Origin": "http://page"})
    response = web.connection.getresponse()
    assert response.headers[ALLOW] == "http://page"
    assert json.loads(response.readline())["result"]["created"]
    web.connection.close()


@pytest.mark.parametrize("hosts", [None, "*", "a,*", ""])
def test_all_hosts(start, hosts):
    server = start(*([f"hosts={hosts}"] if hosts is not None else []))
    for host in ("anything", "evil.example:2379", "[::1]:2379"):
        assert ask(server, Host=host)[0] == 200


def test_listed_hosts(start):
    server = start("hosts=node.example,127.0.0.1,::1,[::2]")
    for host in ("node.example", "node.example:2379", "127.0.0.1:1", "[::1]:2379", "[::1]", "[::2]", "[::2]:1", "Node.example"):
        assert ask(server, Host=host)[0] == 200, host
    for host in ("evil.example", "node.example.evil:2379", "", ":2379", "node.example:1:2", "[::3]", "[::1", "]", "::3", "*"):
        for method, path in (("GET", "/version"), ("OPTIONS", "/v3/kv/put"), ("GET", "/nothing")):
            status, answer, headers = ask(server, method, path, Host=host)
            assert status == 421, (host, method)
            assert b"--host-whitelist" in answer and headers[ALLOW] is None


def test_no_websocket(server):
    status, answer, _ = ask(server, path="/v3/watch", Connection="Upgrade", Upgrade="websocket",
                            Sec_WebSocket_Key="dGhlIHNhbXBsZSBub25jZQ==", Sec_WebSocket_Version="13")
    assert status == 501
    assert b"WebSocket" in answer
    assert ask(server)[0] == 200


@pytest.mark.parametrize("path, allowed", [("/health", "GET"), ("/version", "GET"), ("/livez", "GET"), ("/readyz/x", "GET"),
                                           ("/metrics", "GET")])
def test_other_methods(server, path, allowed):
    for method in ("POST", "PUT", "DELETE"):
        status, _, headers = ask(server, method, path)
        assert (status, headers["Allow"]) == (405, allowed)
    assert ask(server, "HEAD", path)[0] in (200, 404)
    assert ask(server, path="/nothing")[0] == 404
