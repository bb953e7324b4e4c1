/* SPDX-License-Identifier: MIT */
/* setting_table.h -- lists all settings of a member, with one row for each.
 *
 *     X(field, kind, default, fields of struct flag_row that differ from zero)
 *
 * A row makes the field of struct settings. `decree serve` derives the rest from the row: the flags, the
 * environment variable, the key in the configuration file, the checks and --help. The manual page and the
 * completions are made from --help. flag_rows.h in src/cmd/serve/ explains the fields of a row, and
 * CONTRIBUTING.md shows how to add one.
 *
 * The table is here because the services read it too, as call_settings(call), also in the simulator.
 *
 * The order of the rows is that of the flags in the command that `decree member add` prints.
 */
#ifndef DECREE_ETCD_SETTING_TABLE_H
#define DECREE_ETCD_SETTING_TABLE_H

#include <stddef.h>
#include <stdint.h>

/* These give the C type of each kind of setting. A path is a text that is not empty, and a time is
 * kept in milliseconds. */
#define SETTING_TYPE_TEXT const char *
#define SETTING_TYPE_PATH const char *
#define SETTING_TYPE_SWITCH bool
#define SETTING_TYPE_NUMBER uint32_t
#define SETTING_TYPE_LONG int64_t
#define SETTING_TYPE_TIME uint64_t

/* Higher values of --max-request-bytes and --max-txn-ops are lowered to these. */
#define SETTING_REQUEST_BYTES_CAP (32 << 20)
#define SETTING_TXN_OPS_CAP 10000

/* Marks a flag of etcd that protects a port. A new member needs the same flag. */
#define SETTING_GUARDS .group = GROUP_SECURITY, .sharing = SHARED_AS_GIVEN

/* clang-format off */
#define SETTING_TABLE(X) \
    /* ---- this member and its cluster ---- */ \
    X(name, TEXT, NULL, .etcd = "name", .letter = 'n', .word = "NAME", .group = GROUP_DAILY, .as_etcd = "default", \
      .help = "This member's name in --cluster (default n1)") \
    X(cluster, TEXT, NULL, .own = "cluster", .letter = 'c', .word = "NAME=HOST:PORT,...", .group = GROUP_DAILY, \
      .sharing = SHARED_BY_FOUNDERS, \
      .help = "All members, with the addresses that they use for each other. The list is the same, in the same order, on " \
              "every member (default: the members that the data folder knows, or this member alone, on 127.0.0.1:2380)", \
      .etcd = "initial-cluster", .etcd_word = "NAME=URL,...", \
      .etcd_help = "The same as --cluster, in any order. A name may be repeated with further URLs") \
    X(listen, TEXT, "127.0.0.1:2379", .own = "listen", .letter = 'l', .word = "HOST:PORT,...", .group = GROUP_DAILY, \
      .help = "Addresses for clients. Port 0 is any free port, which the line 'ready' shows", \
      .etcd = "listen-client-urls", .etcd_word = "URL,...") \
    X(data, TEXT, "decree.data", .own = "data", .etcd = "data-dir", .letter = 'd', .word = "DIR", .group = GROUP_DAILY, \
      .help = "Folder for the data, created if it is missing (default ./decree.data)") \
    X(token, TEXT, "decree", .own = "cluster-token", .etcd = "initial-cluster-token", .word = "WORD", .group = GROUP_MEMBER, \
      .as_etcd = "etcd-cluster", .sharing = SHARED_BY_FOUNDERS, \
      .help = "A word that all first members share; --join ignores it") \
    X(join, SWITCH, false, .own = "join", .group = GROUP_DAILY, \
      .help = "Join a running cluster that has added this member; see `decree member`. --cluster lists this member and at " \
              "least one running member. It has no effect on a member that has data") \
    X(auto_join, PATH, NULL, .own = "auto-join", .word = "NAME=HOST:PORT", .group = GROUP_MEMBER, \
      .help = "Replaces --cluster for numbered replicas, as in Kubernetes: {n} stands for 0, 1, ... in name and address. " \
              "Replica 0 founds the cluster when all have answered that they have no data. A new replica, or one that has " \
              "lost its data, joins when a quorum agrees") \
    X(replicas, NUMBER, 0, .own = "replicas", .word = "N", .least = 1, .most = DECREE_MEMBERS_MAX, .group = GROUP_MEMBER, \
      .help = "Number of replicas for --auto-join. Raise it for all when you add some") \
    X(founds_on_request, SWITCH, false, .own = "found-on-request", .variable = "DECREE_FOUND_ON_REQUEST", .group = GROUP_MEMBER, \
      .help = "With --auto-join: found an empty cluster only while --request-founding runs, so that none replaces a store " \
              "whose volumes are lost (variable DECREE_FOUND_ON_REQUEST)") \
    X(requests_founding, SWITCH, false, .own = "request-founding", .group = GROUP_MEMBER, \
      .help = "With --auto-join: run no member, but ask the replicas to found a cluster, and end when they have one") \
    X(founds_once, TEXT, NULL, .own = "once", .word = "DIR/PREFIX", .group = GROUP_MEMBER, \
      .help = "With --request-founding: do nothing if a file in DIR begins with PREFIX, such as a backup. When the " \
              "replicas have a cluster, make such a file") \
    X(kept_backups, TEXT, NULL, .own = "keep-backups", .word = "DIR/PREFIX", .group = GROUP_MEMBER, \
      .help = "With --request-founding: before an empty store begins, protect the files in DIR that begin with PREFIX " \
              "from `snapshot save --rotate`") \
    X(cluster_state, TEXT, NULL, .etcd = "initial-cluster-state", .word = "STATE", .choices = "new or existing", \
      .help = "new; or existing, for a member that was added to a running cluster. It has no effect on a member that has data") \
    X(force_new_cluster, SWITCH, false, .etcd = "force-new-cluster", \
      .help = "Make a new cluster of this member alone, as `decree recover` does. Remove the flag before the next start") \
    X(wal_dir, TEXT, NULL, .etcd = "wal-dir", .word = "DIR", \
      .help = "Keep the journal in DIR/decree, for example on a faster disk; each later start needs the flag too. A takeover " \
              "reads the log of etcd from DIR") \
    X(lost_members, TEXT, NULL, .own = "lost-members", .variable = "DECREE_LOST_MEMBERS", .word = "NAME,...", \
      .group = GROUP_MEMBER, .left_out = NEEDS_TAKEOVER, \
      .help = "On the folder of a stopped etcd: do not wait for these members, whose folders are lost. One member needs the " \
              "option, and a majority must be left (variable DECREE_LOST_MEMBERS)") \
    X(drops_writes, SWITCH, false, .own = "drop-unapplied-writes", .group = GROUP_MEMBER, \
      .help = "On the folder of a stopped etcd: take it over although its log has writes that no database has, as after a " \
              "crash. These writes are lost") \
    X(accepts_damage, SWITCH, false, .own = "accept-damaged-values", .group = GROUP_MEMBER, \
      .help = "For the only member, when its start stops at a damaged slab file: give up what is damaged, keep the " \
              "rest, and log each write that is lost or in doubt") \
    X(config_file, TEXT, NULL, .etcd = "config-file", .word = "FILE", \
      .help = "Read etcd's flags from this YAML file. etcd's flags on the command line, and the variables, then have no effect") \
    X(transport, TEXT, "tcp", .own = "transport", .word = "tcp|http|grpc", .choices = "tcp, http or grpc", \
      .group = GROUP_MEMBER, .sharing = SHARED_AS_USED, \
      .help = "Protocol between members, the same on all: tcp is the fastest; http sends readable JSON; grpc sends protobuf " \
              "over HTTP/2") \
    X(prepare_quorum, NUMBER, 0, .own = "prepare-quorum", .word = "N", .least = 1, .most = DECREE_MEMBERS_MAX, \
      .group = GROUP_CLUSTER, .sharing = SHARED_BY_FOUNDERS, \
      .help = "Members that must promise before a member leads (default: a majority)") \
    X(vote_quorum, NUMBER, 0, .own = "vote-quorum", .word = "N", .least = 1, .most = DECREE_MEMBERS_MAX, \
      .group = GROUP_CLUSTER, .sharing = SHARED_BY_FOUNDERS, \
      .help = "Members that must store a write before it is acknowledged (default: a majority). The sum of both quorums must " \
              "be larger than the number of members") \
    X(lead, TEXT, "normal", .own = "lead", .variable = "DECREE_LEAD", .word = "first|normal|last", \
      .choices = "first, normal or last", .group = GROUP_MEMBER, \
      .help = "first: the lead returns to this member whenever it has caught up. last: it leads only while no other member " \
              "can (default normal; variable DECREE_LEAD)") \
    X(heartbeat_ms, NUMBER, 100, .own = "heartbeat-ms", .etcd = "heartbeat-interval", .word = "MS", .least = 1, .most = 3600000, \
      .group = GROUP_CLUSTER, .sharing = SHARED_AS_USED, .help = "Milliseconds between heartbeats") \
    X(election_ms, NUMBER, 1000, .own = "election-ms", .etcd = "election-timeout", .word = "MS", .least = 1, .most = 3600000, \
      .group = GROUP_CLUSTER, .sharing = SHARED_AS_USED, \
      .help = "Milliseconds without a heartbeat after which another member takes the lead") \
    \
    /* ---- further addresses ---- */ \
    X(listen_http_urls, TEXT, NULL, .etcd = "listen-client-http-urls", .word = "URL,...", \
      .help = "Further addresses for clients. All ports serve both gRPC and HTTP") \
    X(advertise_client_urls, TEXT, NULL, .etcd = "advertise-client-urls", .word = "URL,...", \
      .help = "Addresses that clients receive when they list the members (default: those of --listen)") \
    X(listen_peer_urls, TEXT, NULL, .etcd = "listen-peer-urls", .word = "URL,...", \
      .help = "Addresses on which this member listens for the others (default: its addresses in the cluster)") \
    X(advertise_peer_urls, TEXT, NULL, .etcd = "initial-advertise-peer-urls", .word = "URL,...", \
      .help = "This member's URLs in --initial-cluster") \
    X(srv_domain, TEXT, NULL, .etcd = "discovery-srv", .word = "DOMAIN", \
      .help = "Replaces --initial-cluster: take the members from the SRV records _etcd-server-ssl._tcp and " \
              "_etcd-server._tcp of this domain") \
    X(srv_suffix, TEXT, NULL, .etcd = "discovery-srv-name", .word = "NAME", .help = "Suffix of those services' names") \
    X(listen_metrics_urls, TEXT, NULL, .etcd = "listen-metrics-urls", .word = "URL,...", \
      .help = "Further addresses for metrics and health checks") \
    X(log_listen, TEXT, NULL, .own = "log-listen", .word = "HOST:PORT", .group = GROUP_MEMBER, \
      .help = "Also serve the ordered log at this address, as `decree log` does (default: off). All members store the log") \
    X(failpoints, TEXT, NULL, .own = "failpoints", .word = "HOST:PORT", .group = GROUP_FAULTS, \
      .help = "Open a port that can stop this member as a crash would: before or after it sends p1a, p1b, p2a, p2b or a " \
              "decision, or writes or syncs its journal. The address must be a loopback address, because the port asks for no " \
              "certificate and no login. Connect with telnet and type help (default: off)") \
    \
    /* ---- disk, memory and processor ---- */ \
    X(journal_bytes, LONG, 0, .own = "journal-bytes", .word = "N", .least = 1 << 20, .most = INT64_C(1) << 40, \
      .group = GROUP_MEMBER, \
      .help = "Size of the journal at which the member writes its state to a file and deletes the journal before it. A smaller " \
              "journal makes restarts faster and costs more writes. The least is 1 MiB (default: 64 to 192 MiB, larger for a " \
              "larger store, and up to 512 MiB in a bulk load)") \
    X(memory_limit, TEXT, NULL, .own = "memory-limit", .variable = "DECREE_MEMORY_LIMIT", .word = "SIZE", .group = GROUP_MEMBER, \
      .help = "Memory that the member may use, such as 200MiB or 2GB; at least 64MiB. A lower limit of its cgroup, of ulimit or " \
              "of the machine counts instead (variable DECREE_MEMORY_LIMIT; default: the lowest of these)") \
    X(cached_writes, SWITCH, false, .own = "cached-writes", .group = GROUP_LATENCY, \
      .help = "Write the journal through the page cache, and only from a thread. This is slower, but the member keeps " \
              "answering while its file system is frozen (default: direct writes on ext4, XFS and btrfs)") \
    X(spin_us, NUMBER, 500, .own = "spin-us", .word = "N", .most = SPIN_US_MAX, .group = GROUP_LATENCY, \
      .help = "Microseconds for which a busy member polls for its next event before it sleeps. This trades idle CPU time for " \
              "latency; 0 switches it off (default 500, or 0 with less than two cores or such a CPU quota)") \
    \
    /* ---- limits ---- */ \
    X(register_versions, NUMBER, 0, .own = "register-versions", .word = "N", .least = 1, .most = UINT32_MAX, \
      .group = GROUP_CLUSTER, .sharing = SHARED_AS_USED, \
      .help = "Versions of each register to keep; see `decree register` (default: all)") \
    X(quota_bytes, LONG, INT64_C(32) << 30, .etcd = "quota-backend-bytes", .word = "N", .least = INT64_MIN, .most = INT64_MAX, \
      .zero_is_default = true, .group = GROUP_CLUSTER, .sharing = SHARED_AS_USED, \
      .help = "Limit of the store's size in bytes (default 34359738368, which is 32 GiB). A larger store raises an alarm, and " \
              "writes fail until space is free and the alarm is disarmed; see `decree alarm`. 0 means the default, a " \
              "negative number no limit") \
    X(request_bytes_max, NUMBER, 1572864, .etcd = "max-request-bytes", .word = "N", .most = INT64_MAX, \
      .zero_is_default = true, .zero_note = "0 means the default; etcd would refuse every write", \
      .cap = SETTING_REQUEST_BYTES_CAP, .cap_note = "decree's limit of 32 MiB applies", .sharing = SHARED_AS_USED, \
      .help = "Largest write that a client may request, in bytes, up to 32 MiB") \
    X(txn_ops_max, NUMBER, 128, .etcd = "max-txn-ops", .word = "N", .most = INT64_MAX, \
      .zero_is_default = true, .zero_note = "0 means the default; etcd would refuse every txn", \
      .cap = SETTING_TXN_OPS_CAP, .cap_note = "decree's limit of 10000 applies", .sharing = SHARED_AS_USED, \
      .help = "Limit of operations in a txn, up to 10000") \
    X(connection_streams_max, NUMBER, 8192, .etcd = "max-concurrent-streams", .word = "N", .most = UINT32_MAX, \
      .zero_is_default = true, .cap = 262144, .sharing = SHARED_AS_USED, \
      .help = "Limit of open calls for each client connection") \
    /* The default is a quarter of the calls that the port holds. */ \
    X(user_requests_max, NUMBER, 65536, .own = "max-user-requests", .word = "N", .least = 1, .most = 1000000, \
      .group = GROUP_LIMITS, .sharing = SHARED_AS_USED, .help = "Limit of open calls of one user at this member") \
    X(header_bytes_max, NUMBER, 0, .own = "max-header-bytes", .word = "N", .least = 1024, .most = 65536, \
      .group = GROUP_LIMITS, .sharing = SHARED_AS_USED, \
      .help = "Limit of the size of a request's headers, from 1024 to 65536 (default 32768, for HTTP/2 65536)") \
    X(header_count_max, NUMBER, 256, .own = "max-headers", .word = "N", .least = 1, .most = 1000000, \
      .group = GROUP_LIMITS, .sharing = SHARED_AS_USED, .help = "Limit of the number of a request's headers") \
    X(request_read_ms, NUMBER, 30000, .own = "request-read-ms", .word = "MS", .least = 1, .most = 1000000, \
      .group = GROUP_LIMITS, .sharing = SHARED_AS_USED, .help = "Milliseconds that a client may take to send a request") \
    X(ping_interval_ms, TIME, 7200000, .etcd = "grpc-keepalive-interval", .word = "TIME", .cap = INT32_MAX, \
      .sharing = SHARED_AS_GIVEN, \
      .help = "Ping a client that has been silent so long, which keeps its connection open in proxies; 0: never (default 2h)") \
    X(ping_timeout_ms, TIME, 20000, .etcd = "grpc-keepalive-timeout", .word = "TIME", .cap = INT32_MAX, \
      .sharing = SHARED_AS_GIVEN, \
      .help = "Close the connection of a client that does not answer a ping in this time; 0: send no pings (default 20s)") \
    X(ping_gap_ms_min, TIME, 0, .etcd = "grpc-keepalive-min-time", .word = "TIME", .cap = INT32_MAX, \
      .sharing = SHARED_AS_GIVEN, \
      .help = "Close the connection of a client that keeps pinging more often than this, or without a call (default 0: never)") \
    X(learners_max, NUMBER, 1, .etcd = "max-learners", .older = "experimental-max-learners", .word = "N", .most = INT32_MAX, \
      .zero_is_default = true, .sharing = SHARED_AS_USED, .help = "Limit of learners in the cluster") \
    X(watch_progress_ms, TIME, 600000, .etcd = "watch-progress-notify-interval", \
      .older = "experimental-watch-progress-notify-interval", .word = "TIME", \
      .zero_is_default = true, .floor = 100, .cap = INT32_MAX, .sharing = SHARED_AS_USED, \
      .help = "Interval of progress messages for watches that request them, at least 100ms (default 10m)") \
    X(compaction_mode, TEXT, "periodic", .etcd = "auto-compaction-mode", .word = "MODE", .choices = "periodic or revision", \
      .sharing = SHARED_AS_GIVEN, .help = "periodic or revision") \
    X(retention, TEXT, "0", .etcd = "auto-compaction-retention", .word = "N", .sharing = SHARED_AS_GIVEN, \
      .help = "History to keep: hours, or a time such as 30m. In the mode revision: the number of revisions (default 0: all)") \
    X(strict_changes, SWITCH, true, .etcd = "strict-reconfig-check", .sharing = SHARED_AS_GIVEN, \
      .help = "Refuse changes of members that leave too few running voters") \
    \
    /* ---- checks of the store; --feature-gates sets the two switches too ---- */ \
    X(feature_gates, TEXT, NULL, .etcd = "feature-gates", .word = "GATE=BOOL,...", \
      .help = "InitialCorruptCheck: serve clients only after the first comparison with the other members. CompactHashCheck: " \
              "read the whole store for damage after each compaction") \
    X(check_at_start, SWITCH, false, .etcd = "experimental-initial-corrupt-check") \
    X(check_after_compaction, SWITCH, false, .etcd = "experimental-compact-hash-check-enabled") \
    X(check_after_compaction_ms, TIME, 60000, .etcd = "compact-hash-check-time", \
      .older = "experimental-compact-hash-check-time", .zero_is_default = true) \
    X(check_pass_ms, TIME, 0, .etcd = "corrupt-check-time", .older = "experimental-corrupt-check-time", .word = "TIME", \
      .help = "Read the whole store for damage once in this time, also under load. Members always compare their stores") \
    \
    /* ---- the log ---- */ \
    X(log_level, TEXT, "info", .etcd = "log-level", .word = "debug|info|warn|error", .group = GROUP_LOG, \
      .help = "Least severe level to log") \
    X(log_format, TEXT, "text", .etcd = "log-format", .word = "FORMAT", .group = GROUP_LOG, .as_etcd = "json", \
      .help = "text or json, one line for each event (default text, and json in the place of etcd)") \
    X(log_outputs, TEXT, "stderr", .etcd = "log-outputs", .older = "log-output", .word = "PLACE,...", .group = GROUP_LOG, \
      .help = "Places of the log: stderr, stdout, systemd/journal, or paths of files") \
    X(log_rotates, SWITCH, false, .etcd = "enable-log-rotation", .group = GROUP_LOG, \
      .help = "Rename a full log file, and begin a new one") \
    X(log_rotation, TEXT, NULL, .etcd = "log-rotation-config-json", .word = "JSON", .group = GROUP_LOG, \
      .help = "Rules for that: maxsize in MiB, maxage in days, maxbackups, localtime, compress (default: {\"maxsize\": 100}, " \
              "and all files stay)") \
    X(slow_keys_ms, TIME, 100, .etcd = "warning-apply-duration", .older = "experimental-warning-apply-duration", \
      .word = "TIME", .zero_is_default = true, .group = GROUP_LOG, .left_out = NEEDS_INSIGHT, \
      .help = "Log a request for keys that takes so long, with its client and keys; 1ms logs all") \
    X(slow_call_ms, TIME, 300, .etcd = "warning-unary-request-duration", \
      .older = "experimental-warning-unary-request-duration", .word = "TIME", .zero_is_default = true, .group = GROUP_LOG, \
      .left_out = NEEDS_INSIGHT, .help = "Log any request that takes so long, unless it is a stream") \
    X(debug, SWITCH, false, .etcd = "debug") \
    \
    /* ---- users ---- */ \
    X(auth_token, TEXT, "simple", .etcd = "auth-token", .word = "KIND", SETTING_GUARDS, \
      .help = "simple, or jwt with options after commas: sign-method=ES256, pub-key=FILE, priv-key=FILE, ttl=10m, aud=NAME") \
    X(token_seconds, NUMBER, 300, .etcd = "auth-token-ttl", .word = "SECONDS", .most = UINT32_MAX, .zero_is_default = true, \
      SETTING_GUARDS, .help = "Time that a simple token lives without use, and a JWT without ttl=") \
    X(bcrypt_cost, NUMBER, 10, .etcd = "bcrypt-cost", .word = "N", .least = 4, .most = 31, .is_lenient = true, SETTING_GUARDS, \
      .help = "Cost of new password hashes, from 4 to 31; each step doubles the time") \
    X(audit_file, PATH, NULL, .own = "audit-log", .word = "FILE", .group = GROUP_SECURITY, \
      .help = "Append refused logins and changes of users and roles to this file. SIGHUP opens it again") \
    X(root_password_file, PATH, NULL, .own = "reset-root-password", .word = "FILE", .group = GROUP_SECURITY, \
      .help = "Give the user root the password in this file. Remove the option before the next start") \
    X(public_member_list, SWITCH, false, .own = "public-member-list", .group = GROUP_SECURITY, .sharing = SHARED_AS_USED, \
      .help = "Let clients list the members without a user, as etcd before 3.5.28 does. Patroni 3 needs this") \
    X(stale_logins, SWITCH, false, .own = "stale-logins", .group = GROUP_SECURITY, .sharing = SHARED_AS_USED, \
      .help = "Let a login of the console read this member's keys although there is no quorum. A member that is cut off " \
              "does not know of new passwords, and accepts the old ones") \
    \
    /* ---- TLS ---- */ \
    X(certs, PATH, NULL, .own = "certs", .word = "DIR", .group = GROUP_DAILY, \
      .help = "This member's folder from `decree cert member`. Clients and members then need TLS and a certificate. Single " \
              "flags override its files; --client-cert-auth=false admits clients without a certificate") \
    X(clients_allow_plain, SWITCH, false, .own = "client-allow-plaintext", .variable = "DECREE_CLIENT_ALLOW_PLAINTEXT", \
      .group = GROUP_SECURITY, \
      .help = "Admit clients without TLS although this member has certificates, as while a cluster changes to TLS") \
    X(peers_allow_plain, SWITCH, false, .own = "peer-allow-plaintext", .variable = "DECREE_PEER_ALLOW_PLAINTEXT", \
      .group = GROUP_SECURITY, \
      .help = "Admit members without TLS or a certificate although this member has certificates, as while a cluster changes " \
              "to TLS. Without TLS, `decree auth enable` needs this flag") \
    X(cert_file, TEXT, NULL, .etcd = "cert-file", .client_key = "cert-file", .word = "FILE", SETTING_GUARDS, \
      .help = "Certificate that this member shows to clients") \
    X(key_file, TEXT, NULL, .etcd = "key-file", .client_key = "key-file", .word = "FILE", SETTING_GUARDS, \
      .help = "Key of --cert-file") \
    X(ca_file, TEXT, NULL, .etcd = "trusted-ca-file", .older = "ca-file", .client_key = "trusted-ca-file", \
      .older_key = "ca-file", .word = "FILE", SETTING_GUARDS, \
      .help = "CAs of the clients. Every client must then show a certificate") \
    X(cert_auth, SWITCH, false, .etcd = "client-cert-auth", .client_key = "client-cert-auth", SETTING_GUARDS, \
      .help = "Demand a certificate of clients. Its common name is the user of calls without a token") \
    X(crl_file, TEXT, NULL, .etcd = "client-crl-file", .client_key = "crl-file", .word = "FILE", SETTING_GUARDS, \
      .help = "List of revoked certificates of clients") \
    X(hostnames, TEXT, NULL, .etcd = "client-cert-allowed-hostname", .client_key = "allowed-hostname", .word = "HOST,...", \
      SETTING_GUARDS, .help = "A client's certificate must be for one of these hosts") \
    X(auto_tls, SWITCH, false, .etcd = "auto-tls", .client_key = "auto-tls", SETTING_GUARDS, \
      .help = "Show clients a self-signed certificate, which the member keeps in its data folder and renews") \
    X(peer_cert_file, TEXT, NULL, .etcd = "peer-cert-file", .peer_key = "cert-file", .word = "FILE", SETTING_GUARDS, \
      .help = "Certificate that this member shows to other members") \
    X(peer_key_file, TEXT, NULL, .etcd = "peer-key-file", .peer_key = "key-file", .word = "FILE", SETTING_GUARDS, \
      .help = "Key of --peer-cert-file") \
    X(peer_client_cert_file, TEXT, NULL, .etcd = "peer-client-cert-file", .peer_key = "client-cert-file", .word = "FILE", \
      SETTING_GUARDS, .help = "Certificate for connections that this member opens (default: --peer-cert-file)") \
    X(peer_client_key_file, TEXT, NULL, .etcd = "peer-client-key-file", .peer_key = "client-key-file", .word = "FILE", \
      SETTING_GUARDS, .help = "Key of --peer-client-cert-file") \
    X(peer_ca_file, TEXT, NULL, .etcd = "peer-trusted-ca-file", .older = "peer-ca-file", .peer_key = "trusted-ca-file", \
      .older_key = "ca-file", .word = "FILE", SETTING_GUARDS, \
      .help = "CAs of the members. Every member must then show a certificate") \
    X(peer_cert_auth, SWITCH, false, .etcd = "peer-client-cert-auth", .peer_key = "client-cert-auth", \
      .older_key = "peer-client-cert-auth", SETTING_GUARDS, .help = "Demand a certificate of other members") \
    X(peer_crl_file, TEXT, NULL, .etcd = "peer-crl-file", .peer_key = "crl-file", .word = "FILE", SETTING_GUARDS, \
      .help = "List of revoked certificates of members") \
    X(peer_common_names, TEXT, NULL, .etcd = "peer-cert-allowed-cn", .peer_key = "allowed-cn", .word = "NAME,...", \
      SETTING_GUARDS, .help = "A member's certificate must have one of these common names") \
    X(peer_hostnames, TEXT, NULL, .etcd = "peer-cert-allowed-hostname", .peer_key = "allowed-hostname", .word = "HOST,...", \
      SETTING_GUARDS, .help = "A member's certificate must be for one of these hosts") \
    X(peer_auto_tls, SWITCH, false, .etcd = "peer-auto-tls", .peer_key = "auto-tls", SETTING_GUARDS, \
      .help = "Encrypt between members with self-signed certificates. This does not keep strangers out") \
    X(auto_tls_years, NUMBER, 1, .etcd = "self-signed-cert-validity", .word = "YEARS", .least = 1, .most = 100, \
      .is_lenient = true, SETTING_GUARDS, .help = "Lifetime of self-signed certificates") \
    X(cipher_suites, TEXT, NULL, .etcd = "cipher-suites", .word = "NAME,...", SETTING_GUARDS, \
      .help = "Ciphers of TLS 1.2, such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256") \
    X(tls_version_min, TEXT, "TLS1.2", .etcd = "tls-min-version", .word = "VERSION", .choices = "TLS1.2 or TLS1.3", \
      SETTING_GUARDS, .help = "TLS1.2 or TLS1.3") \
    X(tls_version_max, TEXT, "TLS1.3", .etcd = "tls-max-version", .word = "VERSION", .choices = "TLS1.2 or TLS1.3", \
      SETTING_GUARDS, .help = "TLS1.2 or TLS1.3") \
    \
    /* ---- browsers ---- */ \
    X(cors, TEXT, NULL, .etcd = "cors", .word = "ORIGIN,...", .sharing = SHARED_AS_GIVEN, \
      .help = "Further origins whose web pages may use the JSON API, beside localhost and the members' own; * is all") \
    X(host_whitelist, TEXT, NULL, .etcd = "host-whitelist", .word = "HOST,...", .sharing = SHARED_AS_GIVEN, \
      .help = "Names for this host that clients of the JSON API may use (default *: all)") \
    X(console, SWITCH, true, .etcd = "console", .wins_over_file = true, .group = GROUP_MEMBER, .sharing = SHARED_AS_USED, \
      .help = "Serve a page for browsers at /console of the client port, which shows the cluster and its keys (default true). " \
              "Also ETCD_CONSOLE, or console in the configuration file")
/* clang-format on */

#define SETTING_FIELD(field, kind, ...) SETTING_TYPE_##kind field;
#define SETTING_DEFAULT(field, kind, value, ...) .field = (value),

/* The settings of a member, with one field for each row of the table. Texts are borrowed. */
struct settings {
    SETTING_TABLE(SETTING_FIELD)
};

/* The defaults of all settings. Use it as in `struct settings settings = {SETTINGS_DEFAULTS};`. */
#define SETTINGS_DEFAULTS SETTING_TABLE(SETTING_DEFAULT)

#endif
