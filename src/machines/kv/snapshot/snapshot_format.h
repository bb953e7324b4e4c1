/* SPDX-License-Identifier: MIT */
/* snapshot_format.h -- encodes and decodes the pieces of a snapshot, as snapshot.h defines them.
 * Images, deltas and the backup reuse some of these pieces. */
#ifndef DECREE_KV_SNAPSHOT_FORMAT_H
#define DECREE_KV_SNAPSHOT_FORMAT_H

#include "bytes.h"
#include "snapshot.h"
#include "store.h"

#define SNAPSHOT_CHUNK_HEAD_BYTES 24u
#define SNAPSHOT_LEASE_BYTES 32u
#define SNAPSHOT_ALARM_BYTES 9u
/* The entries of one chunk have at most this size: a chunk that is nearly full, and then one last
 * entry. */
#define SNAPSHOT_ENTRIES_BYTES_MAX (SNAPSHOT_CHUNK_BYTES + 2ull * COMMAND_BYTES_MAX)
/* Larger numbers are refused, so that revisions can grow without overflow. */
#define SNAPSHOT_NUMBER_MAX ((int64_t)1 << 62)

enum snapshot_kind {
    SNAPSHOT_AUTH = 0, /* Chunks appear in a snapshot in the order of these kinds. */
    SNAPSHOT_MEMBERS,
    SNAPSHOT_ALARMS,
    SNAPSHOT_LEASES,
    SNAPSHOT_RECORDS,
    SNAPSHOT_END
};

struct chunk_head {
    uint32_t bytes, count;
    enum snapshot_kind kind;
    uint64_t checksum;
};

void snapshot_header_write(const struct snapshot_header *header, uint8_t *data);
enum snapshot_error snapshot_header_read(const uint8_t *data, struct snapshot_header *ret_header,
                                         const char **ret_reason);

/* These return the checksum of the header, and of a complete chunk. Each is the seed for the next
 * chunk. */
uint64_t snapshot_header_checksum(const uint8_t *data);
uint64_t snapshot_chunk_checksum(const uint8_t *chunk, uint64_t seed);

/* Writes the head of a chunk, with its checksum. */
void snapshot_chunk_write(uint8_t *chunk, uint32_t bytes, uint32_t count, enum snapshot_kind kind,
                          uint64_t seed);
/* Returns false if the bytes cannot be the head of a chunk. */
bool snapshot_chunk_read(const uint8_t *chunk, struct chunk_head *ret_head);

/* These measure and write the entry of a record. last_main is the main revision of the previous
 * record. */
size_t snapshot_record_size(const struct record *record, int64_t last_main);
void snapshot_record_write(struct writer *writer, const struct record *record, int64_t last_main);
/* Reads the entry of a record. Marks the reader as failed if the bytes are malformed. */
struct record snapshot_record_read(struct reader *reader, int64_t last_main);

void snapshot_lease_write(struct writer *writer, const struct snapshot_lease *lease);
struct snapshot_lease snapshot_lease_read(struct reader *reader);

struct snapshot_auth { /* all auth entries of a store */
    uint8_t *data;     /* the encoded entries; the owner frees them with free() */
    size_t size;
    uint64_t count;
};

/* Encodes the store's users and roles as entries. Returns false when out of memory. */
bool snapshot_auth_copy(const struct kv *kv, struct snapshot_auth *ret_auth);
size_t snapshot_auth_entry_size(const uint8_t *entry);

/* Reads an entry of users and roles. Returns false if a store with this auth revision cannot have
 * it. */
bool snapshot_auth_read(struct reader *reader, uint64_t revision, struct command_auth *ret_change,
                        uint64_t *ret_since);

/* Creates a writer for a snapshot without records, which becomes a part of an image. */
struct snapshot_writer *snapshot_writer_new_bare(const struct kv *kv);

/* Returns the size of the padding in the last chunk, if `bytes` bytes come before that chunk. */
uint32_t snapshot_padding(uint64_t bytes);

#endif
