/* SPDX-License-Identifier: MIT */
/* admin_wire.h -- what the program decree and an embedded member say on the socket in its data directory.
 *
 * The library needs neither HTTP/2 nor Protocol Buffers for this. The program runs the server's services itself,
 * and these requests are their backend (cmd/embedded/embedded_backend.h).
 *
 * A connection carries one request. Its answer is one frame ADMIN_ANSWER, after any number of frames ADMIN_DATA.
 * Numbers are little-endian, or varints (v). A text is v size and bytes. Readers ignore further bytes of a body.
 *
 *     frame     0  1  enum admin_kind; none is the first byte of an HTTP request
 *               1  4  size of the body
 *
 *     ADMIN_LOOK, ADMIN_READ   no body
 *     ADMIN_CHANGE             v timeout in ms, v kind, v target, v flags: 1 learner, 2 auto_promote, 4 sets_quorums,
 *                              v v quorums, v count, and for each contact: text name, text host, v port, text urls
 *     ADMIN_HAND_OVER          v public id
 *     ADMIN_EXPORT             v the longest wait for a quorum or the machine, in ms
 *     ADMIN_DATA               the next bytes of the export
 *     ADMIN_ANSWER             v minus the error, text; v refusal of a change, v public id of an added member;
 *                              the fields of struct admin_view in their order, with the roster as a text; for each
 *                              of its members: v flags (admin_wire.c), v rank + 1, v applied, v side.behind
 */
#ifndef DECREE_ADMIN_ADMIN_WIRE_H
#define DECREE_ADMIN_ADMIN_WIRE_H

#include "byte_buffer.h"
#include "engine_members.h"
#include "sentence.h"

#define ADMIN_SOCKET_NAME "admin.sock"
#define ADMIN_FRAME_HEAD_BYTES 5u
#define ADMIN_REQUEST_BYTES_MAX (64u << 10)
#define ADMIN_FRAME_BYTES_MAX (1u << 20)

enum admin_kind {
    ADMIN_LOOK = 1,
    ADMIN_READ, /* is answered after a linearizable read */
    ADMIN_CHANGE,
    ADMIN_HAND_OVER,
    ADMIN_EXPORT,
    ADMIN_DATA,
    ADMIN_ANSWER
};

struct admin_request {
    enum admin_kind kind;
    uint64_t number; /* the timeout, or the new leader */
    struct roster_change change;
};

struct admin_outcome {
    int error;
    char text[SENTENCE_BYTES]; /* explains the error or the refusal */
    enum roster_refusal refusal;
    uint64_t added_id;
};

/* The cluster as a member sees it. */
struct admin_view {
    uint64_t member_id, leader_id; /* public ids */
    uint64_t round, decided, applied, journal_bytes, checkpoint_bytes;
    uint64_t end_reason; /* enum decree_fate; 0 while the member runs */
    char release[32], trouble[SENTENCE_BYTES], missing[SENTENCE_BYTES];
    struct roster roster;
    struct engine_progress progress[DECREE_MEMBERS_MAX]; /* in the roster's order */
};

void admin_frame_head_write(enum admin_kind kind, size_t size,
                            uint8_t data[static ADMIN_FRAME_HEAD_BYTES]);
uint32_t admin_frame_body_bytes(const uint8_t data[static ADMIN_FRAME_HEAD_BYTES]);

/* These append a whole frame. */
void admin_request_write(const struct admin_request *request, struct byte_buffer *out);
void admin_answer_write(const struct admin_outcome *outcome, const struct admin_view *view,
                        struct byte_buffer *out);

/* These read a whole, untrusted frame. They return false if it is invalid; the output is undefined then. */
bool admin_request_read(const uint8_t *data, size_t size, struct admin_request *request);
bool admin_answer_read(const uint8_t *data, size_t size, struct admin_outcome *outcome,
                       struct admin_view *view);

/* Writes a path of the socket that is short enough to bind or connect, while `folder` stays open. `data_dir` is the name
 * of that descriptor, and is used only without /proc. Returns false if it is too long. */
bool admin_socket_path(int folder, const char *data_dir, char *ret_path, size_t size);

#endif
