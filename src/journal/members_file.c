/* SPDX-License-Identifier: MIT */
/* members_file.c -- reads and replaces the file "members"; members_file.h has the layout. */
#include "members_file.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "aside.h"
#include "bytes.h"
#include "checksum.h"
#include "disk_journal_inside.h"
#include "salvage.h"

#define MEMBERS_MAGIC UINT64_C(0x0a4d656572636564) /* "decreeM\n" */
#define VERSION 1u
#define HEADER_BYTES ((size_t)16)
#define SUM_BYTES 8u
#define BLOCK_BYTES 4096u
#define FILE_BYTES_MAX ((size_t)64 << 20)

static int members_decode(const struct directory *directory, const uint8_t *data, size_t bytes,
                          struct decree_value **ret_contents)
{
    struct decree_value *contents;
    struct reader reader;
    uint32_t version, size;
    uint64_t magic, sum;

    reader_init(&reader, data, bytes);
    magic = read_u64(&reader);
    version = read_u32(&reader);
    size = read_u32(&reader);
    read_bytes(&reader, size);
    sum = read_u64(&reader);
    if (reader.failed || magic != MEMBERS_MAGIC || sum != checksum(data, HEADER_BYTES + size, 0))
        return store_error_set(directory->error, DECREE_CORRUPT, 0,
                               "%s/" MEMBERS_NAME " is damaged: both copies have a wrong checksum",
                               directory->path);
    if (version != VERSION)
        return store_error_set(directory->error, DECREE_VERSION, 0,
                               "%s/" MEMBERS_NAME " has version %" PRIu32
                               "; this program supports version %u",
                               directory->path, version, VERSION);
    contents = decree_value_copy(data + HEADER_BYTES, size);
    if (contents == NULL)
        return store_error_set(directory->error, DECREE_NOMEM, 0, "out of memory");
    *ret_contents = contents;
    return 0;
}

/* Finds out why neither half of the file has a right checksum. Returns the read error if a sector
 * is unreadable, and otherwise CORRUPT. */
static int members_find_cause(const struct directory *directory, const char *name)
{
    uint8_t *data;
    size_t size;
    int result = directory_read_all(directory, name, FILE_BYTES_MAX, &data, &size);

    if (result != 0)
        return result;
    free(data);
    return DECREE_CORRUPT;
}

int members_file_read_named(const struct directory *directory, const char *name,
                            struct decree_value **ret_contents)
{
    uint8_t *data;
    size_t size;
    int result = directory_read(directory, name, FILE_BYTES_MAX, &data, &size);

    if (result != 0)
        return result;
    result = members_decode(directory, data, size, ret_contents);
    if (result == DECREE_CORRUPT)
        result = members_decode(directory, data + size / 2, size / 2, ret_contents);
    free(data);
    return result == DECREE_CORRUPT ? members_find_cause(directory, name) : result;
}

int members_file_read(struct fs *fs, const char *directory, struct decree_value **ret_contents,
                      struct store_error *ret_error)
{
    struct directory files = {fs != NULL ? fs : fs_system(), directory, ret_error};
    struct identity identity = {.version = IDENTITY_VERSION};
    int result = directory_check_path(&files);

    /* A directory without an identity counts as having no file "members". Such a directory is
     * new or being erased, or else disk_journal_open() will refuse it. */
    if (result == 0)
        result = identity_read(files.fs, directory, &identity, ret_error);
    if (result == 0)
        result = members_file_read_named(&files, MEMBERS_NAME, ret_contents);
    if (result != DECREE_NOT_FOUND)
        return result;
    if (identity_has(&identity, IDENTITY_MEMBERS))
        return store_error_set(ret_error, DECREE_CORRUPT, 0,
                               "%s is damaged: its file " MEMBERS_NAME " is missing", directory);
    *ret_contents = NULL;
    return 0;
}

static void members_encode(const struct decree_value *contents, uint8_t *data, size_t bytes)
{
    struct writer writer;

    writer_init(&writer, data, bytes);
    write_u64(&writer, MEMBERS_MAGIC);
    write_u32(&writer, VERSION);
    write_u32(&writer, contents->size);
    write_bytes(&writer, contents->data, contents->size);
    write_u64(&writer, checksum(data, HEADER_BYTES + contents->size, 0));
    assert(!writer.failed);
}

int members_file_write(struct disk_journal *journal, const struct journal_members *members,
                       struct store_error *ret_error)
{
    struct directory directory = disk_journal_directory(journal, ret_error);
    size_t used = HEADER_BYTES + members->contents->size + SUM_BYTES;
    size_t half = (used + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
    uint8_t *data = calloc(2, half);
    int result;

    assert(2 * half <= FILE_BYTES_MAX);
    if (data == NULL)
        return store_error_set(ret_error, DECREE_NOMEM, 0, "out of memory");
    members_encode(members->contents, data, half);
    members_encode(members->contents, data + half, half);
    result = members->recovered ? aside_keep_all(&directory) : 0;
    if (result == 0)
        result = directory_replace(&directory, MEMBERS_NAME, data, 2 * half);
    free(data);
    if (result == 0)
        journal->has_written_members = true;
    if (result == 0 && members->binding)
        result = identity_add(journal->fs, journal->directory, &journal->identity, IDENTITY_MEMBERS,
                              ret_error);
    if (result == 0 && members->repaired)
        salvage_delete(journal);
    return result;
}
