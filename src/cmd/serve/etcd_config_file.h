/* SPDX-License-Identifier: MIT */
/* etcd_config_file.h -- reads the file of --config-file, which has etcd's flags as YAML or JSON.
 *
 *     name: n1                       a flag without its dashes
 *     cipher-suites: [A, B]          the same as A,B
 *     peer-transport-security:       or client-transport-security
 *       cert-file: peer.pem          the same as --peer-cert-file
 *
 * A time may also be a number of nanoseconds.
 *
 * Two things are ignored with a warning: an unknown key, and a flag of etcd that is on the command line but not in the
 * file. If either concerns TLS, it is an error instead, because ignoring it would leave a port unprotected.
 */
#ifndef DECREE_CMD_ETCD_CONFIG_FILE_H
#define DECREE_CMD_ETCD_CONFIG_FILE_H

#include "serve_flags.h"

/* Reads the file into `flags`. As in etcd, its values replace all flags with etcd's names. Call
 * serve_flags_release() afterwards, even after an error. Errors: IO, INVALID, NOMEM; `sentence`
 * holds SENTENCE_BYTES. */
[[nodiscard]] int etcd_config_file_read(struct serve_flags *flags, const char *path,
                                        char *sentence);

/* Works like etcd_config_file_read() for the decoded text of a file. Both borrow `path`. */
[[nodiscard]] int etcd_config_file_parse(struct serve_flags *flags, const char *path,
                                         const char *text, char *sentence);

#endif
