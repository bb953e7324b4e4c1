/* SPDX-License-Identifier: MIT */
/* lender.c -- see lender.h. On disk, each step replaces one file by a rename. */
#include "lender.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "open_in.h"

struct lender_file {
    struct decree_position position;
    struct loans loans;
};

/* ---- both kinds ---- */

static void lender_plan(struct lender *lender)
{
    lender->next_ms = 0;
    for (unsigned i = 0; i < LENDER_THINGS; i++) {
        uint64_t due_ms = lender->loans.due_ms[i];

        if (due_ms != 0 && (lender->next_ms == 0 || due_ms < lender->next_ms))
            lender->next_ms = due_ms;
    }
}

static void lender_replace(struct lender *lender, struct loans loans)
{
    lender->loans = loans;
    if (lender->flaw != LENDER_FORGETS_WAKE_UP)
        lender_plan(lender);
}

static void lender_tick(void *context, uint64_t now_ms)
{
    struct lender *lender = context;

    lender->now_ms = now_ms;
    lender->ticks++;
    for (unsigned i = 0; i < LENDER_THINGS && lender->flaw != LENDER_KEEPS_WHAT_IS_DUE; i++) {
        if (lender->loans.due_ms[i] == 0 || lender->loans.due_ms[i] > now_ms)
            continue;
        lender->loans.due_ms[i] = 0;
        lender->loans.sum = lender->loans.sum * 31 + now_ms;
        lender->returns++;
    }
    lender_plan(lender);
}

static uint64_t lender_wake_at(void *context)
{
    const struct lender *lender = context;

    return lender->flaw == LENDER_WAKES_TOO_SOON ? 1 : lender->next_ms;
}

static void *lender_apply(void *context, decree_slot, const uint8_t *data, uint32_t size)
{
    struct lender *lender = context;
    uint64_t now_ms = lender->flaw == LENDER_READS_ITS_CLOCK ? (uint64_t)time(NULL) * 1000
                                                             : lender->now_ms;
    struct loan_request request;

    assert(size == sizeof(request));
    memcpy(&request, data, size);
    lender->loans.sum = lender->loans.sum * 31 + request.thing;
    if (lender->newest != 0 && lender->version < 2)
        return NULL;
    assert(now_ms != 0);
    if (lender->loans.due_ms[request.thing] == 0)
        lender->loans.due_ms[request.thing] = now_ms + request.duration_ms;
    lender_plan(lender);
    return NULL;
}

static uint64_t lender_digest(void *context)
{
    const struct loans *loans = &((struct lender *)context)->loans;
    uint64_t digest = loans->sum;

    for (unsigned i = 0; i < LENDER_THINGS; i++)
        digest = digest * 31 + loans->due_ms[i];
    return 2 * digest + 1;
}

static void lender_enter(void *context, uint32_t version)
{
    ((struct lender *)context)->version = version;
}

/* ---- in memory ---- */

static int lender_save(void *context, void **ret_data, size_t *ret_size)
{
    *ret_size = sizeof(struct loans);
    *ret_data = malloc(*ret_size);
    assert(*ret_data != NULL);
    memcpy(*ret_data, &((struct lender *)context)->loans, *ret_size);
    return 0;
}

static int lender_load(void *context, const void *data, size_t size)
{
    struct loans loans;

    if (size != sizeof(loans))
        return DECREE_CORRUPT;
    memcpy(&loans, data, size);
    lender_replace(context, loans);
    return 0;
}

/* ---- on disk ---- */

static int lender_sync(void *context)
{
    int folder = open(((struct lender *)context)->folder, O_RDONLY), result = fsync(folder);

    close(folder);
    return result == 0 ? 0 : DECREE_IO;
}

static int lender_store(struct lender *lender, const struct decree_position *position)
{
    struct lender_file contents = {*position, lender->loans};
    int folder = open(lender->folder, O_RDONLY);
    int file = open_in(lender->folder, "new", O_WRONLY | O_CREAT | O_TRUNC);
    bool is_stored = write(file, &contents, sizeof(contents)) == sizeof(contents) &&
                     fsync(file) == 0 && renameat(folder, "new", folder, "loans") == 0;

    close(file);
    close(folder);
    return is_stored ? 0 : DECREE_IO;
}

static int lender_open(void *context, struct decree_position *ret_position)
{
    struct lender_file contents = {};
    int file = open_in(((struct lender *)context)->folder, "loans", O_RDONLY);
    bool is_read = file < 0 ? errno == ENOENT
                            : read(file, &contents, sizeof(contents)) == sizeof(contents);

    if (file >= 0)
        close(file);
    lender_replace(context, contents.loans);
    *ret_position = contents.position;
    return is_read ? 0 : DECREE_IO;
}

static int lender_apply_entries(void *context, struct decree_entry *entries, uint32_t count)
{
    for (const struct decree_entry *entry = entries; entry < entries + count; entry++) {
        lender_tick(context, entry->now_ms);
        if (!entry->is_wake_up)
            (void)lender_apply(context, entry->position.slot, entry->data, entry->size);
    }
    return lender_store(context, &entries[count - 1].position);
}

static int lender_convert(void *context, uint32_t, uint32_t, const struct decree_position *position)
{
    return position == NULL ? 0 : lender_store(context, position);
}

static int lender_save_begin(void *context, uint64_t *ret_bytes)
{
    struct lender *lender = context;

    lender->saved = lender->loans;
    *ret_bytes = sizeof(lender->saved);
    return 0;
}

static int lender_save_next(void *context, uint8_t *data, size_t, size_t *ret_size)
{
    *ret_size = sizeof(struct loans);
    memcpy(data, &((struct lender *)context)->saved, *ret_size);
    return 0;
}

static void lender_save_end(void *) {}

static int lender_load_begin(void *context)
{
    ((struct lender *)context)->loaded_size = 0;
    return 0;
}

static int lender_load_next(void *context, const uint8_t *data, size_t size)
{
    struct lender *lender = context;

    assert(size <= sizeof(lender->loaded) - lender->loaded_size);
    memcpy((uint8_t *)&lender->loaded + lender->loaded_size, data, size);
    lender->loaded_size += size;
    return 0;
}

static int lender_load_end(void *context, const struct decree_position *position)
{
    struct lender *lender = context;

    if (position == NULL)
        return 0;
    lender_replace(lender, lender->loaded);
    return lender_store(lender, position);
}

struct decree_machine lender_machine(struct lender *lender)
{
    static const struct decree_disk_machine files = {.open = lender_open,
                                                     .apply = lender_apply_entries,
                                                     .sync = lender_sync,
                                                     .save_begin = lender_save_begin,
                                                     .save_next = lender_save_next,
                                                     .save_end = lender_save_end,
                                                     .load_begin = lender_load_begin,
                                                     .load_next = lender_load_next,
                                                     .load_end = lender_load_end};
    bool uses_time = lender->newest != 1;
    struct decree_machine machine = {
        .context = lender, .wake_at = uses_time ? lender_wake_at : NULL, .digest = lender_digest};

    if (lender->folder != NULL) {
        machine.disk = &files;
    } else {
        machine.apply = lender_apply;
        machine.tick = uses_time ? lender_tick : NULL;
        machine.save = lender_save;
        machine.load = lender_load;
    }
    if (lender->newest != 0)
        machine.versions = (struct decree_machine_versions){
            .newest = lender->newest,
            .first_with_time = uses_time && lender->flaw != LENDER_WAKES_TOO_SOON ? 2 : 0,
            .enter = lender_enter,
            .convert = lender_convert};
    return machine;
}
