/* SPDX-License-Identifier: MIT */
/* etcd_wal.h -- reads the Raft log of a member of etcd, the files member/wal/SEQUENCE-INDEX.wal. The input is untrusted.
 *
 * A file is a sequence of frames, each with one record. Braces enclose a protobuf message, in which
 * each field follows its field number.
 *
 * FRAME, by offset and size
 *      0  7  size of the record, little-endian; 0: the file ends here
 *      7  1  0x80 plus the number of padding zeros behind the record, or 0 without padding
 *      8     the record {1 type, 2 CRC-32C of the data of all records so far, 3 data}
 *
 * DATA, by type
 *      1  identity   {1 member, 2 cluster}
 *      2  entry      {1 kind: 0 a request, else a change of members; 2 term, 3 index, 4 payload}
 *      3  state      {1 term, 2 vote, 3 commit}; the last one counts
 *      4  no data    the record begins a file, and has the CRC of the files before it
 *      5  snapshot   {1 index, 2 term}: the member has saved or received the state at this index
 *
 * A new entry replaces all entries with the same or a higher index.
 *
 * A bad record in the last file is taken as the end of the log if a crash can have torn it. That is
 * the case if it runs past the end of the file, or if one of its sectors has only zeros.
 *
 * The reader keeps the positions of the payloads, but not their bytes.
 */
#ifndef DECREE_ETCD_ETCD_WAL_H
#define DECREE_ETCD_ETCD_WAL_H

#include "bolt.h"
#include "crc32c.h"

enum etcd_entry_kind {
    ETCD_ENTRY_REQUEST = 1, /* a request of the v3 API */
    /* A change of members, with the fields {2 type, 3 member, 4 JSON}. The types, from 0, are add,
     * remove, update and add a learner. */
    ETCD_ENTRY_MEMBERS,
    /* A member publishes its name with the v2 API. The fields are
     * {3 "/0/members/ID/attributes", 4 JSON}. */
    ETCD_ENTRY_NAME_V2,
    /* A member publishes its name. In the request, protobuf field 1301 has the member's id in field
     * 1, and a message in field 2, whose field 1 is the name. */
    ETCD_ENTRY_NAME
};

struct etcd_wal_entry {
    uint64_t index;
    uint64_t at; /* the offset of the payload in its file */
    uint32_t size;
    /* The number of the entry's file, counted from 0 in the order of etcd_wal_add(). */
    uint32_t file;
    enum etcd_entry_kind kind;
};

struct etcd_wal_point {
    uint64_t index, term;
};

struct etcd_wal_points { /* sorted by index */
    struct etcd_wal_point *items;
    size_t count, capacity;
};

struct etcd_wal {
    uint64_t member_id, cluster_id;
    uint64_t commit;
    uint64_t first_index; /* the index of the first entry, or 0 in an empty log */
    struct etcd_wal_point last;
    struct etcd_wal_points snapshots; /* snapshots above `commit` are ignored */
    struct etcd_wal_points terms;     /* the first entry of each term */
    bool has_v2_keys;

    /* The database has applied the log up to this index. `entries` is sorted by index, and
     * leaves out the requests up to `applied`. */
    uint64_t applied;
    struct etcd_wal_entry *entries;
    size_t entry_count, entry_capacity;

    uint32_t file_count;
    /* The offset at which the last file ends. After CORRUPT, it is that of the bad frame. */
    uint64_t at;
    const char *reason; /* explains the error CORRUPT */
    struct crc32c crc;
    uint8_t *record;
    size_t record_capacity;
};

void etcd_wal_init(struct etcd_wal *wal, uint64_t applied);
void etcd_wal_release(struct etcd_wal *wal);

/* Reads the next file of etcd's Raft log. Errors: CORRUPT, NOMEM, and those of the file. */
[[nodiscard]] int etcd_wal_add(struct etcd_wal *wal, struct bolt_file file, bool is_last);

/* Returns the highest index of a committed snapshot, or 0 if there is no such snapshot. */
uint64_t etcd_wal_snapshot(const struct etcd_wal *wal);

/* Returns the term of the entry at this index, or 0 for an index before the log. */
uint64_t etcd_wal_term(const struct etcd_wal *wal, uint64_t index);

/* The owner of the log's files supplies this function, which reads an entry's payload. The bytes
 * are valid until the next call. It returns 0 or an error. */
struct etcd_payloads {
    void *context;
    int (*read)(void *context, const struct etcd_wal_entry *entry, struct kv_bytes *ret_payload);
};

/* These return the bytes or the value of the last field with this number in a message. If the
 * message lacks the field, the result is empty or 0. */
struct kv_bytes etcd_field_bytes(struct kv_bytes message, uint32_t field);
uint64_t etcd_field_number(struct kv_bytes message, uint32_t field);

#endif
