/* SPDX-License-Identifier: MIT */
/* tls_context.h -- certificates, keys and rules for the connections of one kind: clients, or members.
 *
 *     files --> tls_context_open() --> the present set --> each new handshake (channel.h)
 *           \-> tls_context_reload() -- whole and valid? --/
 *
 * A set is taken or refused as a whole, so a key that is replaced before its certificate does no harm.
 * Open connections keep the set that they began with.
 *
 * One thread at a time may use a context and its channels.
 */
#ifndef DECREE_TLS_TLS_CONTEXT_H
#define DECREE_TLS_TLS_CONTEXT_H

#include <stdbool.h>
#include <stdint.h>

#include "logger.h"

enum tls_version { TLS_VERSION_1_2 = 1, TLS_VERSION_1_3 };

struct tls_settings {  /* strings are copied; 0, NULL and empty strings take the default */
    const char *label; /* for log lines and metrics: "client" or "peer" */
    const char *cert_file, *key_file; /* needed to accept connections */
    const char *client_cert_file,
        *client_key_file; /* shown when connecting; default: the first pair */
    const char *ca_file;  /* default: the system's roots */
    const char *ca_label; /* names it in messages; default: its path */
    const char *crl_file;
    bool client_cert_auth;   /* accepting demands a certificate; a ca_file alone does so too */
    bool skip_verify;        /* connecting accepts any certificate */
    bool opens_expired;      /* expired certificates and CAs only cause a warning at the start */
    const char *server_name; /* connecting demands a certificate for it; default: for the host */
    /* Lists with commas. The certificate of an accepted connection must match one entry. */
    const char *allowed_common_names, *allowed_hostnames;
    const char *cipher_suites; /* of TLS 1.2, by Go's names, with commas */
    enum tls_version version_min, version_max;
    /* Instead of files: a self-signed pair in this folder, which is made and renewed when needed. */
    const char *auto_folder;
    const char *auto_hosts;      /* its names and addresses, with commas */
    uint32_t auto_years;         /* default 1 */
    const struct logger *logger; /* borrowed; may be NULL */
};

struct tls_context;

/* How a port accepts connections, or how a client makes them. All zero: without TLS. */
struct tls_policy {
    struct tls_context *context; /* borrowed until the last connection has closed */
    bool allows_plain;           /* connections without TLS are fine too */
};

/* The certificate or list that ends first among those of one role. The texts are borrowed until the files are read again. */
struct tls_ending {
    int64_t end, due; /* the log warns from the due time on; both are 0 if there is none */
    const char *name, *path;
};

struct tls_status {
    /* Seconds since 1970, of the certificate or list that ends first; 0: there is none. */
    int64_t certificate_expiry, ca_expiry, crl_expiry;
    struct tls_ending leaf, chain, ca, crl;
    bool is_refusing; /* the present files are unusable */
    uint64_t reloads, reloads_refused;
    uint64_t handshakes, resumed, handshakes_refused; /* accepted connections only */
    uint32_t handshakes_open;
    uint32_t plain_connections; /* open ones that allows_plain has let in */
};

/* Reads the files. error_text holds SENTENCE_BYTES, and names file and cause. Errors: INVALID, IO,
 * NOMEM. */
int tls_context_open(struct tls_context **ret_context, const struct tls_settings *settings,
                     char *error_text);

/* After its last channel has closed. NULL is fine. */
void tls_context_free(struct tls_context *context);

/* Reads the files again, and logs the outcome. Returns false if the old set stays because the new one
 * is unusable. */
bool tls_context_reload(struct tls_context *context);

void tls_context_status(const struct tls_context *context, struct tls_status *ret_status);

/* Returns true if the CA files of both contexts have a CA in common, or if one holds the issuer of a CA in
 * the other. */
bool tls_context_shares_ca(const struct tls_context *context, const struct tls_context *other);

#endif
