/* SPDX-License-Identifier: MIT */
/* etcd_flag_table.h -- all flags of etcd 3.4 to 3.7, and what `decree serve` makes of them.
 *
 * X(id, name, kind of value, use, what stands for the value in --help, help, or why it has no effect or is refused)
 *
 *     SERVES     does what it does in etcd
 *     GUARDS     the same, and it concerns TLS or users
 *     NEEDLESS   accepted, with a line in the log that says why it has no effect
 *     REFUSED    an error, unless its value is one that asks for nothing: empty, false, off or *
 *
 * Each is also a variable of the environment: --data-dir is ETCD_DATA_DIR. What has no word for its value is
 * not listed by --help. --console is decree's own flag; its row gives it a variable and a key in the
 * configuration file.
 */
#ifndef DECREE_CMD_ETCD_FLAG_TABLE_H
#define DECREE_CMD_ETCD_FLAG_TABLE_H

/* clang-format off */
#define ETCD_FLAG_TABLE(X) \
    X(NAME, "name", TEXT, SERVES, "NAME", "This member's name in the cluster") \
    X(DATA_DIR, "data-dir", TEXT, SERVES, "DIR", "The same as --data") \
    X(LISTEN_CLIENT_URLS, "listen-client-urls", TEXT, SERVES, "URL,...", "The same as --listen") \
    X(LISTEN_CLIENT_HTTP_URLS, "listen-client-http-urls", TEXT, SERVES, "URL,...", \
      "Further addresses for clients. All ports serve both gRPC and HTTP") \
    X(ADVERTISE_CLIENT_URLS, "advertise-client-urls", TEXT, SERVES, "URL,...", \
      "Addresses that clients receive when they list the members (default: those of --listen)") \
    X(LISTEN_PEER_URLS, "listen-peer-urls", TEXT, SERVES, "URL", \
      "Address on which this member listens for the others, if it is not its address in the cluster. Of several URLs, one is used") \
    X(INITIAL_ADVERTISE_PEER_URLS, "initial-advertise-peer-urls", TEXT, SERVES, "URL", \
      "This member's URL in --initial-cluster") \
    X(INITIAL_CLUSTER, "initial-cluster", TEXT, SERVES, "NAME=URL,...", \
      "The same as --cluster, in any order. The first URL of each member is used") \
    X(INITIAL_CLUSTER_STATE, "initial-cluster-state", TEXT, SERVES, "STATE", \
      "new; or existing, for a member that was added to a running cluster. It has no effect on a member that has data") \
    X(INITIAL_CLUSTER_TOKEN, "initial-cluster-token", TEXT, SERVES, "WORD", "The same as --cluster-token") \
    X(HEARTBEAT_INTERVAL, "heartbeat-interval", NUMBER, SERVES, "MS", "The same as --heartbeat-ms") \
    X(ELECTION_TIMEOUT, "election-timeout", NUMBER, SERVES, "MS", "The same as --election-ms") \
    X(QUOTA_BACKEND_BYTES, "quota-backend-bytes", NUMBER, SERVES, "N", "Limit of the store's size in bytes") \
    X(AUTO_COMPACTION_MODE, "auto-compaction-mode", TEXT, SERVES, "MODE", "periodic or revision (default periodic)") \
    X(AUTO_COMPACTION_RETENTION, "auto-compaction-retention", TEXT, SERVES, "N", \
      "History to keep: hours, or a time such as 30m. In the mode revision: the number of revisions (default 0: all)") \
    X(MAX_REQUEST_BYTES, "max-request-bytes", NUMBER, SERVES, "N", \
      "Largest write that a client may request, in bytes, up to 32 MiB (default 1572864)") \
    X(MAX_TXN_OPS, "max-txn-ops", NUMBER, SERVES, "N", "Limit of operations in a txn, up to 10000 (default 128)") \
    X(MAX_CONCURRENT_STREAMS, "max-concurrent-streams", NUMBER, SERVES, "N", \
      "Limit of open calls for each client connection (default 8192)") \
    X(WATCH_PROGRESS_NOTIFY_INTERVAL, "watch-progress-notify-interval", TIME, SERVES, "TIME", \
      "Interval of progress messages for watches that request them, at least 100ms (default 10m)") \
    X(EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL, "experimental-watch-progress-notify-interval", TIME, SERVES, NULL, \
      "The older name of --watch-progress-notify-interval") \
    X(LOG_LEVEL, "log-level", TEXT, SERVES, "LEVEL", "Least severe level to log") \
    X(LOG_FORMAT, "log-format", TEXT, SERVES, "FORMAT", "text or json; console, as in etcd, means text") \
    X(DEBUG, "debug", SWITCH, SERVES, NULL, "The same as --log-level debug") \
    X(CONFIG_FILE, "config-file", TEXT, SERVES, "FILE", \
      "Read etcd's flags from this YAML file. etcd's flags on the command line, and the variables, then have no effect") \
    X(FORCE_NEW_CLUSTER, "force-new-cluster", SWITCH, SERVES, "BOOL", \
      "Make a new cluster of this member alone, as `decree recover` does. Remove the flag before the next start") \
    X(STRICT_RECONFIG_CHECK, "strict-reconfig-check", SWITCH, SERVES, "BOOL", \
      "Refuse changes of members that leave too few running voters (default true)") \
    X(MAX_LEARNERS, "max-learners", NUMBER, SERVES, "N", "Limit of learners in the cluster (default 1)") \
    X(EXPERIMENTAL_MAX_LEARNERS, "experimental-max-learners", NUMBER, SERVES, NULL, "The older name of --max-learners") \
    X(UNSAFE_NO_FSYNC, "unsafe-no-fsync", SWITCH, NEEDLESS, NULL, "decree acknowledges only what is on disk") \
    X(DISCOVERY, "discovery", TEXT, REFUSED, NULL, "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_TOKEN, "discovery-token", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_ENDPOINTS, "discovery-endpoints", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_SRV, "discovery-srv", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_SRV_NAME, "discovery-srv-name", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_PROXY, "discovery-proxy", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_CERT, "discovery-cert", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_KEY, "discovery-key", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_CACERT, "discovery-cacert", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_USER, "discovery-user", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_PASSWORD, "discovery-password", TEXT, REFUSED, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(EXPERIMENTAL_ENABLE_V2V3, "experimental-enable-v2v3", TEXT, NEEDLESS, NULL, "decree does not support the v2 API") \
    X(AUTH_TOKEN, "auth-token", TEXT, GUARDS, "KIND", \
      "simple, or jwt with options after commas: sign-method=ES256, pub-key=FILE, priv-key=FILE, ttl=10m (default simple)") \
    X(AUTH_TOKEN_TTL, "auth-token-ttl", NUMBER, GUARDS, "SECONDS", \
      "Time that a simple token lives without use (default 300)") \
    X(BCRYPT_COST, "bcrypt-cost", NUMBER, GUARDS, "N", \
      "Cost of new password hashes, from 4 to 31; each step doubles the time (default 10)") \
    X(CERT_FILE, "cert-file", TEXT, GUARDS, "FILE", "Certificate that this member shows to clients") \
    X(KEY_FILE, "key-file", TEXT, GUARDS, "FILE", "Key of --cert-file") \
    X(TRUSTED_CA_FILE, "trusted-ca-file", TEXT, GUARDS, "FILE", \
      "CAs of the clients. Every client must then show a certificate") \
    X(CA_FILE, "ca-file", TEXT, GUARDS, NULL, "The older name of --trusted-ca-file") \
    X(CLIENT_CERT_AUTH, "client-cert-auth", SWITCH, GUARDS, "BOOL", \
      "Demand a certificate of clients. Its common name is the user of calls without a token") \
    X(CLIENT_CRL_FILE, "client-crl-file", TEXT, GUARDS, "FILE", "List of revoked certificates of clients") \
    X(CLIENT_CERT_ALLOWED_HOSTNAME, "client-cert-allowed-hostname", TEXT, GUARDS, "HOST,...", \
      "A client's certificate must be for one of these hosts") \
    X(AUTO_TLS, "auto-tls", SWITCH, GUARDS, "BOOL", \
      "Show clients a self-signed certificate, which the member keeps in its data folder and renews") \
    X(PEER_CERT_FILE, "peer-cert-file", TEXT, GUARDS, "FILE", "Certificate that this member shows to other members") \
    X(PEER_KEY_FILE, "peer-key-file", TEXT, GUARDS, "FILE", "Key of --peer-cert-file") \
    X(PEER_CLIENT_CERT_FILE, "peer-client-cert-file", TEXT, GUARDS, "FILE", \
      "Certificate for connections that this member opens (default: --peer-cert-file)") \
    X(PEER_CLIENT_KEY_FILE, "peer-client-key-file", TEXT, GUARDS, "FILE", "Key of --peer-client-cert-file") \
    X(PEER_TRUSTED_CA_FILE, "peer-trusted-ca-file", TEXT, GUARDS, "FILE", \
      "CAs of the members. Every member must then show a certificate") \
    X(PEER_CA_FILE, "peer-ca-file", TEXT, GUARDS, NULL, "The older name of --peer-trusted-ca-file") \
    X(PEER_CLIENT_CERT_AUTH, "peer-client-cert-auth", SWITCH, GUARDS, "BOOL", "Demand a certificate of other members") \
    X(PEER_CRL_FILE, "peer-crl-file", TEXT, GUARDS, "FILE", "List of revoked certificates of members") \
    X(PEER_CERT_ALLOWED_CN, "peer-cert-allowed-cn", TEXT, GUARDS, "NAME,...", \
      "A member's certificate must have one of these common names") \
    X(PEER_CERT_ALLOWED_HOSTNAME, "peer-cert-allowed-hostname", TEXT, GUARDS, "HOST,...", \
      "A member's certificate must be for one of these hosts") \
    X(PEER_AUTO_TLS, "peer-auto-tls", SWITCH, GUARDS, "BOOL", \
      "Encrypt between members with self-signed certificates. This does not keep strangers out") \
    X(SELF_SIGNED_CERT_VALIDITY, "self-signed-cert-validity", NUMBER, GUARDS, "YEARS", \
      "Lifetime of self-signed certificates (default 1)") \
    X(CIPHER_SUITES, "cipher-suites", TEXT, GUARDS, "NAME,...", \
      "Ciphers of TLS 1.2, such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256") \
    X(TLS_MIN_VERSION, "tls-min-version", TEXT, GUARDS, "VERSION", "TLS1.2 or TLS1.3 (default TLS1.2)") \
    X(TLS_MAX_VERSION, "tls-max-version", TEXT, GUARDS, "VERSION", "TLS1.2 or TLS1.3 (default TLS1.3)") \
    X(CLIENT_CERT_FILE, "client-cert-file", TEXT, NEEDLESS, NULL, "the JSON gateway opens no connection") \
    X(CLIENT_KEY_FILE, "client-key-file", TEXT, NEEDLESS, NULL, "the JSON gateway opens no connection") \
    X(PEER_SKIP_CLIENT_SAN_VERIFICATION, "peer-skip-client-san-verification", SWITCH, NEEDLESS, NULL, \
      "decree does not compare a certificate with the address that it comes from") \
    X(EXPERIMENTAL_PEER_SKIP_CLIENT_SAN_VERIFICATION, "experimental-peer-skip-client-san-verification", SWITCH, NEEDLESS, NULL, \
      "decree does not compare a certificate with the address that it comes from") \
    X(CORS, "cors", TEXT, SERVES, "ORIGIN,...", "Web origins whose pages may use the JSON API (default *: all)") \
    X(CONSOLE, "console", SWITCH, SERVES, "BOOL", "Serve the console") \
    X(HOST_WHITELIST, "host-whitelist", TEXT, SERVES, "HOST,...", \
      "Names for this host that clients of the JSON API may use (default *: all)") \
    X(LISTEN_METRICS_URLS, "listen-metrics-urls", TEXT, SERVES, "URL,...", "Further addresses for metrics and health checks") \
    X(WAL_DIR, "wal-dir", TEXT, NEEDLESS, NULL, "the journal in --data-dir is the only data on disk") \
    X(SNAPSHOT_COUNT, "snapshot-count", NUMBER, NEEDLESS, NULL, "decree cuts the journal by its size, see --journal-bytes") \
    X(SNAPSHOT_CATCHUP_ENTRIES, "snapshot-catchup-entries", NUMBER, NEEDLESS, NULL, \
      "decree keeps a part of the journal for members that are behind") \
    X(EXPERIMENTAL_SNAPSHOT_CATCHUP_ENTRIES, "experimental-snapshot-catchup-entries", NUMBER, NEEDLESS, NULL, \
      "decree keeps a part of the journal for members that are behind") \
    X(MAX_SNAPSHOTS, "max-snapshots", NUMBER, NEEDLESS, NULL, "decree keeps a part of the journal for members that are behind") \
    X(MAX_WALS, "max-wals", NUMBER, NEEDLESS, NULL, "decree keeps a part of the journal for members that are behind") \
    X(INITIAL_ELECTION_TICK_ADVANCE, "initial-election-tick-advance", SWITCH, NEEDLESS, NULL, "decree has no election ticks") \
    X(BACKEND_BATCH_INTERVAL, "backend-batch-interval", TIME, NEEDLESS, NULL, "decree does not use bbolt") \
    X(BACKEND_BATCH_LIMIT, "backend-batch-limit", NUMBER, NEEDLESS, NULL, "decree does not use bbolt") \
    X(BACKEND_BBOLT_FREELIST_TYPE, "backend-bbolt-freelist-type", TEXT, NEEDLESS, NULL, "decree does not use bbolt") \
    X(EXPERIMENTAL_BACKEND_BBOLT_FREELIST_TYPE, "experimental-backend-bbolt-freelist-type", TEXT, NEEDLESS, NULL, \
      "decree does not use bbolt") \
    X(BOOTSTRAP_DEFRAG_THRESHOLD_MEGABYTES, "bootstrap-defrag-threshold-megabytes", NUMBER, NEEDLESS, NULL, \
      "decree does not use bbolt") \
    X(EXPERIMENTAL_BOOTSTRAP_DEFRAG_THRESHOLD_MEGABYTES, "experimental-bootstrap-defrag-threshold-megabytes", NUMBER, NEEDLESS, NULL, \
      "decree does not use bbolt") \
    X(EXPERIMENTAL_STOP_GRPC_SERVICE_ON_DEFRAG, "experimental-stop-grpc-service-on-defrag", SWITCH, NEEDLESS, NULL, \
      "decree does not use bbolt") \
    X(EXPERIMENTAL_TXN_MODE_WRITE_WITH_SHARED_BUFFER, "experimental-txn-mode-write-with-shared-buffer", SWITCH, NEEDLESS, NULL, \
      "decree does not use bbolt") \
    X(COMPACTION_BATCH_LIMIT, "compaction-batch-limit", NUMBER, NEEDLESS, NULL, "compaction runs between requests") \
    X(EXPERIMENTAL_COMPACTION_BATCH_LIMIT, "experimental-compaction-batch-limit", NUMBER, NEEDLESS, NULL, \
      "compaction runs between requests") \
    X(COMPACTION_SLEEP_INTERVAL, "compaction-sleep-interval", TIME, NEEDLESS, NULL, \
      "compaction runs between requests") \
    X(EXPERIMENTAL_COMPACTION_SLEEP_INTERVAL, "experimental-compaction-sleep-interval", TIME, NEEDLESS, NULL, \
      "compaction runs between requests") \
    X(MEMORY_MLOCK, "memory-mlock", SWITCH, NEEDLESS, NULL, "decree does not lock memory") \
    X(EXPERIMENTAL_MEMORY_MLOCK, "experimental-memory-mlock", SWITCH, NEEDLESS, NULL, "decree does not lock memory") \
    X(GRPC_KEEPALIVE_MIN_TIME, "grpc-keepalive-min-time", TIME, NEEDLESS, NULL, \
      "clients may ping at any rate, and TCP detects dead clients") \
    X(GRPC_KEEPALIVE_INTERVAL, "grpc-keepalive-interval", TIME, NEEDLESS, NULL, \
      "clients may ping at any rate, and TCP detects dead clients") \
    X(GRPC_KEEPALIVE_TIMEOUT, "grpc-keepalive-timeout", TIME, NEEDLESS, NULL, \
      "clients may ping at any rate, and TCP detects dead clients") \
    X(ENABLE_GRPC_GATEWAY, "enable-grpc-gateway", SWITCH, NEEDLESS, NULL, "the gateway is always on") \
    X(SOCKET_REUSE_PORT, "socket-reuse-port", SWITCH, NEEDLESS, NULL, "decree opens its sockets with the usual options") \
    X(SOCKET_REUSE_ADDRESS, "socket-reuse-address", SWITCH, NEEDLESS, NULL, "decree opens its sockets with the usual options") \
    X(RAFT_READ_TIMEOUT, "raft-read-timeout", TIME, NEEDLESS, NULL, "decree has its own protocol between members") \
    X(RAFT_WRITE_TIMEOUT, "raft-write-timeout", TIME, NEEDLESS, NULL, "decree has its own protocol between members") \
    X(FEATURE_GATES, "feature-gates", TEXT, SERVES, "GATE=BOOL,...", \
      "InitialCorruptCheck: serve clients only after the first comparison with the other members. CompactHashCheck: read the whole store for damage after each compaction") \
    X(DISCOVERY_DIAL_TIMEOUT, "discovery-dial-timeout", TIME, NEEDLESS, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_REQUEST_TIMEOUT, "discovery-request-timeout", TIME, NEEDLESS, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_KEEPALIVE_TIME, "discovery-keepalive-time", TIME, NEEDLESS, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_KEEPALIVE_TIMEOUT, "discovery-keepalive-timeout", TIME, NEEDLESS, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_INSECURE_TRANSPORT, "discovery-insecure-transport", SWITCH, NEEDLESS, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_INSECURE_SKIP_TLS_VERIFY, "discovery-insecure-skip-tls-verify", SWITCH, NEEDLESS, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(DISCOVERY_FALLBACK, "discovery-fallback", TEXT, NEEDLESS, NULL, \
      "--initial-cluster names the members; decree does not discover them") \
    X(PRE_VOTE, "pre-vote", SWITCH, NEEDLESS, NULL, "a returning member never disturbs the leader") \
    X(ENABLE_V2, "enable-v2", SWITCH, NEEDLESS, NULL, "decree does not support the v2 API") \
    X(V2_DEPRECATION, "v2-deprecation", TEXT, NEEDLESS, NULL, "decree does not support the v2 API") \
    X(ENABLE_PPROF, "enable-pprof", SWITCH, NEEDLESS, NULL, "decree has no Go code to profile") \
    X(METRICS, "metrics", TEXT, NEEDLESS, NULL, "decree always serves all metrics") \
    X(LOGGER, "logger", TEXT, NEEDLESS, NULL, "decree has one logger, which writes to standard error") \
    X(LOG_PACKAGE_LEVELS, "log-package-levels", TEXT, NEEDLESS, NULL, \
      "decree has one logger, which writes to standard error") \
    X(LOG_ROTATION_CONFIG_JSON, "log-rotation-config-json", TEXT, NEEDLESS, NULL, \
      "decree has one logger, which writes to standard error") \
    X(LOG_OUTPUTS, "log-outputs", TEXT, NEEDLESS, NULL, "decree writes the log to standard error") \
    X(LOG_OUTPUT, "log-output", TEXT, NEEDLESS, NULL, "decree writes the log to standard error") \
    X(ENABLE_LOG_ROTATION, "enable-log-rotation", SWITCH, NEEDLESS, NULL, "decree writes the log to standard error") \
    X(WARNING_APPLY_DURATION, "warning-apply-duration", TIME, NEEDLESS, NULL, \
      "decree does not log single slow requests") \
    X(EXPERIMENTAL_WARNING_APPLY_DURATION, "experimental-warning-apply-duration", TIME, NEEDLESS, NULL, \
      "decree does not log single slow requests") \
    X(WARNING_UNARY_REQUEST_DURATION, "warning-unary-request-duration", TIME, NEEDLESS, NULL, \
      "decree does not log single slow requests") \
    X(EXPERIMENTAL_WARNING_UNARY_REQUEST_DURATION, "experimental-warning-unary-request-duration", TIME, NEEDLESS, NULL, \
      "decree does not log single slow requests") \
    X(ENABLE_DISTRIBUTED_TRACING, "enable-distributed-tracing", SWITCH, NEEDLESS, NULL, "decree does not trace requests") \
    X(DISTRIBUTED_TRACING_ADDRESS, "distributed-tracing-address", TEXT, NEEDLESS, NULL, "decree does not trace requests") \
    X(DISTRIBUTED_TRACING_SERVICE_NAME, "distributed-tracing-service-name", TEXT, NEEDLESS, NULL, \
      "decree does not trace requests") \
    X(DISTRIBUTED_TRACING_INSTANCE_ID, "distributed-tracing-instance-id", TEXT, NEEDLESS, NULL, \
      "decree does not trace requests") \
    X(DISTRIBUTED_TRACING_SAMPLING_RATE, "distributed-tracing-sampling-rate", NUMBER, NEEDLESS, NULL, \
      "decree does not trace requests") \
    X(CORRUPT_CHECK_TIME, "corrupt-check-time", TIME, SERVES, "TIME", \
      "Read the whole store for damage once in this time, also under load. Members always compare their stores") \
    X(COMPACT_HASH_CHECK_TIME, "compact-hash-check-time", TIME, SERVES, NULL, \
      "With the gate CompactHashCheck: read the whole store within this time after a compaction (default 1m)") \
    X(DOWNGRADE_CHECK_TIME, "downgrade-check-time", TIME, NEEDLESS, NULL, "decree has no downgrades") \
    X(EXPERIMENTAL_ENABLE_DISTRIBUTED_TRACING, "experimental-enable-distributed-tracing", SWITCH, NEEDLESS, NULL, \
      "decree does not trace requests") \
    X(EXPERIMENTAL_DISTRIBUTED_TRACING_ADDRESS, "experimental-distributed-tracing-address", TEXT, NEEDLESS, NULL, \
      "decree does not trace requests") \
    X(EXPERIMENTAL_DISTRIBUTED_TRACING_SERVICE_NAME, "experimental-distributed-tracing-service-name", TEXT, NEEDLESS, NULL, \
      "decree does not trace requests") \
    X(EXPERIMENTAL_DISTRIBUTED_TRACING_INSTANCE_ID, "experimental-distributed-tracing-instance-id", TEXT, NEEDLESS, NULL, \
      "decree does not trace requests") \
    X(EXPERIMENTAL_DISTRIBUTED_TRACING_SAMPLING_RATE, "experimental-distributed-tracing-sampling-rate", NUMBER, NEEDLESS, NULL, \
      "decree does not trace requests") \
    X(EXPERIMENTAL_CORRUPT_CHECK_TIME, "experimental-corrupt-check-time", TIME, SERVES, NULL, \
      "The older name of --corrupt-check-time") \
    X(EXPERIMENTAL_COMPACT_HASH_CHECK_TIME, "experimental-compact-hash-check-time", TIME, SERVES, NULL, \
      "The older name of --compact-hash-check-time") \
    X(EXPERIMENTAL_DOWNGRADE_CHECK_TIME, "experimental-downgrade-check-time", TIME, NEEDLESS, NULL, \
      "decree has no downgrades") \
    X(EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED, "experimental-compact-hash-check-enabled", SWITCH, SERVES, NULL, \
      "The older form of the gate CompactHashCheck") \
    X(EXPERIMENTAL_INITIAL_CORRUPT_CHECK, "experimental-initial-corrupt-check", SWITCH, SERVES, NULL, \
      "The older form of the gate InitialCorruptCheck") \
    X(EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT, "experimental-enable-lease-checkpoint", SWITCH, NEEDLESS, NULL, \
      "decree always stores the remaining time of leases") \
    X(EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT_PERSIST, "experimental-enable-lease-checkpoint-persist", SWITCH, NEEDLESS, NULL, \
      "decree always stores the remaining time of leases") \
    X(NEXT_CLUSTER_VERSION_COMPATIBLE, "next-cluster-version-compatible", SWITCH, NEEDLESS, NULL, \
      "decree has no downgrades") \
    X(CLUSTER_ACTIVE_SIZE, "cluster-active-size", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(CLUSTER_REMOVE_DELAY, "cluster-remove-delay", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(CLUSTER_SYNC_INTERVAL, "cluster-sync-interval", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(FORCE, "force", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(MAX_RESULT_BUFFER, "max-result-buffer", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(MAX_RETRY_ATTEMPTS, "max-retry-attempts", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(PEER_ELECTION_TIMEOUT, "peer-election-timeout", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(PEER_HEARTBEAT_INTERVAL, "peer-heartbeat-interval", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(RETRY_INTERVAL, "retry-interval", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(SNAPSHOT, "snapshot", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(V, "v", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(VV, "vv", OBSOLETE, NEEDLESS, NULL, "etcd ignores it too") \
    X(PROXY, "proxy", TEXT, REFUSED, NULL, "decree has no proxy for the v2 API") \
    X(PROXY_FAILURE_WAIT, "proxy-failure-wait", NUMBER, NEEDLESS, NULL, "decree has no proxy for the v2 API") \
    X(PROXY_REFRESH_INTERVAL, "proxy-refresh-interval", NUMBER, NEEDLESS, NULL, "decree has no proxy for the v2 API") \
    X(PROXY_DIAL_TIMEOUT, "proxy-dial-timeout", NUMBER, NEEDLESS, NULL, "decree has no proxy for the v2 API") \
    X(PROXY_WRITE_TIMEOUT, "proxy-write-timeout", NUMBER, NEEDLESS, NULL, "decree has no proxy for the v2 API") \
    X(PROXY_READ_TIMEOUT, "proxy-read-timeout", NUMBER, NEEDLESS, NULL, "decree has no proxy for the v2 API")
/* clang-format on */

#endif
