/* SPDX-License-Identifier: MIT */
/* channel_inside.h -- shared by the files of channels.
 *
 *     channel.c            opening, reading, writing, failing, closing
 *     channel_handshake.c  the handshakes, with their order and their bounds
 *     channel_rotation.c   who still has a certificate of an old CA
 *
 *     NEW --a whole record--> QUEUED --> WORKING --> OPEN        any --> ENDED
 *      |                        ^           |         ^
 *      |                        +- WAITING -+         |
 *      +---------- no TLS, and allows_plain ----------+
 *
 * The owner is never called from within one of its own calls: channel_wake() defers that to the loop.
 */
#ifndef DECREE_TLS_CHANNEL_INSIDE_H
#define DECREE_TLS_CHANNEL_INSIDE_H

#include "ca_rotation.h"
#include "channel_tcp.h"
#include "channel_wire.h"
#include "linked_list.h"
#include "refusal_log.h"
#include "side_work.h"
#include "tls_session.h"

#define CHANNEL_READ_BYTES (128u * 1024)
/* Reads are small during the handshake, because their bytes are copied. */
#define CHANNEL_HANDSHAKE_READ_BYTES 8192u
#define CHANNEL_RECORD_BYTES 16384u
#define CHANNEL_JOBS 2u /* at most this many threads run handshakes at a time */
/* One job for a thread takes up to this many handshake steps. The loop can start jobs only
 * between its other work, so larger jobs keep the threads busy when the loop's turns are long. */
#define CHANNEL_JOB_STEPS_MAX 16u

#define CHANNEL_REVOKED "the certificate of the other side is revoked"
#define CHANNEL_BROKEN_OFF \
    "the other side has closed the connection during the TLS handshake; check that it trusts the CA and the names of this side's certificate"

enum channel_phase {
    CHANNEL_NEW = 1,
    CHANNEL_QUEUED,
    CHANNEL_WORKING,
    CHANNEL_WAITING,
    CHANNEL_OPEN,
    CHANNEL_ENDED
};

struct channel_tls {
    struct channel *channel;
    struct channel_group *group;
    struct list_link link; /* in the group's list for the phase */
    enum channel_phase phase;

    bool is_in_job; /* A handshake thread is using `session` and `wire`. */
    SSL *session;   /* NULL before the first step, and without TLS */
    struct channel_wire wire;

    uv_idle_t wake;
    /* The timer for the handshake. It is not closed while a handshake thread is using the
     * channel. */
    uv_timer_t timer;
    uint32_t open_handles;
    uv_close_cb closed;

    bool is_server, allows_plain, offers_http2;
    bool is_confirmed; /* the other side is known to have accepted the handshake */
    bool has_opened, handshake_failed;
    bool has_old_ca; /* The connection was accepted, and the other side's CA is old by now. */
    uint64_t began_ms, session_ms;
    struct list_link session_link;
    /* reports the end of the handshake; NULL once it was called */
    void (*connected)(struct channel *channel, int error);
    char address[CHANNEL_ADDRESS_BYTES];
    int error;
    char *reason; /* explains `error`; if NULL, libuv's text is used */

    uv_alloc_cb allocate;
    uv_read_cb read;  /* the owner's read callback; NULL while the owner does not read */
    uint64_t read_ms; /* the time of the turn in which wire.reads_left was last renewed */
    bool reads_socket, saw_end;
    size_t overhead_bytes; /* the bytes received since the last plaintext */

    uv_write_t send;
    uint8_t *sending; /* the buffer of `send`; NULL if the socket has taken all */
    /* The next byte that the owner writes must be skipped. It is encrypted already, but was
     * reported as not taken; see channel_try_piece(). */
    bool is_byte_ahead;
    uv_write_t *write; /* the owner's pending write, or NULL */
    uv_write_cb written;
    uv_buf_t *buffers; /* the buffers of `write` */
    size_t write_size, write_at;
    uv_shutdown_t *shutdown; /* the owner's shutdown, while earlier bytes are unsent */
    uv_shutdown_cb shut;
    bool is_shut;
};

enum channel_outcome { CHANNEL_STEP_WAITS = 1, CHANNEL_STEP_DONE, CHANNEL_STEP_FAILED };

struct channel_step {
    struct channel_tls *tls;
    enum channel_outcome outcome;
    char reason[TLS_REASON_BYTES];
};

struct channel_job {
    struct side_work work;
    uint32_t step_count; /* the number of `steps` in use; 0 if the job is free */
    struct side_thread thread;
    struct channel_step steps[CHANNEL_JOB_STEPS_MAX];
};

struct channel_limits {
    uint32_t handshake_ms;
    uint32_t handshakes_max; /* the limit for accepted connections that are not open yet */
    /* The limit for accepted connections that are not open yet, but have a TLS session. */
    uint32_t sessions_max;
    /* A TLS session younger than this is never dropped to make room for a new session. */
    uint32_t grace_ms;
};

struct channel_group {
    struct tls_context *context;
    struct tls_shared *shared;
    struct channel_limits limits;
    BIO_METHOD *method;
    struct list_link silent; /* channels in phase NEW; all lists have the oldest first */
    /* The channels in phase QUEUED. Those in first_steps have no TLS session yet, and those in
     * next_steps have one. */
    struct list_link first_steps, next_steps;
    struct list_link open; /* channels in phase OPEN that have TLS */
    /* Accepted channels that have a TLS session and are still in their handshake. They are linked
     * by session_link. */
    struct list_link sessions;
    uint32_t session_count;
    bool takes_newest;
    struct channel_job jobs[CHANNEL_JOBS];
    struct refusal_log refusals;
    struct old_ca_user old_ca_users[OLD_CA_USERS_MAX];
    struct byte_buffer encrypted;
    uint8_t gathered[CHANNEL_RECORD_BYTES];
    uint8_t received[CHANNEL_READ_BYTES];
};

static inline uint64_t channel_now_ms(const struct channel_tls *tls)
{
    return uv_now(tls->channel->tcp.loop);
}

/* These functions are in channel.c. */
[[nodiscard]] int channel_socket(const struct channel_tls *tls);
void channel_wake(struct channel_tls *tls);
void channel_fail(struct channel_tls *tls, int error, const char *reason); /* reason may be NULL */
void channel_leave_job(struct channel_tls *tls);
void channel_pace_reading(struct channel_tls *tls);
void channel_flush(struct channel_tls *tls);
void channel_send_last(struct channel_tls *tls);

/* These functions are in channel_handshake.c. */
void channel_handshake_begin(struct channel_tls *tls);
void channel_handshake_receive(struct channel_tls *tls, const uint8_t *bytes, ssize_t size);
void channel_handshake_refuse(struct channel_tls *tls, int error, const char *reason);
/* Returns the context's group of channels, or NULL when out of memory. */
struct channel_group *channel_group_of(struct tls_context *context);
void channel_group_move(struct channel_tls *tls, enum channel_phase phase);
void channel_group_log(const struct channel_tls *tls, const char *event, const char *reason);

/* These functions are in channel_rotation.c. */
void channel_rotation_on_handshake(struct channel_tls *tls);
void channel_rotation_on_reload(struct channel_group *group);

#endif
