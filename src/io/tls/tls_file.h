/* SPDX-License-Identifier: MIT */
/* tls_file.h -- reads a file with certificates or keys into memory. Any thread may do that. */
#ifndef DECREE_TLS_TLS_FILE_H
#define DECREE_TLS_TLS_FILE_H

#include <openssl/buffer.h>

#define TLS_FILE_BYTES_MAX (16u << 20)

struct tls_file {
    const char *role; /* names the file's purpose in messages, such as "key file" */
    const char *path;
    BUF_MEM *contents;
    bool is_pipe;        /* a pipe cannot be read again */
    bool may_have_flaws; /* damaged PEM blocks may be skipped; see tls_items_decode() */
    bool skips_keys;     /* certificates get no public keys; see tls_items_complete() */
};

/* Reads the file. The caller sets role and path, and releases the file even after a failure. Waits
 * for the writer of a pipe if allows_pipe is set. Errors: INVALID, IO, NOMEM. */
[[nodiscard]] int tls_file_read(struct tls_file *file, bool allows_pipe, char *error_text);

/* From now on, caches the contents of each pipe until the process ends, so that its path can be
 * read more than once. A program calls this before it starts threads. The library never calls it,
 * because the embedding program may reuse a path such as /dev/fd/3 for another pipe. */
void tls_file_keep_pipes(void);

/* Copies the contents of a file that was read before. Errors: NOMEM. */
[[nodiscard]] int tls_file_copy(struct tls_file *file, const struct tls_file *original,
                                char *error_text);

/* Wipes and frees the file's contents. */
void tls_file_release(struct tls_file *file);

/* Writes an error text into error_text, a buffer of SENTENCE_BYTES, and returns INVALID. The text
 * begins with the file's role and path, such as "the key file a.pem ", and the formatted text
 * follows. */
__attribute__((format(printf, 3, 4))) int tls_file_refuse(const struct tls_file *file,
                                                          char *error_text, const char *format,
                                                          ...);

#endif
