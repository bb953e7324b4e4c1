/* SPDX-License-Identifier: MIT */
/* fuzz_export.c -- fuzzes the file of an export, with the sessions and registers that found_from takes out of it.
 *
 * Input: the file. A refusal must be explained, and a file that is read must have given all of its bytes. Its annex must load
 * again after it is saved.
 */
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "annex.h"
#include "checksum.h"
#include "export_file.h"
#include "fuzz.h"
#include "register_backup.h"
#include "sentence.h"

struct taken {
    struct byte_buffer parts[EXPORT_SIDE + 1];
    enum export_part last;
    uint64_t bytes;
};

static int take_chunk(void *context, enum export_part part, const uint8_t *data, size_t size)
{
    struct taken *taken = context;

    assert(part >= taken->last && part <= EXPORT_SIDE);
    assert(size > 0 && size <= EXPORT_CHUNK_BYTES);
    byte_buffer_append(&taken->parts[part], data, size);
    taken->last = part;
    taken->bytes += EXPORT_CHUNK_HEAD_BYTES + size;
    return 0;
}

static void save_annex(const struct annex *annex, struct byte_buffer *out)
{
    uint8_t *data = malloc(annex_bytes_max(annex));
    struct writer writer;

    assert(data != nullptr);
    writer_init(&writer, data, annex_bytes_max(annex));
    annex_write(annex, &writer);
    assert(!writer.failed);
    byte_buffer_append(out, data, (size_t)(writer.at - data));
    free(data);
}

static bool take_annex(const struct byte_buffer *bytes)
{
    struct annex annex = {}, again = {};
    struct byte_buffer saved = {};
    bool is_valid = bytes->size == 0 || annex_read(&annex, bytes->data, bytes->size) == 0;

    if (is_valid) {
        int error;

        save_annex(&annex, &saved);
        error = annex_read(&again, saved.data, saved.size);
        assert(error == 0 && annex_digest(&again) == annex_digest(&annex));
    }
    byte_buffer_release(&saved);
    annex_release(&annex);
    annex_release(&again);
    return is_valid;
}

static bool take_registers(const struct byte_buffer *bytes)
{
    struct register_seeding *seeding = register_seeding_new(nullptr);
    struct register_totals totals;
    bool is_valid = bytes->size == 0 ||
                    (register_seeding_add(seeding, bytes->data, bytes->size) == 0 &&
                     register_seeding_end(seeding, &totals));

    register_seeding_free(seeding);
    return is_valid;
}

static bool take_file(const char *path, size_t size)
{
    struct taken taken = {.last = EXPORT_ANNEX};
    char error_text[SENTENCE_BYTES] = "";
    struct export_file file;
    int error = export_file_read(path, take_chunk, &taken, &file, error_text);
    bool is_valid = error == 0;

    assert(export_file_is(path) == (error != DECREE_INVALID));
    assert(is_valid || strstr(error_text, path) != nullptr);
    if (is_valid) {
        assert(file.bytes == size);
        assert(size ==
               EXPORT_HEAD_BYTES + taken.bytes + EXPORT_CHUNK_HEAD_BYTES + EXPORT_SUM_BYTES);
        assert(export_file_explain_kept(path, &file.head) == nullptr);
        is_valid = take_annex(&taken.parts[EXPORT_ANNEX]);
        is_valid &= take_registers(&taken.parts[EXPORT_SIDE]);
    }
    for (size_t i = 0; i < FUZZ_COUNT(taken.parts); i++)
        byte_buffer_release(&taken.parts[i]);
    return is_valid;
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    int descriptor = memfd_create("export", MFD_CLOEXEC);
    ssize_t written = write(descriptor, data, size);
    char path[32];
    bool is_valid;

    assert(written == (ssize_t)size);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", descriptor);
    is_valid = take_file(path, size);
    (void)close(descriptor);
    return is_valid;
}

/* ---- seeds ---- */

static void add_number(struct byte_buffer *out, uint64_t number, size_t size)
{
    uint8_t bytes[sizeof(number)];
    struct writer writer;

    writer_init(&writer, bytes, sizeof(bytes));
    write_u64(&writer, number);
    byte_buffer_append(out, bytes, size);
}

static void make_annex(struct byte_buffer *out)
{
    struct annex annex = {.now_ms = UINT64_C(1800000000000)};

    for (uint64_t id = 1; id <= 3; id++) {
        struct decree_request_id request = {id, id};
        struct session_cell cell;

        if (sessions_open(&annex.sessions, id, 2) != 0 ||
            sessions_admit(annex.sessions, request, (const uint8_t *)"add", 3, &cell) != 0 ||
            answers_keep(&annex.answers, cell.place, request, "sum", 3) != 0)
            abort();
    }
    save_annex(&annex, out);
    annex_release(&annex);
}

static void make_part(enum export_part part, struct byte_buffer *out)
{
    static const char REGISTERS[] = "DREG\1\1\1\1\3key\2\1\3one\4\2\0";

    if (part == EXPORT_ANNEX) {
        make_annex(out);
    } else if (part == EXPORT_MACHINE) {
        byte_buffer_append(out, "the state", strlen("the state"));
    } else {
        byte_buffer_append(out, REGISTERS, sizeof(REGISTERS));
        add_number(out, checksum(out->data, out->size, 0), sizeof(uint64_t));
    }
}

static void add_chunks(struct byte_buffer *file, enum export_part part, size_t portion)
{
    struct byte_buffer bytes = {};

    make_part(part, &bytes);
    for (size_t at = 0; at < bytes.size; at += portion) {
        size_t size = bytes.size - at < portion ? bytes.size - at : portion;

        add_number(file, part, sizeof(uint32_t));
        add_number(file, size, sizeof(uint32_t));
        byte_buffer_append(file, bytes.data + at, size);
    }
    byte_buffer_release(&bytes);
}

/* Each bit of `choice` stands for a part, and the lowest for small chunks. */
void fuzz_make_seeds(void)
{
    for (unsigned choice = 0; choice < 2u << EXPORT_SIDE; choice++) {
        struct byte_buffer file = {};
        uint8_t head[EXPORT_HEAD_BYTES];

        export_head_write(&(struct export_head){.version = 1, .slot = choice, .cluster = 7}, head);
        byte_buffer_append(&file, head, sizeof(head));
        for (enum export_part part = EXPORT_ANNEX; part <= EXPORT_SIDE; part++)
            if ((choice >> part & 1) != 0)
                add_chunks(&file, part, choice % 2 != 0 ? 7 : EXPORT_CHUNK_BYTES);
        add_number(&file, 0, EXPORT_CHUNK_HEAD_BYTES);
        add_number(&file, checksum(file.data, file.size, 0), EXPORT_SUM_BYTES);
        fuzz_seed(&file);
        byte_buffer_release(&file);
    }
}
