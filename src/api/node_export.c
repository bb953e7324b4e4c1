/* SPDX-License-Identifier: MIT */
/* node_export.c -- decree_node_export_wait(). The caller's thread fetches each piece from the loop thread, and
 * writes it. So the loop never waits for that disk. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "arithmetic.h"
#include "engine_export.h"
#include "export_file.h"
#include "fs_util.h"
#include "node_inside.h"
#include "node_members.h"
#include "node_wait.h"
#include "time_units.h"

#define EXPORTING_END_MS 1000u

struct exporting {
    struct decree_node *node;
    uint64_t ends_ms;
    char path[FS_PATH_MAX], part[FS_PATH_MAX + 16];
    int file;
    uint64_t bytes;
    struct export_head head;
    struct export_reader reader;
    int step;
    size_t size;
    char error_text[SENTENCE_BYTES];
    uint8_t data[EXPORT_PIECE_BYTES];
};

/* ---- on the loop thread ---- */

static void exporting_fetch(void *argument, void *)
{
    struct exporting *exporting = argument;

    exporting->step = host_export_read(node_members_of(exporting->node)->host, &exporting->reader,
                                       exporting->data, &exporting->size);
}

static void exporting_give_up(void *argument, void *)
{
    struct exporting *exporting = argument;

    host_export_end(node_members_of(exporting->node)->host, &exporting->reader);
}

/* ---- on the caller's thread ---- */

static uint64_t exporting_left_ms(const struct exporting *exporting)
{
    return exporting->ends_ms - min_u64(exporting->ends_ms, uv_hrtime() / MS_NS);
}

static int exporting_fail(struct exporting *exporting, int error, const char *reason)
{
    return sentence_fail(exporting->error_text, error, "nothing is exported to '%.500s': %s",
                         exporting->path, reason != nullptr ? reason : decree_error_text(error));
}

static int exporting_check_file(struct exporting *exporting, int result)
{
    return result == 0 ? 0 : exporting_fail(exporting, DECREE_IO, strerror(-result));
}

static int exporting_check_name(struct exporting *exporting)
{
    const char *reason = export_file_explain_kept(exporting->path, &exporting->head);

    return reason == nullptr ? 0
                             : sentence_fail(exporting->error_text, DECREE_REFUSED,
                                             "'%.500s' is not replaced, because %s. Export under "
                                             "another name, or move that file away",
                                             exporting->path, reason);
}

static int exporting_store(struct exporting *exporting)
{
    int error = 0;

    if (exporting->bytes == 0) {
        error = export_head_read(exporting->data, exporting->size, &exporting->head);
        assert(error == 0);
        error = exporting_check_name(exporting);
    }
    if (error == 0)
        error = exporting_check_file(exporting,
                                     fs_write_all(fs_system(), exporting->file, exporting->data,
                                                  exporting->size, exporting->bytes));
    exporting->bytes += exporting->size;
    return error;
}

static int exporting_copy(struct exporting *exporting)
{
    int error = decree_node_read_wait(exporting->node, exporting_left_ms(exporting), nullptr,
                                      nullptr);

    if (error != 0)
        return exporting_fail(exporting, error,
                              error == DECREE_LOST ? EXPORT_NO_QUORUM_TEXT : nullptr);
    for (exporting->step = EXPORT_MORE; error == 0 && exporting->step != EXPORT_DONE;) {
        if (exporting->step == EXPORT_WAITS)
            uv_sleep(1);
        error = exporting_left_ms(exporting) == 0
                    ? DECREE_LOST
                    : node_visit_wait(exporting->node, exporting_left_ms(exporting),
                                      exporting_fetch, exporting);
        if (error != 0)
            return exporting_fail(exporting, error,
                                  error != DECREE_LOST ? nullptr
                                  : exporting->step == EXPORT_WAITS
                                      ? exporting->reader.reason
                                      : "the time is up, or the node has ended");
        if (exporting->step < 0)
            return exporting_fail(exporting, exporting->step, exporting->reader.reason);
        if (exporting->size > 0)
            error = exporting_store(exporting);
    }
    return error;
}

static int exporting_name(struct exporting *exporting)
{
    int error = exporting_check_file(exporting,
                                     fs_system()->ops->sync(fs_system(), exporting->file));

    if (error == 0)
        error = exporting_check_name(exporting);
    if (error == 0 && rename(exporting->part, exporting->path) != 0)
        error = exporting_check_file(exporting, -errno);
    if (error != 0)
        return error;
    error = fs_system()->ops->sync_directory(fs_system(), dirname(exporting->part));
    exporting->part[0] = '\0';
    return error == 0 ? 0
                      : sentence_fail(exporting->error_text, DECREE_IO,
                                      "'%.500s' is whole, but its folder cannot be synced: %s",
                                      exporting->path, strerror(-error));
}

/* A link stays, and its target is replaced. */
static int exporting_run(struct exporting *exporting, const char *path)
{
    int error;

    if (realpath(path, exporting->path) == nullptr &&
        (size_t)snprintf(exporting->path, sizeof(exporting->path), "%s", path) >=
            sizeof(exporting->path))
        return exporting_check_file(exporting, -ENAMETOOLONG);
    if (node_is_loop_thread(exporting->node))
        return exporting_fail(exporting, DECREE_MISUSE,
                              "call this on another thread than the node's");
    (void)snprintf(exporting->part, sizeof(exporting->part), "%s.XXXXXX", exporting->path);
    exporting->file = mkostemp(exporting->part, O_CLOEXEC);
    if (exporting->file < 0)
        return exporting_check_file(exporting, -errno);
    error = exporting_copy(exporting);
    if (error == 0)
        error = exporting_name(exporting);
    else
        (void)node_visit_wait(exporting->node, EXPORTING_END_MS, exporting_give_up, exporting);
    (void)close(exporting->file);
    if (exporting->part[0] != '\0')
        (void)unlink(exporting->part);
    return error;
}

int decree_node_export_wait(struct decree_node *node, const char *path, uint64_t timeout_ms,
                            char **ret_error_text)
{
    struct exporting *exporting = calloc(1, sizeof(*exporting));
    int error = DECREE_NOMEM;

    assert(path != nullptr);
    if (exporting != nullptr) {
        exporting->node = node;
        exporting->ends_ms = saturated_sum(uv_hrtime() / MS_NS, timeout_ms);
        error = exporting_run(exporting, path);
    }
    if (error != 0 && ret_error_text != nullptr)
        *ret_error_text = strdup(exporting != nullptr ? exporting->error_text
                                                      : decree_error_text(error));
    free(exporting);
    return error;
}
