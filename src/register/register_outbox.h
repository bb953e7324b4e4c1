/* SPDX-License-Identifier: MIT */
/* register_outbox.h -- collects the output of a register core: records, messages and answers.
 *
 *     proposer -- send --> [ to_acceptor ] --> acceptor              both of this node
 *                      \--> [ messages ] --> peers
 *
 *     acceptor -- reply --> [ held until its record is durable ] --> [ messages ] --> peers
 *                                                               \--> [ to_proposer ] --> proposer
 *
 * A held reply is sent unchanged. It states what was true when it was made, and later promises and
 * votes do not make that false.
 *
 * The outbox holds references on keys and values. It drops them at the first step after the owner
 * has taken the output. Adding to the outbox never fails, because register_outbox_reserve() reserves
 * the memory before each message or timer is handled.
 */
#ifndef DECREE_REGISTER_OUTBOX_H
#define DECREE_REGISTER_OUTBOX_H

#include <decree/register.h>

#include "membership.h"

/* The outbox counts as full when one turn has this many messages, or this many replies are held. */
#define REGISTER_OUTBOX_MESSAGES_MAX 65536u
/* The outbox also counts as full when the records that are not durable yet have this size. */
#define REGISTER_OUTBOX_WAITING_BYTES_MAX (UINT64_C(64) * 1024 * 1024)

struct queued_message { /* holds references on its key and value */
    struct decree_register_message message;
    struct decree_value *name;
    uint64_t record; /* the journal record that must be durable before the message leaves */
    uint64_t bytes;  /* the size of all records up to that one */
};

struct message_queue { /* first in, first out */
    struct queued_message *items;
    uint32_t first, count, capacity;
};

struct register_outbox_answer {
    struct decree_register_version one;
    /* If the answer has several versions, this array from malloc() holds them, and `one` is unused.
     * Otherwise it is NULL. */
    struct decree_register_version *many;
};

struct register_outbox {
    struct membership members;
    decree_node_id self;                           /* This node need not be among the members. */
    struct message_queue to_acceptor, to_proposer; /* messages between the roles of this node */
    struct message_queue held;
    struct decree_register_record *records;
    struct decree_register_message *messages;
    struct decree_value **names; /* the keys of the messages */
    struct decree_register_answer *answers;
    struct register_outbox_answer *answer_values;
    uint32_t record_count, message_count, answer_count;
    uint32_t record_capacity, message_capacity, name_capacity, answer_capacity,
        answer_value_capacity;
    uint64_t appended, persisted; /* the numbers of the last appended and the last durable record */
    uint64_t appended_bytes, durable_bytes;
    uint64_t wanted; /* the last record that a held reply or a copy waits for */
    bool taken;
};

void register_outbox_release(struct register_outbox *outbox);

/* Frees the message buffers that are empty. The next register_outbox_reserve() allocates them
 * again. */
void register_outbox_rest(struct register_outbox *outbox);

/* Drops the output that the core's caller has taken last. Call it before a step. */
void register_outbox_begin(struct register_outbox *outbox);

/* Makes room for one unit of work: all that a single message or timer can add. Returns false if
 * memory runs out. */
bool register_outbox_reserve(struct register_outbox *outbox);

/* Works like register_outbox_reserve(), with room for `count` more versions. Each gets a record,
 * and a message to every member. */
bool register_outbox_reserve_versions(struct register_outbox *outbox, uint32_t count);

/* Makes room for this many answers in all. Returns false if memory runs out. */
bool register_outbox_reserve_answers(struct register_outbox *outbox, uint32_t count);

/* Returns false while peers or the journal do not keep up: new messages should be refused. */
bool register_outbox_has_room(const struct register_outbox *outbox);

/* Appends a record and returns its number. The outbox takes over the reference on bytes. */
uint64_t register_outbox_record(struct register_outbox *outbox, struct decree_value *bytes);

/* Sends a message of this node's proposer to a member, which may be this node. */
void register_outbox_send(struct register_outbox *outbox, struct decree_value *name,
                          const struct decree_register_message *message);

/* Sends an answer of this node's acceptor as soon as `record` is durable. If `record` is 0, the
 * answer is sent at once. */
void register_outbox_reply(struct register_outbox *outbox, struct decree_value *name,
                           const struct decree_register_message *message, uint64_t record);

/* Notes that the journal is durable up to this record. */
void register_outbox_persisted(struct register_outbox *outbox, uint64_t record);

/* Sends the oldest held reply whose record is durable. Returns false if there is none. */
bool register_outbox_release_held(struct register_outbox *outbox);

/* Takes the oldest message; the caller gets its references. Returns false if the queue is empty. */
bool message_queue_take(struct message_queue *queue, struct queued_message *ret_queued);
void queued_message_drop(struct queued_message *queued);

/* Sets the pointers from the answers to their values. The pointers are valid until the next
 * step. Call this when the owner takes the output. */
void register_outbox_show_answers(struct register_outbox *outbox);

/* Adds an answer for the caller to fill in. The caller stores the answer's values in
 * answer_values, at the same index as the answer. */
struct decree_register_answer *register_outbox_answer(struct register_outbox *outbox);

#endif
