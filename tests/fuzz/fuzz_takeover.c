/* SPDX-License-Identifier: MIT */
/* fuzz_takeover.c -- fuzzes what a takeover reads besides the database: the log of etcd, and the
 * claims of other members. The kinds of parts are:
 *
 *     0 to 5   the data of a log record of this type; the fuzzer adds its frame and its CRC
 *     6        raw bytes of the log file
 *     7        the end of the file
 *     8        a claim
 *
 * The requests in the log are tried on a store, which they must not change.
 */
#include <stdlib.h>

#include "etcd_tail.h"
#include "fuzz.h"
#include "kv_build.h"
#include "protobuf_wire.h"
#include "takeover_plan.h"

#define FILES_MAX 3u
#define CLAIMS_MAX 3u
#define TEXT(text) (text), sizeof(text) - 1

enum { PART_RAW = 6, PART_NEXT_FILE, PART_CLAIM, PART_KINDS };

static struct input {
    struct byte_buffer files[FILES_MAX];
    uint32_t file, claim_count;
    struct crc32c crc;
    struct takeover_claim claims[CLAIMS_MAX];
} input;

static void add_record(unsigned type, const uint8_t *data, size_t size)
{
    uint8_t *frame = calloc(size + 48, 1);
    struct writer writer;
    size_t length;

    assert(frame != NULL);
    crc32c_add(&input.crc, data, size);
    writer_init(&writer, frame + 8, size + 32);
    wire_write_int(&writer, 1, type);
    wire_write_int(&writer, 2, input.crc.sum);
    wire_write_bytes(&writer, 3, (struct kv_bytes){data, size});
    length = (size_t)(writer.at - frame) - 8;
    writer_init(&writer, frame, 8);
    write_little(&writer, length, 7);
    write_u8(&writer, length % 8 == 0 ? 0 : (uint8_t)(0x88 - length % 8));
    byte_buffer_append(&input.files[input.file], frame, 8 + (length + 7) / 8 * 8);
    free(frame);
}

static bool add_claim(const uint8_t *data, size_t size)
{
    struct takeover_claim *claim = &input.claims[input.claim_count];
    struct reader reader;

    reader_init(&reader, data, size);
    if (input.claim_count == CLAIMS_MAX || !takeover_claim_read(&reader, claim) ||
        !takeover_key_sums_read(&reader, claim))
        return false;
    for (uint32_t i = 0; i < input.claim_count; i++)
        if (input.claims[i].member_id == claim->member_id)
            return false;
    input.claim_count++;
    return true;
}

static bool take_part(void *, unsigned kind, const uint8_t *data, size_t size)
{
    kind %= PART_KINDS;
    if (kind == PART_CLAIM)
        return add_claim(data, size);
    if (kind < PART_RAW)
        add_record(kind, data, size);
    else if (kind == PART_RAW && size > 0)
        byte_buffer_append(&input.files[input.file], data, size);
    else if (input.file + 1 < FILES_MAX)
        input.file++;
    return true;
}

static int read_file(void *context, uint64_t at, uint8_t *data, size_t size)
{
    const struct byte_buffer *file = context;

    assert(at <= file->size && size <= file->size - at);
    memcpy(data, file->data + at, size);
    return 0;
}

static int read_payload(void *, const struct etcd_wal_entry *entry, struct kv_bytes *ret_payload)
{
    assert(entry->file <= input.file && entry->at + entry->size <= input.files[entry->file].size);
    *ret_payload = (struct kv_bytes){input.files[entry->file].data + entry->at, entry->size};
    return 0;
}

static void try_requests(const struct etcd_wal *wal)
{
    const struct kv_change change = {
        .pair = {{(const uint8_t *)"a", 1}, {(const uint8_t *)"x", 1}, 2, 2, 1, 7}};
    struct kv *kv = kv_new(NULL);
    struct etcd_tail tail;

    assert(kv != NULL);
    kv_build_begin(kv, 2, -1);
    (void)kv_build_lease(kv, 7, 60);
    (void)kv_build_change(kv, &change);
    (void)kv_build_attach_leases(kv, 0);
    for (unsigned variant = 0; variant < 4; variant++) {
        const struct etcd_tail_options options = {.wal = wal,
                                                  .payloads = {NULL, read_payload},
                                                  .seems_closed = (variant & 1) != 0,
                                                  .position = {1, variant > 1, false, false},
                                                  .kv = kv};

        assert(etcd_tail_count(&options, &tail) == 0 && tail.committed <= tail.count);
        assert(tail.count == 0 || (tail.first > 1 && tail.last - tail.first >= tail.count - 1));
        assert(tail.last <= wal->last.index && kv_revision(kv) == 2);
    }
    kv_free(kv);
}

static void decide(void)
{
    const struct takeover_claim *claims[] = {&input.claims[0], &input.claims[1], &input.claims[2]};
    uint64_t ids[DECREE_MEMBERS_MAX];
    struct cluster_spec founders;
    struct takeover_plan plan;

    if (takeover_decide(claims, input.claim_count, false, &plan) != 0 || plan.digest == 0)
        return;
    takeover_founders(&plan.source->view, &founders, ids);
    assert(takeover_find(&plan.source->view, claims[0]->member_id) != NULL && founders.count > 0);
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct etcd_wal wal;
    bool is_whole;
    int error = 0;

    input.file = input.claim_count = 0;
    crc32c_init(&input.crc);
    is_whole = fuzz_each_part(data, size, take_part, NULL);
    etcd_wal_init(&wal, 1);
    for (uint32_t i = 0; error == 0 && i <= input.file; i++)
        error = etcd_wal_add(&wal,
                             (struct bolt_file){&input.files[i], input.files[i].size, read_file},
                             i == input.file);
    assert(error == 0 || wal.reason != NULL);
    if (error == 0)
        try_requests(&wal);
    if (input.claim_count > 0)
        decide();
    etcd_wal_release(&wal);
    for (uint32_t i = 0; i < FILES_MAX; i++) {
        byte_buffer_release(&input.files[i]);
        input.files[i] = (struct byte_buffer){0};
    }
    return is_whole && error == 0;
}

/* ---- seeds ---- */

static void seed_request(struct byte_buffer *seed, uint64_t index, const char *body, size_t size)
{
    uint8_t entry[128];
    struct writer writer;

    writer_init(&writer, entry, sizeof(entry));
    wire_write_int(&writer, 2, 1);
    wire_write_int(&writer, 3, index);
    wire_write_message_head(&writer, 4, size + 3);
    write_bytes(&writer, "\242\6\0", 3); /* the header */
    write_bytes(&writer, body, size);
    fuzz_add_part(seed, 2, entry, (size_t)(writer.at - entry));
}

static void seed_claim(struct byte_buffer *seed, uint64_t id)
{
    struct takeover_claim *claim = &input.claims[0];
    struct writer writer;
    uint8_t bytes[256];

    *claim = (struct takeover_claim){
        .member_id = id, .covered = id, .base_bytes = 544, .view = {2, {{.id = 1}, {.id = 2}}}};
    writer_init(&writer, bytes, sizeof(bytes));
    takeover_claim_write(claim, &writer);
    takeover_key_sums_write(claim, &writer);
    fuzz_add_part(seed, PART_CLAIM, bytes, (size_t)(writer.at - bytes));
}

void fuzz_make_seeds(void)
{
    struct byte_buffer seed = {0};

    fuzz_add_part(&seed, 4, TEXT(""));
    fuzz_add_part(&seed, 1, TEXT("\10\1\20\1"));
    fuzz_add_part(&seed, 5, TEXT("\10\1\20\1"));
    seed_request(&seed, 2, TEXT("\102\4\10\74\20\10")); /* a grant */
    seed_request(&seed, 3, TEXT("\112\2\10\10"));       /* its revocation */
    seed_request(&seed, 4, TEXT("\42\5\12\1b\30\10"));  /* a put with that lease */
    seed_request(&seed, 5,
                 TEXT("\62\21\12\10\20\3\32\1a\72\1y\22\5\22\3\12\1a")); /* a txn that fails */
    fuzz_add_part(&seed, PART_NEXT_FILE, TEXT(""));
    seed_request(&seed, 6, TEXT("\72\2\10\2"));  /* a compaction */
    seed_request(&seed, 7, TEXT("\52\3\12\1a")); /* a deletion */
    fuzz_add_part(&seed, 3, TEXT("\10\1\30\6"));
    seed_claim(&seed, 1);
    seed_claim(&seed, 2);
    fuzz_seed(&seed);
    byte_buffer_release(&seed);
}
