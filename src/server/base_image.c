/* SPDX-License-Identifier: MIT */
/* base_image.c -- reads the file base.snapshot of a restored data directory; see base_image.h. */
#include "base_image.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <decree/error.h>

#include "byte_buffer.h"
#include "checksum.h"
#include "image_format.h"
#include "kv_repair.h"
#include "sentence.h"
#include "slab_folder.h"

#define HEAD_BYTES 12u /* the magic and the version */
#define BASE_PORTION_BYTES ((size_t)64 << 10)
#define BASE_PATH_BYTES 4096u
#define REMEDY "; restore again, or replace this member"

/* Appends the file's contents to `bytes`, but stops once the buffer has at least `enough` bytes.
 * Returns 0 or an errno. */
static int read_base(const char *path, size_t enough, struct byte_buffer *bytes)
{
    FILE *file = fopen(path, "rb");
    int error = 0;

    if (file == NULL)
        return errno;
    while (error == 0 && bytes->size < enough && !feof(file)) {
        uint8_t *dest = byte_buffer_reserve(bytes, BASE_PORTION_BYTES);

        if (dest != NULL)
            byte_buffer_grew(bytes, fread(dest, 1, BASE_PORTION_BYTES, file));
        error = dest == NULL ? ENOMEM : ferror(file) ? EIO : 0;
    }
    (void)fclose(file);
    return error;
}

static enum base_form form_of_file(const char *path)
{
    struct byte_buffer head = {0};
    enum base_form form = BASE_IS_OTHER;

    if (read_base(path, HEAD_BYTES, &head) == 0 && head.size >= HEAD_BYTES &&
        memcmp(head.data, IMAGE_MAGIC, strlen(IMAGE_MAGIC)) == 0)
        form = image_get_u32(head.data + strlen(IMAGE_MAGIC)) == IMAGE_VERSION_LIST ? BASE_IS_LIST
                                                                                    : BASE_IS_IMAGE;
    byte_buffer_release(&head);
    return form;
}

enum base_form base_image_form(const char *data_dir)
{
    char path[BASE_PATH_BYTES];

    if (snprintf(path, sizeof(path), "%s/" SNAPSHOT_BASE_NAME, data_dir) >= (int)sizeof(path))
        return BASE_IS_OTHER;
    return form_of_file(path);
}

bool base_image_is_at(const char *path)
{
    return form_of_file(path) != BASE_IS_OTHER;
}

void base_image_write_tail(const uint8_t sum[static SHA256_BYTES],
                           uint8_t ret_tail[static BASE_IMAGE_TAIL_BYTES])
{
    struct writer writer;

    writer_init(&writer, ret_tail, BASE_IMAGE_TAIL_BYTES);
    write_u64(&writer, checksum(sum, SHA256_BYTES, 0));
    write_bytes(&writer, sum, SHA256_BYTES);
}

bool base_image_has_tail(const uint8_t *data, size_t size)
{
    uint8_t tail[BASE_IMAGE_TAIL_BYTES];

    if (size < sizeof(tail))
        return false;
    base_image_write_tail(data + size - SHA256_BYTES, tail);
    return memcmp(tail, data + size - sizeof(tail), sizeof(tail)) == 0;
}

static int fail_on_slab_file(const char *data_dir, uint64_t number, int read_error,
                             char *error_text)
{
    if (read_error != 0)
        return sentence_fail(error_text, DECREE_IO,
                             "cannot read the slab file %.400s/%016" PRIx64 ".slabs"
                             ": %s; remove the cause, and start again",
                             data_dir, number, strerror(read_error));
    return sentence_fail(error_text, DECREE_CORRUPT,
                         "%.400s/%016" PRIx64 ".slabs"
                         " is damaged or missing, and " SNAPSHOT_BASE_NAME " needs it" REMEDY,
                         data_dir, number);
}

static int explain(const char *path, const struct image_loader *loader, enum snapshot_error error,
                   char *error_text)
{
    uint64_t offset;
    const char *reason = image_loader_reason(loader, &offset);

    if (error == SNAPSHOT_NO_MEMORY)
        return sentence_explain(error_text, DECREE_NOMEM);
    if (error == SNAPSHOT_VERSION)
        return sentence_fail(error_text, DECREE_VERSION, "'%.500s': %s", path, reason);
    return sentence_fail(error_text, DECREE_CORRUPT,
                         "'%.500s' is damaged: %s, in the part that begins at byte %" PRIu64 REMEDY,
                         path, reason, offset);
}

static int load_image(const char *path, const char *data_dir, struct kv_bytes image,
                      const struct kv_options *options, struct kv **ret_kv, char *error_text)
{
    const struct unclaimed_file *unclaimed = &options->folder->unclaimed;
    struct image_loader *loader = image_loader_new(options);
    enum snapshot_error outcome;
    int error = 0;

    if (loader == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    outcome = image_loader_add(loader, image.data, image.size);
    if (outcome == SNAPSHOT_OK)
        outcome = image_loader_finish(loader, ret_kv);
    if (outcome != SNAPSHOT_OK)
        error = unclaimed->error > 0
                    ? fail_on_slab_file(data_dir, unclaimed->number, unclaimed->error, error_text)
                    : explain(path, loader, outcome, error_text);
    image_loader_free(loader);
    return error;
}

/* Splits the contents of base.snapshot. It copies the SHA-256 at the end to ret_sum, and returns
 * the saved store at the beginning. */
static struct kv_bytes take_tail(const struct byte_buffer *file,
                                 uint8_t ret_sum[static SHA256_BYTES])
{
    memcpy(ret_sum, file->data + file->size - SHA256_BYTES, SHA256_BYTES);
    return (struct kv_bytes){file->data, file->size - BASE_IMAGE_TAIL_BYTES};
}

int base_image_load(const char *path, const char *data_dir, const struct kv_options *options,
                    struct kv **ret_kv, uint8_t ret_sum[static SHA256_BYTES], char *error_text)
{
    struct byte_buffer bytes = {0};
    struct kv_damage damage;
    struct kv *kv = NULL;
    int error = read_base(path, SIZE_MAX, &bytes);

    if (error != 0)
        error = sentence_fail(error_text, error == ENOMEM ? DECREE_NOMEM : DECREE_IO,
                              "cannot read '%.500s': %s", path, strerror(error));
    else if (!base_image_has_tail(bytes.data, bytes.size))
        error = sentence_fail(error_text, DECREE_CORRUPT,
                              "'%.500s' is incomplete, or damaged at its end" REMEDY, path);
    else
        error = load_image(path, data_dir, take_tail(&bytes, ret_sum), options, &kv, error_text);
    byte_buffer_release(&bytes);
    if (error == 0 && !kv_is_complete(kv))
        error = kv_damage_next(kv, 0, &damage)
                    ? fail_on_slab_file(data_dir, damage.file, damage.read_error, error_text)
                    : sentence_explain(error_text, DECREE_CORRUPT);
    if (error != 0) {
        kv_free(kv);
        return error;
    }
    *ret_kv = kv;
    return 0;
}
