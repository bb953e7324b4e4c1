/* SPDX-License-Identifier: MIT */
/* snapshot.h -- writes the whole store as a stream of bytes while the store stays in use, and reads such a
 * stream back.
 *
 *     writer:  new -> measure ... measure -> bytes() -> read ... read -> free
 *     loader:  new -> add ... add -> finish -> a kv
 *     reader:  the same without a store: checks the bytes, and passes their entries to a visitor
 *
 * A snapshot shows the store as it was at snapshot_writer_new(). That call copies the alarms, members and
 * users, and begins a kv_lease_walk(). The records up to its revision stay in the store, because compaction frees
 * nothing until the last writer is freed. So all the writer's work can be done in slices. Stores that applied the
 * same commands write the same bytes.
 *
 * Numbers are little-endian; a varint has 7 bits a byte, lowest first; a checksum is XXH3, 64 bits.
 *
 * HEADER
 *      0  8  "decreeK\n"
 *      8  4  version of the form: 3 if the store has a keyless change (kv_walk.h); else 2 if it ever had a user
 *            or a role; else 1
 *     12  4  zero
 *     16  8  bytes in all, a multiple of 512
 *     24  8  revision
 *     32  8  compacted: the oldest revision that can be read; -1 if there was no compaction
 *     40  8  grants and renewals of leases so far, see kv_lease_stamp()
 *     48  8  the stamp at which all leases were last renewed together
 *     56  8  number of members
 *     64  8  number of alarms
 *     72  8  number of leases
 *     80  8  number of records
 *     88  8  the auth revision: at least 2 in version 2, and at least 1 in version 3; version 1: zero
 *     96  8  number of auth entries; version 1: zero
 *    104  8  version 3: the revision of the keyless change; else zero
 *    112  8  kv_leapt_from(), or the revision if the store awaits a leap. Commit 26208fd3 is the first
 *            that writes it; earlier ones write zero, and ignore it
 *    120  8  checksum of bytes 0 to 119; seed 0
 *     Bytes 0 to 11 are the same in all versions. Commit 258a547 is the first that reads version 2, and
 *     commit 34131389 the first that reads version 3.
 *
 * CHUNK, one after the other until the end. A chunk is closed when it has SNAPSHOT_CHUNK_BYTES or
 * more, or after the last entry of its kind. A kind without entries has no chunk.
 *      0  4  bytes of its entries
 *      4  4  number of entries, at least 1
 *      8  1  kind: 0 auth, 1 members, 2 alarms, 3 leases, 4 records, 5 the end; in this order
 *      9  7  zero
 *     16  8  checksum of bytes 0 to 15 and of the entries. Its seed is the checksum of the previous
 *            chunk, or of the header for the first chunk. So a lost or repeated chunk is detected
 *     24     the entries, without gaps
 *
 * ENTRIES
 *     auth     4 bytes size, an auth command (command.h), 8 bytes: `since` of the user that it adds
 *              (kv_auth.h), else zero. The commands make the users anew: each role and its permissions,
 *              then each user and its roles, all sorted; then AUTH_ENABLE if authentication is on
 *     member   varint size, the command that reported it (command.h); in the order of first reports
 *     alarm    8 bytes member, 1 byte type; in the order of raising
 *     lease    8 bytes id, 8 granted, 8 remaining, 8 stamp; by id
 *     record   1 byte   1 a tombstone, 2 sub is not 0, 4 it overwrites something, 8 it has a lease
 *              varint   revision.main less that of the record before
 *              varint   revision.sub                  if 2
 *              varint   size of the key, then the key
 *              varint   main - create_revision        if 4; else they are the same
 *              varint   version                       if 4; else it is 1
 *              8 bytes  lease                         if 8
 *              varint   size of the value, then it    unless 1
 *              Records are sorted by revision. Compacted records are left out
 *     the end  one entry: zeros, up to the next multiple of 512
 *
 * LATER. Kinds can be added with another version of the form.
 */
#ifndef DECREE_KV_SNAPSHOT_H
#define DECREE_KV_SNAPSHOT_H

#include "kv.h"

#define SNAPSHOT_UNIT 512u /* The size of a snapshot is a multiple of this. */
#define SNAPSHOT_HEADER_BYTES 128u
#define SNAPSHOT_CHUNK_BYTES (32u << 10)

/* ---- writing ---- */

struct snapshot_writer;

/* Begins a snapshot of the store as it is now. kv is borrowed until snapshot_writer_free(), and
 * frees no memory until then. Copies the leases, which takes some 30 ns for each. Returns NULL when
 * out of memory. */
struct snapshot_writer *snapshot_writer_new(const struct kv *kv);
void snapshot_writer_free(struct snapshot_writer *writer); /* NULL is fine */

/* Does about a millisecond of the work of measuring the snapshot's size. Returns true if there is
 * more to do. */
bool snapshot_writer_measure(struct snapshot_writer *writer);

/* Returns the number of bytes that are not read yet. The snapshot must be measured. */
uint64_t snapshot_writer_left(const struct snapshot_writer *writer);

/* Writes the next bytes of a measured snapshot, up to size. Each call does a bounded amount of
 * work, so fewer bytes, or none, do not mean the end. Returns false when out of memory. */
bool snapshot_writer_read(struct snapshot_writer *writer, uint8_t *data, size_t size,
                          size_t *ret_size);

/* ---- reading ---- */

enum snapshot_error {
    SNAPSHOT_OK = 0,
    SNAPSHOT_NO_MEMORY,
    SNAPSHOT_FOREIGN, /* the bytes are no snapshot */
    SNAPSHOT_VERSION, /* a later release of decree has written it */
    SNAPSHOT_DAMAGED,
    SNAPSHOT_CUT_OFF /* the snapshot ends too early */
};

struct snapshot_header {
    uint64_t bytes;
    int64_t revision, compacted;
    uint64_t lease_stamp, leases_begun;
    uint64_t member_count, alarm_count, lease_count, record_count;
    uint64_t auth_revision, auth_count; /* In version 1 of the format, these are 1 and 0. */
    int64_t keyless, leapt_from;
    int64_t highest_version; /* This is not stored. A reader finds it in the records. */
};

/* Returns true if each counter of a completely read snapshot is in the lower half of its range.
 * Only then may a cluster begin from it, since a store that outgrows the range cannot be loaded. */
bool snapshot_can_grow(const struct snapshot_header *header);

struct snapshot_lease {
    int64_t id, granted, remaining;
    uint64_t stamp;
};

/* The reader calls these functions in the order of the bytes, and their arguments are borrowed for
 * the call. A function returns NULL, or a sentence that says what is wrong, which ends the reading.
 * Any function may be NULL. */
struct snapshot_visitor {
    void *context;
    const char *(*header)(void *context, const struct snapshot_header *header);
    const char *(*member)(void *context, const struct command_member *member);
    const char *(*alarm)(void *context, const struct kv_alarm *alarm);
    const char *(*lease)(void *context, const struct snapshot_lease *lease);
    const char *(*change)(void *context, const struct kv_change *change);
    const char *(*auth)(void *context, const struct command_auth *change, uint64_t since);
};

struct snapshot_reader;

/* Creates a reader, which checks a snapshot and passes its entries to the visitor. Returns NULL
 * when out of memory. */
struct snapshot_reader *snapshot_reader_new(const struct snapshot_visitor *visitor);
void snapshot_reader_free(struct snapshot_reader *reader); /* NULL is fine */

/* Takes the next bytes, which are untrusted. After an error it takes no more. Memory is allocated
 * only as bytes come. */
enum snapshot_error snapshot_reader_add(struct snapshot_reader *reader, const uint8_t *data,
                                        size_t size);

/* Call this after the last byte. Returns an error unless the snapshot was complete and valid. */
enum snapshot_error snapshot_reader_finish(struct snapshot_reader *reader);

/* After an error, returns what is wrong, and the offset of the header or chunk in which it was
 * found. */
const char *snapshot_reader_reason(const struct snapshot_reader *reader, uint64_t *ret_offset);

/* Returns the header of a snapshot that was read to its end without an error. */
const struct snapshot_header *snapshot_reader_header(const struct snapshot_reader *reader);

struct snapshot_loader;

/* Creates a loader, which builds a store with these options from a snapshot. Returns NULL when out
 * of memory. */
struct snapshot_loader *snapshot_loader_new(const struct kv_options *options);
void snapshot_loader_free(struct snapshot_loader *loader); /* NULL is fine */
enum snapshot_error snapshot_loader_add(struct snapshot_loader *loader, const uint8_t *data,
                                        size_t size);
enum snapshot_error snapshot_loader_finish(struct snapshot_loader *loader, struct kv **ret_kv);
const char *snapshot_loader_reason(const struct snapshot_loader *loader, uint64_t *ret_offset);
const struct snapshot_header *snapshot_loader_header(const struct snapshot_loader *loader);

#endif
