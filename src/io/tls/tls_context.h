/* SPDX-License-Identifier: MIT */
/* tls_context.h -- certificates, keys and rules for the connections of one kind: clients, or members.
 *
 *     files --> tls_context_open() --> the present set --> each new handshake (channel.h)
 *           \-> tls_context_reload() -- whole and valid? --/
 *
 * A set is the contents of all files at one time. It is taken or refused as a whole. So if a key file
 * is replaced before its certificate, the old set simply stays in use until the two match. Open
 * connections keep the set that they began with.
 *
 * One thread at a time may use a context and its channels.
 */
#ifndef DECREE_TLS_TLS_CONTEXT_H
#define DECREE_TLS_TLS_CONTEXT_H

#include <stdint.h>

#include "logger.h"

enum tls_version { TLS_VERSION_1_2 = 1, TLS_VERSION_1_3 };

/* Strings are copied. 0, NULL and empty strings select the defaults. */
struct tls_settings {
    const char *label;                /* "client" or "peer", for log lines and metrics */
    const char *cert_file, *key_file; /* needed to accept connections */
    const char *client_cert_file,
        *client_key_file; /* presented when connecting; default: cert_file and key_file */
    const char *ca_file;  /* default: the system's roots */
    const char *ca_label; /* names the CA file in messages; default: its path */
    const char *crl_file;
    /* Accepted connections must present a certificate. A ca_file alone has that effect too. */
    bool client_cert_auth;
    bool skip_verify;   /* outgoing connections accept any certificate */
    bool opens_expired; /* expired certificates and CAs only cause a warning at the start */
    /* For a command, which only connects: a CA's key is decoded when a handshake needs it. */
    bool defers_ca_keys;
    /* The name that a server's certificate must have. The default is the host. */
    const char *server_name;
    /* Each of these fields is a comma-separated list. If a list is set, the certificate of an
     * accepted connection must match one of its entries. */
    const char *allowed_common_names, *allowed_hostnames;
    const char *cipher_suites; /* for TLS 1.2; Go's names, separated by commas */
    enum tls_version version_min, version_max;
    /* Instead of given files, the context can use a self-signed pair in this folder, which it makes
     * and renews when needed. */
    const char *auto_folder;
    const char *auto_hosts;      /* the names and addresses in that certificate, with commas */
    uint32_t auto_years;         /* how long that certificate is valid; default 1 */
    const struct logger *logger; /* borrowed; may be NULL */
};

struct tls_context;

/* Says whether a port accepts connections with TLS, or a client makes them with TLS. All zero means
 * no TLS. */
struct tls_policy {
    struct tls_context *context; /* borrowed until the last connection has closed */
    bool allows_plain;           /* connections without TLS are fine too */
};

/* Describes the certificate or revocation list that expires first in one group: the leaves,
 * their chains, the CAs or the CRLs. The texts are borrowed until the files are read again. */
struct tls_ending {
    /* `end` is the time of expiry, and `due` the time from which the log warns of it. Both are 0
     * if the group is empty. */
    int64_t end, due;
    const char *name, *path;
};

struct tls_status {
    /* The earliest expiry among this side's certificates, among the CAs, and among the CRLs, in
     * seconds since 1970. A field is 0 if there is nothing of its kind. */
    int64_t certificate_expiry, ca_expiry, crl_expiry;
    struct tls_ending leaf, chain, ca, crl;
    bool is_refusing; /* the files on disk are unusable, so older certificates stay in use */
    uint64_t reloads, reloads_refused;
    uint64_t handshakes, resumed, handshakes_refused; /* these count accepted connections only */
    uint32_t handshakes_open;
    uint32_t plain_connections; /* open connections that allows_plain has let in */
};

/* Reads the files, and creates a context. error_text has SENTENCE_BYTES, and gets the file and the
 * cause of an error. Errors: INVALID, IO, NOMEM. */
[[nodiscard]] int tls_context_open(struct tls_context **ret_context,
                                   const struct tls_settings *settings, char *error_text);

/* Frees a context. Call this after its last channel has closed. NULL is allowed. */
void tls_context_free(struct tls_context *context);

/* Reads the files again, and logs the outcome. Returns false if the old certificates stay because
 * the new files are unusable. */
bool tls_context_reload(struct tls_context *context);

void tls_context_status(const struct tls_context *context, struct tls_status *ret_status);

/* Returns true if the CA files of the two contexts have a CA in common, or if a CA in one file
 * has signed a CA in the other. */
bool tls_context_shares_ca(const struct tls_context *context, const struct tls_context *other);

#endif
