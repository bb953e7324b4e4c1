/* SPDX-License-Identifier: MIT */
/* kv_messages.h -- decodes the requests of etcdserverpb.KV into plain structs, and encodes its
 * responses, without protobuf-c.
 *
 * Field numbers are those of proto/rpc.proto and proto/kv.proto. Bytes in a request are borrowed
 * from its message.
 */
#ifndef DECREE_ETCD_KV_MESSAGES_H
#define DECREE_ETCD_KV_MESSAGES_H

#include "byte_buffer.h"
#include "etcd_errors.h"
#include "kv.h"
#include "protobuf_wire.h"

enum sort_order { SORT_NONE, SORT_ASCEND, SORT_DESCEND };
enum sort_target { SORT_KEY, SORT_VERSION, SORT_CREATE, SORT_MOD, SORT_VALUE };

struct range_request {
    struct kv_bytes key, range_end;
    int64_t limit, revision;
    int32_t sort_order, sort_target;
    bool serializable, keys_only, count_only;
    int64_t min_mod_revision, max_mod_revision, min_create_revision, max_create_revision;
};

struct put_request {
    struct kv_bytes key, value;
    int64_t lease;
    bool prev_kv, ignore_value, ignore_lease;
};

struct delete_range_request {
    struct kv_bytes key, range_end;
    bool prev_kv;
};

struct compaction_request {
    int64_t revision;
    bool physical;
};

struct response_header {
    uint64_t cluster_id, member_id;
    int64_t revision;
    uint64_t term;
};

/* These decode a request. They return false if the message is malformed. */
bool range_request_read(const uint8_t *message, size_t size, struct range_request *ret_request);
bool put_request_read(const uint8_t *message, size_t size, struct put_request *ret_request);
bool delete_range_request_read(const uint8_t *message, size_t size,
                               struct delete_range_request *ret_request);

bool compaction_request_read(const uint8_t *message, size_t size,
                             struct compaction_request *ret_request);

/* Appends the header, which is field 1 of every response. */
void response_header_write(struct byte_buffer *out, const struct response_header *header);

/* Appends the pair as an mvccpb.KeyValue in this field. With keys_only, the value is left out. */
void pair_write(struct byte_buffer *out, uint32_t field, const struct kv_pair *pair,
                bool keys_only);
size_t pair_written_size(const struct kv_pair *pair, bool keys_only);

/* These write a nested message for a field with a number from 1 to 15. Its body is whatever is
 * appended between the two calls. Pass the result of the first to the second. */
size_t message_begin(struct byte_buffer *out, uint32_t field);
void message_end(struct byte_buffer *out, size_t begun);

/* Appends a varint field, unless `number` is 0. `field` must be from 1 to 15. */
void number_write(struct byte_buffer *out, uint32_t field, uint64_t number);

/* These validate a request before it is executed. The checks, their order and their error texts are
 * etcd's. */
enum etcd_error check_range(const struct range_request *request);
enum etcd_error check_put(const struct put_request *request);
enum etcd_error check_delete_range(const struct delete_range_request *request);

#endif
