/* SPDX-License-Identifier: MIT */
/* broadcast.h -- total order broadcast: every member delivers the same messages in the same order.
 *
 *     static void deliver(void *context, decree_node_id origin, const uint8_t *message, uint32_t size)
 *     {
 *         printf("from %u: %.*s\n", origin, (int)size, (const char *)message);
 *     }
 *
 *     struct decree_broadcast_options options = {
 *         .node = {.name = "n1", .cluster = "n1=127.0.0.1:7001,n2=127.0.0.1:7002", .data_dir = "n1"},
 *         .deliver = deliver,
 *     };
 *     decree_broadcast_open(&broadcast, &options, NULL);
 *     decree_broadcast_send(broadcast, "hello, paxos!", 13, NULL, NULL);
 *
 * These properties hold although messages are lost, delayed or copied, and members are killed:
 *
 *   VALIDITY           the messages of a member that stays up are delivered, while a quorum is up
 *   UNIFORM AGREEMENT  if any member delivers a message, even one that dies at once, all deliver it
 *   TOTAL ORDER        all members deliver in the same order
 *   NO DUPLICATION     a message is delivered once
 *   NO CREATION        every delivered message was broadcast by the origin that it names
 *   FIFO PER ORIGIN    messages of one origin are delivered in the order in which it broadcast them
 *
 * Broadcast uses a node (node.h) whose log contains only messages. A message that loses its place
 * in the log to another is proposed again, and delivered once. If a member dies, the messages that
 * it had not delivered itself may be lost: all members deliver the same prefix of the messages that
 * it broadcast in that run.
 *
 * With a data_dir, a restarted member delivers all messages again, from the first on, so that the
 * program can rebuild its state. With without_data_dir, a member must not come back under its name
 * while the others run.
 *
 * A program whose state is large or old can save and load it instead (the optional functions of the
 * options). A restarted member then loads the last saved state, and delivers only the messages
 * behind it, and the journal does not grow for ever. A member that was away for long may load the
 * state of another while it runs. All members must have these functions, or none.
 */
#ifndef DECREE_BROADCAST_H
#define DECREE_BROADCAST_H

#include <decree/node.h>

#ifdef __cplusplus
extern "C" {
#endif

struct decree_broadcast;

/* Called once for each message, in the common order, on the loop thread. It must not block, and may
 * call decree_broadcast_send(). origin is the id of the member that broadcast the message; see
 * decree_node_self(). message is valid during the call. */
typedef void decree_deliver(void *context, decree_node_id origin, const uint8_t *message,
                            uint32_t size);

/* Called once for each message of this member, on the loop thread, after this member has delivered
 * it. error is 0, or LOST if decree_broadcast_close() or the end of the member came first: the others
 * may still deliver the message. */
typedef void decree_delivered(void *argument, int error);

struct decree_broadcast_options {
    struct decree_node_options node; /* machine is ignored */
    decree_deliver *deliver;         /* required */
    void *context;
    /* Optional, all or none: save and load what deliver has made of the messages. They work as those
     * of struct decree_machine (node.h), with this context; deliver takes the place of apply. */
    void *(*save_begin)(void *context);
    int (*save_next)(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size);
    void (*save_end)(void *context, void *save);
    void *(*load_begin)(void *context);
    int (*load_next)(void *context, void *load, const uint8_t *data, size_t size);
    int (*load_end)(void *context, void *load, bool accept);
};

/* Opens the node, and delivers the messages in its journal before it returns. Errors and
 * ret_error_text are those of decree_node_open(). */
int decree_broadcast_open(struct decree_broadcast **ret_broadcast,
                          const struct decree_broadcast_options *options, char **ret_error_text);

/* Broadcasts a message, which it copies. delivered may be NULL. Any thread may call this; messages
 * of one thread keep their order. After an error, delivered is not called:
 *   FULL       8192 messages or 64 MiB are under way; wait for a delivery
 *   TOO_LARGE  the message, with up to 26 bytes for its name, exceeds value_bytes_max
 *   CLOSED, NOMEM */
int decree_broadcast_send(struct decree_broadcast *broadcast, const void *message, size_t size,
                          decree_delivered *delivered, void *argument);

/* Calls done when this member has delivered every message that any member had delivered before this
 * call. If deliver maintains a state, done can read it linearizably. Any thread may call this. done
 * and the errors are those of decree_node_read(). */
int decree_broadcast_read(struct decree_broadcast *broadcast, decree_done *done, void *argument);

/* Returns this member's id, the origin of its messages. Any thread may call this. */
decree_node_id decree_broadcast_self(const struct decree_broadcast *broadcast);

/* Returns the node, for decree_node_members() and decree_node_change(). Do not propose to it or close
 * it. */
struct decree_node *decree_broadcast_node(struct decree_broadcast *broadcast);

/* Works as decree_node_status(). Any thread may call this. */
void decree_broadcast_status(struct decree_broadcast *broadcast, struct decree_status *ret_status);

/* Closes the node, completes messages under way with LOST, and frees the memory. Do not call this
 * from deliver or a completion. No other call may run meanwhile or later. NULL is allowed. */
void decree_broadcast_close(struct decree_broadcast *broadcast);

#ifdef __cplusplus
}
#endif

#endif
