/* SPDX-License-Identifier: MIT */
/* tls_check.h -- checks a context's files for changes. It takes three steps, so that the slow one
 * can run off the loop.
 *
 *     tls_context_begin_check() --> tls_check_run(), on any thread --> tls_context_finish_check()
 */
#ifndef DECREE_TLS_TLS_CHECK_H
#define DECREE_TLS_TLS_CHECK_H

#include "sentence.h"
#include "tls_set.h"

#define TLS_FILE_COUNT 6u

struct tls_digest { /* A hash of all files, or of the error if reading them has failed. */
    uint8_t bytes[32];
};

/* TLS files that are pipes. They can be read only once, so their contents are kept from the first
 * check. */
struct tls_pipes {
    struct tls_file files[TLS_FILE_COUNT];
};

struct tls_check {
    const struct tls_rules *rules;
    struct tls_pipes *pipes;
    uint64_t number; /* identifies the check; it is 0 while the context is being opened */
    int64_t now;
    bool is_requested; /* the operator has asked for this check, and expects a log line */
    /* Build a new struct tls_set even if the files are unchanged. */
    bool must_build;
    bool takes_flaws;       /* damaged PEM blocks may be skipped; see tls_items_decode() */
    struct tls_digest seen; /* the digest of the last check */

    /* The remaining fields are the outcome of the check. It yields new certificates in `set`, or an
     * `error`, or neither if the files have not changed. */
    struct tls_digest digest;
    struct tls_set *set;
    const char *renewal_cause; /* why a new self-signed pair was made, or NULL */
    int error;
    char error_text[SENTENCE_BYTES];
};

void tls_context_begin_check(struct tls_context *context, int64_t now, bool is_requested,
                             struct tls_check *ret_check);

void tls_check_run(struct tls_check *check);

/* Installs the set that the check has built, or keeps the old one, and logs that. A check is
 * ignored if another one has begun since. */
void tls_context_finish_check(struct tls_context *context, struct tls_check *check);

bool tls_digest_equals(const struct tls_digest *digest, const struct tls_digest *other);

#endif
