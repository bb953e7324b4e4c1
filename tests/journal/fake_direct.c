/* SPDX-License-Identifier: MIT */
/* fake_direct.c -- see fake_direct.h. */
#include "fake_direct.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "checksum.h"
#include "fs_util.h"

struct fs_appender {
    struct fake_direct *fake;
    struct fs *fs;
    int file;
    uint64_t offset;
    size_t size;
    uint8_t bytes[FS_BEGIN_BYTES_MAX];
    /* A checksum of the bytes and the offset of the last write that ended with EAGAIN. */
    uint64_t refused_sum;
};

static bool fake_is_durable(struct fs *fs, const char *directory, char *ret_kind)
{
    (void)fs, (void)directory;
    memcpy(ret_kind, "fake", sizeof("fake"));
    return true;
}

static struct fs_appender *fake_create(struct fs *fs)
{
    struct fs_appender *appender = calloc(1, sizeof(*appender));

    assert(appender != NULL);
    appender->fake = (struct fake_direct *)fs;
    appender->fs = fs;
    appender->file = -1;
    return appender;
}

static void fake_detach(struct fs_appender *appender)
{
    assert(appender->size == 0);
    if (appender->file >= 0)
        appender->fs->ops->close(appender->fs, appender->file);
    appender->file = -1;
}

static void fake_destroy(struct fs_appender *appender)
{
    fake_detach(appender);
    free(appender);
}

static int fake_attach(struct fs_appender *appender, const char *path, uint64_t offset,
                       uint64_t end)
{
    int error = atomic_exchange(&appender->fake->attach_error, 0);

    assert(offset <= end);
    (void)offset;
    fake_detach(appender);
    return error != 0 ? error
                      : appender->fs->ops->open(appender->fs, path, FS_OPEN_WRITE, &appender->file);
}

static void fake_stage(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                       uint64_t offset)
{
    assert(appender->size == 0);
    appender->offset = offset;
    for (size_t i = 0; i < count; i++) {
        assert(appender->size + pieces[i].iov_len <= sizeof(appender->bytes));
        memcpy(appender->bytes + appender->size, pieces[i].iov_base, pieces[i].iov_len);
        appender->size += pieces[i].iov_len;
    }
}

static int fake_finish(struct fs_appender *appender, int error)
{
    size_t size = error == 0 ? appender->size : appender->size / 2;
    int result = fs_write_all(appender->fs, appender->file, appender->bytes, size,
                              appender->offset);
    uint64_t sum = checksum(appender->bytes, appender->size, appender->offset);

    if (sum == appender->refused_sum)
        atomic_fetch_add(&appender->fake->repeats, 1);
    appender->refused_sum = error == -EAGAIN ? sum : 0;
    appender->size = 0;
    if (result == 0 && error == 0)
        return appender->fs->ops->sync(appender->fs, appender->file);
    return result != 0 ? result : error;
}

static int fake_write(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                      uint64_t offset)
{
    fake_stage(appender, pieces, count, offset);
    return fake_finish(appender, atomic_exchange(&appender->fake->write_error, 0));
}

static int fake_begin(struct fs_appender *appender, const struct iovec *pieces, size_t count,
                      uint64_t offset, int)
{
    appender->fake->begins++;
    if (appender->fake->begin_error != 0)
        return appender->fake->begin_error;
    fake_stage(appender, pieces, count, offset);
    appender->fake->is_begun = true;
    return 0;
}

static int fake_end(struct fs_appender *appender, bool wait)
{
    int outcome = appender->fake->outcome;

    assert(appender->fake->is_begun);
    if (outcome == -EINPROGRESS && !wait)
        return outcome;
    appender->fake->is_begun = false;
    appender->fake->outcome = 0;
    return fake_finish(appender, outcome == -EINPROGRESS ? 0 : outcome);
}

void fake_direct_init(struct fake_direct *fake, struct fake_disk *disk)
{
    static const struct fs_direct_ops direct = {.is_durable = fake_is_durable,
                                                .create = fake_create,
                                                .destroy = fake_destroy,
                                                .attach = fake_attach,
                                                .write = fake_write,
                                                .begin = fake_begin,
                                                .end = fake_end,
                                                .fill = fs_write_zeros};

    memset(fake, 0, sizeof(*fake));
    gated_fs_init(&fake->gated, disk);
    fake->ops = *fake->gated.fs.ops;
    fake->ops.direct = &direct;
    fake->gated.fs.ops = &fake->ops;
}
