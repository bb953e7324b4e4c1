/* SPDX-License-Identifier: MIT */
/* embedded_link.h -- sends one request to the member that runs in a data folder, inside another program
 * (admin_wire.h). The calls block. Each error is explained in link->outcome.text. */
#ifndef DECREE_CMD_EMBEDDED_LINK_H
#define DECREE_CMD_EMBEDDED_LINK_H

#include "admin_wire.h"

struct embedded_link {
    const char *folder; /* borrowed */
    bool is_late;       /* The member was silent for too long. */
    int socket;
    struct byte_buffer frame; /* the last one that has come, with its head */
    struct admin_outcome outcome;
};

/* Connects and sends. The member may then be silent for silence_ms at a time. Close the link after an error too.
 * Errors: CLOSED: no member runs there; REFUSED: this user may not ask it; NOMEM. */
[[nodiscard]] int embedded_link_open(struct embedded_link *link, const char *folder,
                                     const struct admin_request *request, uint64_t silence_ms);

/* Waits for the next frame. Returns 1 for ADMIN_DATA, and 0 for the answer, which is then in link->outcome and in `view`.
 * Errors: CLOSED, VERSION, NOMEM. */
[[nodiscard]] int embedded_link_receive(struct embedded_link *link, struct admin_view *view);

void embedded_link_close(struct embedded_link *link);

#endif
