/* SPDX-License-Identifier: MIT */
/* takeover_record.c -- see takeover_record.h. */
#include "takeover_record.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "checksum.h"
#include "directory.h"
#include "folder_layout.h"

#define RECORD_SIGN "decreeT\n"
#define RECORD_SIGN_BYTES 8u
#define RECORD_VERSION 1u
#define RECORD_FILE_BYTES_MAX (TAKEOVER_CLAIM_BYTES_MAX + TAKEOVER_VIEW_BYTES_MAX + 256)

int takeover_record_write(const struct takeover_record *record, const char *folder,
                          char *error_text)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    uint8_t *data = malloc(RECORD_FILE_BYTES_MAX);
    struct writer writer;
    int error;

    if (data == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    writer_init(&writer, data, RECORD_FILE_BYTES_MAX);
    write_bytes(&writer, RECORD_SIGN, RECORD_SIGN_BYTES);
    write_varint(&writer, RECORD_VERSION);
    write_varint(&writer, record->stamp.log_end);
    write_varint(&writer, record->stamp.log);
    write_varint(&writer, record->stamp.database);
    write_varint(&writer, record->role);
    write_varint(&writer, record->self_id);
    write_bytes(&writer, record->sum, TAKEOVER_SUM_BYTES);
    takeover_claim_write(&record->claim, &writer);
    takeover_view_write(&record->view, &writer);
    write_u64(&writer, checksum(data, (size_t)(writer.at - data), 0));
    assert(!writer.failed);
    error = directory_replace(&directory, TAKEOVER_RECORD_NAME, data, (size_t)(writer.at - data));
    free(data);
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

static int record_decode(struct takeover_record *record, const uint8_t *data, size_t size)
{
    struct reader reader;
    const uint8_t *sum;
    uint64_t role;

    if (size < RECORD_SIGN_BYTES + 8)
        return DECREE_CORRUPT;
    reader_init(&reader, data + size - 8, 8);
    if (read_u64(&reader) != checksum(data, size - 8, 0))
        return DECREE_CORRUPT;
    reader_init(&reader, data + RECORD_SIGN_BYTES, size - RECORD_SIGN_BYTES - 8);
    if (read_varint(&reader) != RECORD_VERSION)
        return DECREE_VERSION;
    record->stamp.log_end = read_varint(&reader);
    record->stamp.log = read_varint(&reader);
    record->stamp.database = read_varint(&reader);
    role = read_varint(&reader);
    record->self_id = read_varint(&reader);
    sum = read_bytes(&reader, TAKEOVER_SUM_BYTES);
    if (role < TAKEOVER_UNDECIDED || role > TAKEOVER_NEWCOMER ||
        !takeover_claim_read(&reader, &record->claim) ||
        !takeover_view_read(&reader, &record->view))
        return DECREE_CORRUPT;
    record->role = (enum takeover_role)role;
    memcpy(record->sum, sum, TAKEOVER_SUM_BYTES);
    return 0;
}

int takeover_record_read(struct takeover_record *record, const char *folder, char *error_text)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    uint8_t *data = NULL;
    size_t size = 0;
    int error = directory_check_path(&directory);

    if (error == 0)
        error = directory_read_all(&directory, TAKEOVER_RECORD_NAME, RECORD_FILE_BYTES_MAX, &data,
                                   &size);
    if (error != 0)
        return sentence_fail(error_text, error, "%s", failure.text);
    error = record_decode(record, data, size);
    free(data);
    return error == 0
               ? 0
               : sentence_fail(error_text, error, "%.1000s/" TAKEOVER_RECORD_NAME " is %s", folder,
                               error == DECREE_VERSION ? "from a later release" : "damaged");
}

void takeover_token(uint64_t etcd_cluster_id, char ret_token[static TAKEOVER_TOKEN_BYTES])
{
    (void)snprintf(ret_token, TAKEOVER_TOKEN_BYTES, "etcd-%" PRIx64, etcd_cluster_id);
}
