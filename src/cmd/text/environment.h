/* SPDX-License-Identifier: MIT */
/* environment.h -- reads environment variables, and removes syntax that is left over from an
 * environment file.
 *
 * Programs that read such a file pass parts of its syntax on: `source` keeps the CR of a line end, `docker
 * --env-file` keeps quotes and blanks, systemd keeps a comment behind a value, and `env $(cat FILE)` keeps a byte
 * order mark before the first name. The environment itself stays unchanged. Results are valid until the process
 * ends, and any thread may ask.
 */
#ifndef DECREE_CMD_ENVIRONMENT_H
#define DECREE_CMD_ENVIRONMENT_H

#include <stddef.h>

/* Returns the value without blanks and quotes around it, and without " # comment". NULL if it is unset or empty.
 * A path that exists stays as it is. */
const char *environment_setting(const char *name);

/*
 * Returns the value without a final CR, or NULL if it is unset or empty. This is for passwords and
 * keys, where blanks and quotes may be intended.
 */
const char *environment_literal(const char *name);

/* Returns the name in an entry of environ, without blanks and a byte order mark around it. */
const char *environment_entry_name(const char *entry, size_t *ret_size);

#endif
