/* SPDX-License-Identifier: MIT */
/* environment.h -- reads environment variables, and refuses those with syntax that is left over from their file.
 *
 * `source` keeps the CR of a line end, `docker --env-file` keeps quotes and blanks, systemd keeps a comment behind a
 * value, and `env $(cat FILE)` keeps a byte order mark before the first name. Such a variable could name a new, empty
 * data directory, or lose a setting for TLS. So these functions print the cause, and end the process.
 */
#ifndef DECREE_CMD_ENVIRONMENT_H
#define DECREE_CMD_ENVIRONMENT_H

/* Returns the value, or NULL if it is unset or empty. A path that exists is never refused. */
const char *environment_setting(const char *name);

/* The same for passwords and keys, where blanks and quotes may be intended. Only a final CR is refused. */
const char *environment_literal(const char *name);

#endif
