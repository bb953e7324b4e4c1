/* SPDX-License-Identifier: MIT */
/* cert_subject.h -- issues, finds and revokes the certificates of one member or client, which is
 * their subject.
 *
 * A subject's certificates are listed in issued.pem or revoked.pem (cert_store.h). Its own files
 * are in a folder that tls_folder.h describes. The user may move that folder to the subject's
 * machine, because decree finds all subjects through these two lists.
 */
#ifndef DECREE_CMD_CERT_SUBJECT_H
#define DECREE_CMD_CERT_SUBJECT_H

#include "cert_store.h"
#include "tls_certificate.h"

/* X.509 limits the length of a common name. */
#define CERT_NAME_BYTES_MAX 63u
#define CERT_HOSTS_BYTES 4096u

struct cert_subject {
    char name[TLS_NAME_BYTES];
    bool is_member;
    /* If this is set, the certificate has no common name, and so names no user. `name` is then its
     * organizational unit. */
    bool is_no_user;
    char hosts[CERT_HOSTS_BYTES]; /* a member's hosts, separated by commas */
    int64_t start, end;
};

/* Returns a text that says why the name is invalid, or NULL if it is valid. */
const char *cert_name_fault(const char *name, bool is_member);

/* Appends a host unless the list has it. Returns false if the list is full. */
bool cert_hosts_add(char *hosts, size_t size, const char *host);

/*
 * Fills *ret_subject from the newest certificate for this name. It ignores case, as some file
 * systems do.
 */
bool cert_subject_find(const STACK_OF(X509) *record, const char *name,
                       struct cert_subject *ret_subject);

/* Calls `visit` for each member and client that is not revoked, until a call fails. `visit` may
 * issue certificates. */
[[nodiscard]] int cert_subjects_visit(struct cert_store *store,
                                      int (*visit)(struct cert_store *store,
                                                   const struct cert_subject *subject));

/* Fails if the name or the folder of a new subject is taken. */
[[nodiscard]] int cert_subject_check_new(struct cert_store *store, const char *name,
                                         bool is_member);

/* Makes new keys and certificates for a member or client, and writes all files of its folder. */
[[nodiscard]] int cert_subject_issue(struct cert_store *store, const struct cert_subject *subject);

/* Writes the trusted CAs and the revocation lists into the folder of a member or client. */
[[nodiscard]] int cert_subject_export_trust(struct cert_store *store,
                                            const struct cert_subject *subject);

/* Revokes all certificates that the name has had, and updates the folders of all members and
 * clients. */
[[nodiscard]] int cert_subject_revoke(struct cert_store *store, const char *name);

/* Deletes the folder that cert_subject_issue() has written, whole or in part. */
void cert_subject_discard(const struct cert_store *store, const char *name);

#endif
