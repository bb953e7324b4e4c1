/* SPDX-License-Identifier: MIT */
/* embedded_backend.h -- lets the commands treat an embedded member as a server.
 *
 *     command --> client --gRPC--> the server's services --backend.h--> embedded_link.h --> the member
 *                                  on a thread of this process
 *
 * So the commands and the services are the same as for a server, and libdecree needs no gRPC for them.
 */
#ifndef DECREE_CMD_EMBEDDED_BACKEND_H
#define DECREE_CMD_EMBEDDED_BACKEND_H

#include <stdint.h>

/* Starts the services for the member in this folder, unless they run already. They run until the process ends.
 * *ret_path is their unix socket, which only this process can reach. Errors, explained in `error_text`: those
 * of embedded_link.h; IO. */
[[nodiscard]] int embedded_serve(const char *folder, uint64_t timeout_ms, const char **ret_path,
                                 char *error_text);

/* Returns true if the served member has ended, although its program still answers. */
bool embedded_has_ended(void);

#endif
