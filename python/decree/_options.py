# SPDX-License-Identifier: MIT
"""The keyword options of Node, Log and Broadcast."""
import logging
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from . import _abi
from ._convert import (U32_MAX, Cluster, Path, to_cluster, to_flag, to_list, to_milliseconds, to_optional, to_path, to_text,
                       wrong_type)
from ._errors import EndedError, Fate, InvalidError
from ._hub import Hub
from ._library import decode, library
from ._machine import check_function
from ._members import Members, members_of
from ._session import Session

Lead = Literal["first", "normal", "last"]

VALUE_BYTES_MAX = 40 << 20  # Each member accepts commands of this size from its peers, whatever its own limit.

LEVELS = {_abi.DECREE_LOG_DEBUG: logging.DEBUG, _abi.DECREE_LOG_INFO: logging.INFO, _abi.DECREE_LOG_WARN: logging.WARNING,
          _abi.DECREE_LOG_ERROR: logging.ERROR}


@dataclass(frozen=True, kw_only=True)
class TLS:
    """TLS between the members: certs_dir as `decree cert member` makes it, or cert_file, key_file and ca_file in PEM.

    Any certificate of the CA can vote, unless allowed_common_names or allowed_hostnames is set. allow_plaintext lets
    anybody in, and is for switching a running cluster. The node takes changed files by itself.
    """

    certs_dir: Path | None = None
    cert_file: Path | None = None
    key_file: Path | None = None
    ca_file: Path | None = None
    crl_file: Path | None = None
    allowed_common_names: Sequence[str] | None = None
    allowed_hostnames: Sequence[str] | None = None
    allow_plaintext: bool = False


@dataclass(frozen=True, kw_only=True, eq=False, repr=False)
class Options:
    """The keyword options of a member. The docstring of Replica describes them."""

    name: str | None = None
    cluster: Cluster | None = None
    data_dir: Path | None = None
    cluster_token: str = "decree"
    network: str = "tcp"
    hub: Hub | None = None
    tls: TLS | None = None
    join: bool = False
    join_as: int | None = None
    on_members: Callable[[Members], object] | None = None
    prepare_quorum: int | None = None
    vote_quorum: int | None = None
    heartbeat: float = 0.1
    election_timeout: float = 1.0
    value_bytes_max: int | None = None
    journal_bytes: int | None = None
    without_registers: bool = False
    register_versions: int | None = None
    logger: logging.Logger | None = None
    listen: str | None = None
    found_from: Path | None = None
    metrics_listen: str | None = None
    without_admin: bool = False
    ids_by_name: bool = False
    lead: Lead = "normal"
    on_leader: Callable[[int | None, bool], object] | None = None


def tls_struct(tls: TLS) -> _abi.decree_tls_options:
    if not isinstance(tls, TLS):
        raise wrong_type("tls", "a decree.TLS", tls)
    # Refuse a TLS without certificates, because the C library would take it to mean no TLS.
    if tls.certs_dir is None and tls.cert_file is None:
        raise InvalidError("tls needs certs_dir, or cert_file, key_file and ca_file")
    struct = _abi.decree_tls_options(allow_plaintext=to_flag("allow_plaintext", tls.allow_plaintext))
    for name in ("certs_dir", "cert_file", "key_file", "ca_file", "crl_file"):
        if getattr(tls, name) is not None:
            setattr(struct, name, to_path(name, getattr(tls, name)))
    for name in ("allowed_common_names", "allowed_hostnames"):
        if getattr(tls, name) is not None:
            setattr(struct, name, to_list(name, getattr(tls, name)))
            if not getattr(struct, name):
                raise InvalidError(f"{name} must not be empty; None allows all certificates of the CA")
    return struct


def attach_events(struct: _abi.decree_node_options, session: Session, on_members: Callable[[Members], object] | None) -> None:
    def on_line(_context: int, level: int, line: bytes) -> None:
        if line.startswith(b"stopping "):
            session.callbacks.leave_thread()
        session.logger.log(LEVELS[level], "%s", decode(line))

    def on_changed(_context: int, members: Any) -> None:
        if on_members is not None:
            on_members(members_of(members.contents))

    def on_ended(_context: int, fate: int, text: bytes) -> None:
        error = EndedError(decode(text))
        error.fate = Fate(fate)
        session.end(error)

    if on_members is not None:
        check_function("on_members", on_members, 1)
    struct.log_level = _abi.DECREE_LOG_DEBUG if session.logger.isEnabledFor(logging.DEBUG) else _abi.DECREE_LOG_INFO
    session.callbacks.attach(struct, "log", on_line)
    session.callbacks.attach(struct.members, "changed", on_changed)
    session.callbacks.attach(struct.members, "ended", on_ended)


def fill_listen_and_lead(struct: _abi.decree_node_options, options: Options, session: Session) -> None:
    def on_leader_changed(_context: int, node: int, leader: int) -> None:
        if on_leader is not None:
            on_leader(leader or None, leader == library().decree_node_self(node))

    on_leader = options.on_leader  # The callback refers only to on_leader, so that it does not keep the node alive.
    if on_leader is not None:
        check_function("on_leader", on_leader, 2)
        session.callbacks.attach(struct, "leader_changed", on_leader_changed)
    if options.listen is not None:
        struct.listen = to_text("listen", options.listen)
    struct.lead = to_text("lead", options.lead)
    struct.ids_by_name = to_flag("ids_by_name", options.ids_by_name)


def options_struct(options: Options, session: Session) -> _abi.decree_node_options:
    struct = _abi.decree_node_options(
        name=None if options.name is None else to_text("name", options.name),
        cluster=None if options.cluster is None else to_cluster("cluster", options.cluster),
        data_dir=None if options.data_dir is None else to_path("data_dir", options.data_dir),
        cluster_token=to_text("cluster_token", options.cluster_token),
        network=to_text("network", options.network),
        prepare_quorum=to_optional("prepare_quorum", options.prepare_quorum, _abi.DECREE_MEMBERS_MAX),
        vote_quorum=to_optional("vote_quorum", options.vote_quorum, _abi.DECREE_MEMBERS_MAX),
        heartbeat_ms=to_milliseconds("heartbeat", options.heartbeat),
        election_ms=to_milliseconds("election_timeout", options.election_timeout),
        value_bytes_max=to_optional("value_bytes_max", options.value_bytes_max, VALUE_BYTES_MAX),
        journal_bytes=to_optional("journal_bytes", options.journal_bytes),
        found_from=None if options.found_from is None else to_path("found_from", options.found_from),
        metrics_listen=None if options.metrics_listen is None else to_text("metrics_listen", options.metrics_listen),
        without_admin=to_flag("without_admin", options.without_admin),
        without_registers=to_flag("without_registers", options.without_registers),
        register_versions=to_optional("register_versions", options.register_versions))
    if options.cluster is None:
        struct.cluster = struct.name
    struct.members.join = to_flag("join", options.join)
    struct.members.join_as = to_optional("join_as", options.join_as, U32_MAX)
    if options.tls is not None:
        struct.tls = tls_struct(options.tls)
    if options.hub is not None:
        if not isinstance(options.hub, Hub):
            raise wrong_type("hub", "a decree.Hub", options.hub)
        options.hub._attach(session, struct)
    elif options.data_dir is None and b"=" in (struct.cluster or b""):
        raise InvalidError("a member with an address needs a data_dir, since it must remember its votes after a restart")
    attach_events(struct, session, options.on_members)
    fill_listen_and_lead(struct, options, session)
    return struct
