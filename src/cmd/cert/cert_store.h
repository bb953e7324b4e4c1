/* SPDX-License-Identifier: MIT */
/* cert_store.h -- the folder of `decree cert`: two CAs, and a record of their certificates.
 *
 *     ca-keys.pem   certificate and key of the client CA, then of the peer CA. These two sign. During a
 *                   rotation two more follow, which are only trusted.
 *     issued.pem    the certificates that were issued and not revoked, the newest last; may be empty
 *     revoked.pem   the revoked certificates; may be empty
 *     ca.pem        the client CAs, for clients without a certificate
 *     NAME/         the files of one subject: a member or a client (cert_subject.h)
 *
 * Each file is replaced atomically, and an open store is locked. Functions that return int return 0, or an
 * error after they have written error_text. */
#ifndef DECREE_CMD_CERT_STORE_H
#define DECREE_CMD_CERT_STORE_H

#include <dirent.h>

#include <decree/error.h>

#include "sentence.h"
#include "tls_folder.h"
#include "tls_issue.h"

#define CERT_FOLDER_DEFAULT "certs"
/* The limit for the folder's path. It leaves room to append /NAME/FILE. */
#define CERT_FOLDER_BYTES_MAX (TLS_FOLDER_PATH_BYTES - 128u)

/* These are indexes into cert_store.cas. */
#define CERT_CLIENT_CA 0u
#define CERT_PEER_CA 1u
#define CERT_SIDES 2u

struct cert_path {
    char text[TLS_FOLDER_PATH_BYTES];
};

struct cert_store { /* the caller zeroes it and sets folder */
    const char *folder;
    DIR *lock;
    struct tls_pair cas[2 * CERT_SIDES];
    size_t ca_count;
    STACK_OF(X509) *issued, *revoked;
    char error_text[SENTENCE_BYTES];
};

[[nodiscard]] int cert_store_open(struct cert_store *store);

/* Opens an empty store, and writes no file yet. Fails if the folder holds a CA. */
[[nodiscard]] int cert_store_create(struct cert_store *store);

/* Deletes the files of a store that cert_store_create() has opened. */
void cert_store_discard(const struct cert_store *store);

/* Frees the store, and unlocks its folder. Call this after a failed open too. */
void cert_store_release(struct cert_store *store);

/* Appends a new client CA and a new peer CA, in memory only. They get a later start of validity
 * than the present CAs, which is how a rotation tells new from old. */
[[nodiscard]] int cert_store_add_cas(struct cert_store *store, int64_t lifetime_seconds);

[[nodiscard]] int cert_store_save_cas(struct cert_store *store);
[[nodiscard]] int cert_store_save_records(struct cert_store *store);

/* cert_store_export_cas() writes the trusted CAs of one side, clients or peers, to `path`.
 * cert_store_export_crls() writes the revocation lists of all CAs. */
[[nodiscard]] int cert_store_export_cas(struct cert_store *store, size_t side, const char *path);
[[nodiscard]] int cert_store_export_crls(struct cert_store *store, const char *path);

/* Returns FOLDER/name, or FOLDER/name/file. */
struct cert_path cert_store_path(const struct cert_store *store, const char *name,
                                 const char *file);
bool cert_store_has(const struct cert_store *store, const char *name, const char *file);

#define cert_store_refuse(store, ...) \
    sentence_fail((store)->error_text, DECREE_INVALID, __VA_ARGS__)

#endif
