# SPDX-License-Identifier: MIT
"""The structs, constants and functions of include/decree, under their names in C.

tests/python/test_abi.py has the C compiler compare each of them with the headers.
"""
from ctypes import CFUNCTYPE, POINTER, Structure, c_bool, c_char, c_char_p, c_int, c_size_t, c_uint, c_uint32, c_uint64, c_void_p
from typing import Any

DECREE_MEMBERS_MAX = 31
DECREE_RESULT_BYTES_MAX = 1048576
DECREE_MACHINE_VERSION_MAX = 65535
DECREE_LOG_VALUES_MAX = 65536
DECREE_LOG_KEEP_ALL = 2**64 - 1
DECREE_REGISTER_KEY_BYTES_MAX = 4096
DECREE_REGISTER_VERSION_MAX = 2**62
DECREE_LOG_DEBUG, DECREE_LOG_INFO, DECREE_LOG_WARN, DECREE_LOG_ERROR = range(1, 5)
DECREE_REGISTER_SET, DECREE_REGISTER_GET, DECREE_REGISTER_CAS, DECREE_REGISTER_HISTORY, DECREE_REGISTER_FORGET = range(1, 6)
DECREE_REGISTER_DELETE = 6
(DECREE_CHANGE_ADD, DECREE_CHANGE_ADD_LEARNER, DECREE_CHANGE_ADD_VOTER, DECREE_CHANGE_PROMOTE, DECREE_CHANGE_REMOVE,
 DECREE_CHANGE_UPDATE, DECREE_CHANGE_REPLACE, DECREE_CHANGE_SET, DECREE_CHANGE_SETTLE) = range(1, 10)

c_enum = c_uint

STATE_FUNCTIONS: list[tuple[str, Any]] = [
    ("save_begin", CFUNCTYPE(c_void_p, c_void_p)),
    ("save_next", CFUNCTYPE(c_int, c_void_p, c_void_p, c_void_p, c_size_t, POINTER(c_size_t))),
    ("save_end", CFUNCTYPE(None, c_void_p, c_void_p)),
    ("load_begin", CFUNCTYPE(c_void_p, c_void_p)),
    ("load_next", CFUNCTYPE(c_int, c_void_p, c_void_p, c_void_p, c_size_t)),
    ("load_end", CFUNCTYPE(c_int, c_void_p, c_void_p, c_bool)),
]


class decree_ballot(Structure):
    _fields_ = [("round", c_uint64), ("node", c_uint32)]


class decree_value(Structure):
    _fields_ = [("refs", c_uint32), ("size", c_uint32), ("data", c_void_p), ("release", CFUNCTYPE(None, c_void_p))]


class decree_status(Structure):
    _fields_ = [("leader", c_uint32), ("leader_ballot", decree_ballot), ("promised", decree_ballot), ("leading", c_bool),
                ("quorum_connected", c_bool), ("incarnation", c_uint64), ("decided", c_uint64), ("accepted", c_uint64),
                ("log_first", c_uint64), ("proposals", c_uint32), ("appended", c_uint64), ("persisted", c_uint64),
                ("held", c_uint64), ("dropped_messages", c_uint64)]


class decree_machine_versions(Structure):
    _fields_ = [("oldest", c_uint32), ("newest", c_uint32), ("first_with_time", c_uint32), ("switches_by_itself", c_bool),
                ("enter", CFUNCTYPE(None, c_void_p, c_uint32)),
                ("convert", CFUNCTYPE(c_int, c_void_p, c_uint32, c_uint32, c_void_p)),
                ("loading", CFUNCTYPE(None, c_void_p, c_uint32))]


class decree_machine(Structure):
    _fields_ = [("context", c_void_p), ("apply", CFUNCTYPE(c_void_p, c_void_p, c_uint64, c_void_p, c_uint32)),
                ("result_size", CFUNCTYPE(c_size_t, c_void_p, c_void_p)),
                ("tick", c_void_p), ("wake_at", c_void_p),
                ("save", c_void_p), ("load", c_void_p), *STATE_FUNCTIONS, ("save_size", CFUNCTYPE(c_uint64, c_void_p)),
                ("digest", CFUNCTYPE(c_uint64, c_void_p)), ("digest_version", c_uint32), ("digest_saved_bytes", c_bool),
                ("without_digest", c_bool), ("versions", decree_machine_versions), ("disk", c_void_p)]


class decree_member(Structure):
    _fields_ = [("id", c_uint32), ("role", c_enum), ("progress", c_enum), ("applied", c_uint64), ("name", c_char * 64),
                ("address", c_char * 264)]


class decree_member_list(Structure):
    _fields_ = [("changing", c_bool), ("prepare_quorum", c_uint32), ("vote_quorum", c_uint32), ("count", c_uint32),
                ("members", decree_member * DECREE_MEMBERS_MAX)]


class decree_member_options(Structure):
    _fields_ = [("join", c_bool), ("join_as", c_uint32), ("changed", CFUNCTYPE(None, c_void_p, POINTER(decree_member_list))),
                ("ended", CFUNCTYPE(None, c_void_p, c_enum, c_char_p))]


class decree_tls_options(Structure):
    _fields_ = [("certs_dir", c_char_p), ("cert_file", c_char_p), ("key_file", c_char_p), ("ca_file", c_char_p),
                ("crl_file", c_char_p), ("allowed_common_names", c_char_p), ("allowed_hostnames", c_char_p),
                ("allow_plaintext", c_bool)]


class decree_node_options(Structure):
    _fields_ = [("name", c_char_p), ("cluster", c_char_p), ("cluster_token", c_char_p), ("data_dir", c_char_p),
                ("network", c_char_p), ("hub", c_void_p), ("transport", c_void_p), ("machine", decree_machine),
                ("prepare_quorum", c_uint32), ("vote_quorum", c_uint32), ("heartbeat_ms", c_uint32), ("election_ms", c_uint32),
                ("value_bytes_max", c_uint32), ("without_registers", c_bool), ("register_versions", c_uint64),
                ("log_level", c_enum), ("log", CFUNCTYPE(None, c_void_p, c_enum, c_char_p)),
                ("leader_changed", CFUNCTYPE(None, c_void_p, c_void_p, c_uint32)), ("context", c_void_p),
                ("journal_bytes", c_uint64), ("members", decree_member_options), ("tls", decree_tls_options),
                ("listen", c_char_p), ("lead", c_char_p), ("storage", c_void_p), ("found_from", c_char_p),
                ("metrics_listen", c_char_p), ("without_admin", c_bool), ("without_data_dir", c_bool),
                ("ids_by_name", c_bool), ("without_save_at_close", c_bool), ("disk_threads", c_bool), ("sessions_max", c_uint32)]


class decree_request_id(Structure):
    _fields_ = [("session", c_uint64), ("number", c_uint64)]


class decree_metrics(Structure):
    _fields_ = [(name, c_uint64) for name in (
        "leader", "members", "members_heard", "applied", "leader_changes", "elections", "proposals", "reads", "register_requests",
        "messages_sent", "messages_received", "bytes_sent", "bytes_received", "syncs", "sync_ns", "journal_bytes",
        "checkpoint_bytes", "checkpoints", "transfers", "turns", "turn_ns")]


class decree_change(Structure):
    _fields_ = [("kind", c_enum), ("member", c_uint32), ("to", c_char_p), ("prepare_quorum", c_uint32),
                ("vote_quorum", c_uint32), ("timeout_ms", c_uint32), ("force", c_bool)]


class decree_recovery(Structure):
    _fields_ = [("decided", c_uint64), ("kept", c_uint64), ("missing", c_uint64), ("damaged", c_bool)]


class decree_register_key(Structure):
    _fields_ = [("data", c_void_p), ("size", c_uint32)]


class decree_register_request(Structure):
    _fields_ = [("operation", c_enum), ("key", decree_register_key), ("version", c_uint64), ("expected", c_uint64),
                ("limit", c_uint32), ("value", POINTER(decree_value)), ("name", c_uint64), ("deadline_ns", c_uint64)]


class decree_register_version(Structure):
    _fields_ = [("version", c_uint64), ("value", POINTER(decree_value))]


class decree_register_answer(Structure):
    _fields_ = [("name", c_uint64), ("error", c_int), ("versions", POINTER(decree_register_version)),
                ("version_count", c_uint32), ("latest", c_uint64), ("rounds", c_uint32)]


class decree_log_value(Structure):
    _fields_ = [("data", c_void_p), ("size", c_size_t)]


class decree_log_item(Structure):
    _fields_ = [("index", c_uint64), ("origin", c_uint32), ("request_id", c_uint64), ("value_count", c_uint32),
                ("values", POINTER(decree_log_value))]


class decree_log_batch(Structure):
    _fields_ = [("item_count", c_uint32), ("items", POINTER(decree_log_item)), ("local_count", c_uint32), ("local", c_void_p),
                ("last", c_uint64)]


class decree_log_options(Structure):
    _fields_ = [("node", decree_node_options), ("keep_items", c_uint64), ("keep_bytes", c_uint64)]


class decree_broadcast_options(Structure):
    _fields_ = [("node", decree_node_options), ("deliver", CFUNCTYPE(None, c_void_p, c_uint32, c_void_p, c_uint32)),
                ("context", c_void_p), *STATE_FUNCTIONS]


class decree_sim_outcome(Structure):
    _fields_ = [("error", c_int), ("client", c_uint32), ("node", c_uint32), ("is_query", c_bool), ("data", c_void_p),
                ("size", c_size_t), ("slot", c_uint64), ("result", c_void_p), ("state", c_void_p)]


class decree_sim_options(Structure):
    _fields_ = [("context", c_void_p),
                ("open", CFUNCTYPE(c_int, c_void_p, c_void_p, c_uint32, POINTER(decree_machine))),
                ("close", CFUNCTYPE(None, c_void_p, c_void_p)),
                ("command", CFUNCTYPE(c_size_t, c_void_p, c_void_p, c_uint32, c_void_p, c_size_t)),
                ("check", CFUNCTYPE(None, c_void_p, c_void_p, c_uint32, c_uint64, c_void_p)),
                ("query", CFUNCTYPE(c_size_t, c_void_p, c_void_p, c_uint32, c_void_p, c_size_t)),
                ("done", CFUNCTYPE(None, c_void_p, c_void_p, POINTER(decree_sim_outcome))),
                ("begin", CFUNCTYPE(None, c_void_p, c_void_p, c_uint64)),
                ("end", CFUNCTYPE(None, c_void_p, c_void_p, c_void_p)),
                ("describe", CFUNCTYPE(None, c_void_p, c_void_p, c_size_t, c_void_p, c_size_t)),
                ("log", CFUNCTYPE(None, c_void_p, c_char_p)),
                ("seed", c_uint64), ("seeds", c_uint64), ("nodes", c_uint32), ("clients", c_uint32), ("requests", c_uint32),
                ("command_bytes_max", c_uint32), ("without", c_uint32), ("trace", c_uint32)]


class decree_sim_result(Structure):
    _fields_ = [("seed", c_uint64), ("slot", c_uint64), ("node", c_uint32), ("text", c_char * 2044), ("seeds", c_uint64),
                ("commands", c_uint64), ("queries", c_uint64), ("unknown", c_uint64), ("applies", c_uint64),
                ("comparisons", c_uint64), ("saves", c_uint64), ("loads", c_uint64), ("applies_during_saves", c_uint64),
                ("transfers", c_uint64), ("crashes", c_uint64), ("partitions", c_uint64), ("leaders", c_uint64),
                ("member_changes", c_uint64), ("disk_faults", c_uint64), ("switches", c_uint64), ("rollbacks", c_uint64),
                ("refusals", c_uint64), ("repeated", c_uint64), ("wake_ups", c_uint64), ("wrong_clocks", c_uint64)]


decree_done = CFUNCTYPE(None, c_void_p, c_int, c_uint64, c_void_p)
decree_register_done = CFUNCTYPE(None, c_void_p, POINTER(decree_register_answer))
decree_change_done = CFUNCTYPE(None, c_void_p, c_int, c_uint32, c_char_p)
decree_machine_done = CFUNCTYPE(None, c_void_p, c_int, c_char_p)
decree_log_done = CFUNCTYPE(None, c_void_p, c_int, c_uint64)
decree_delivered = CFUNCTYPE(None, c_void_p, c_int)

# Maps the symbol of each C function to the types of its result and its arguments.
FUNCTIONS: dict[str, tuple[Any, ...]] = {
    "decree_error_text": (c_char_p, c_int),
    "decree_hub_new": (c_int, POINTER(c_void_p)),
    "decree_hub_free": (None, c_void_p),
    "decree_node_open": (c_int, POINTER(c_void_p), POINTER(decree_node_options), POINTER(c_char_p)),
    "decree_node_close": (None, c_void_p),
    "decree_node_propose": (c_int, c_void_p, c_void_p, c_size_t, decree_done, c_void_p),
    "decree_node_open_session": (c_int, c_void_p, decree_done, c_void_p),
    "decree_node_propose_once": (c_int, c_void_p, decree_request_id, c_void_p, c_size_t, decree_done, c_void_p),
    "decree_node_read": (c_int, c_void_p, decree_done, c_void_p),
    "decree_node_self": (c_uint32, c_void_p),
    "decree_node_register": (c_int, c_void_p, POINTER(decree_register_request), decree_register_done, c_void_p),
    "decree_node_status": (None, c_void_p, POINTER(decree_status)),
    "decree_node_fate": (c_enum, c_void_p, POINTER(c_int), POINTER(c_char_p)),
    "decree_node_spin": (c_int, c_void_p, c_uint32),
    "decree_node_members": (None, c_void_p, POINTER(decree_member_list)),
    "decree_node_change": (c_int, c_void_p, POINTER(decree_change), decree_change_done, c_void_p),
    "decree_node_hand_over": (c_int, c_void_p, c_uint32, c_uint64, decree_change_done, c_void_p),
    "decree_node_machine_version": (c_uint32, c_void_p),
    "decree_node_switch": (c_int, c_void_p, c_uint32, c_uint64, decree_machine_done, c_void_p),
    "decree_node_save": (c_int, c_void_p, c_uint64, decree_machine_done, c_void_p),
    "decree_node_export_wait": (c_int, c_void_p, c_char_p, c_uint64, POINTER(c_char_p)),
    "decree_node_metrics": (None, c_void_p, POINTER(decree_metrics)),
    "decree_node_recover": (c_int, c_char_p, POINTER(decree_recovery), POINTER(c_char_p)),
    "decree_log_open": (c_int, POINTER(c_void_p), POINTER(decree_log_options), POINTER(c_char_p)),
    "decree_log_close": (None, c_void_p),
    "decree_log_node": (c_void_p, c_void_p),
    "decree_log_multi_propose": (c_int, c_void_p, c_uint64, POINTER(decree_log_value), c_uint32, decree_log_done, c_void_p),
    "decree_log_read": (c_int, c_void_p, decree_log_done, c_void_p),
    "decree_log_get": (c_int, c_void_p, c_uint64, c_uint32, POINTER(POINTER(decree_log_batch))),
    "decree_log_batch_free": (None, POINTER(decree_log_batch)),
    "decree_log_first": (c_uint64, c_void_p),
    "decree_log_last": (c_uint64, c_void_p),
    "decree_log_find": (c_uint64, c_void_p, c_uint64),
    "decree_log_wait": (c_int, c_void_p, c_uint64, c_uint64),
    "decree_broadcast_open": (c_int, POINTER(c_void_p), POINTER(decree_broadcast_options), POINTER(c_char_p)),
    "decree_broadcast_close": (None, c_void_p),
    "decree_broadcast_node": (c_void_p, c_void_p),
    "decree_broadcast_send": (c_int, c_void_p, c_void_p, c_size_t, decree_delivered, c_void_p),
    "decree_broadcast_read": (c_int, c_void_p, decree_done, c_void_p),
    "decree_sim_run": (c_int, POINTER(decree_sim_options), POINTER(decree_sim_result)),
    "decree_sim_fail": (None, c_void_p, c_char_p),  # The arguments of the format follow these two.
}
