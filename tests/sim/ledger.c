/* SPDX-License-Identifier: MIT */
/* ledger.c -- see ledger.h. */
#include "ledger.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "checksum.h"
#include "open_in.h"

struct record {
    struct decree_position position;
    uint32_t count, place;
    uint64_t sum, check;
};

static int io(bool has_worked)
{
    return has_worked ? 0 : DECREE_IO;
}

static uint64_t record_check(const struct record *record)
{
    return checksum(record, offsetof(struct record, check), 1);
}

static int append(struct ledger *ledger, int file, struct record record)
{
    if (ledger->flaw == LEDGER_STORES_ONLY_SLOT)
        record.position = (struct decree_position){.slot = record.position.slot};
    record.check = record_check(&record);
    ledger->end += (off_t)sizeof(record);
    return io(write(file, &record, sizeof(record)) == sizeof(record));
}

/* Reads the ledger's file, and returns its last complete record. */
static struct record scan(struct ledger *ledger, int file)
{
    struct record last = {.count = 0}, next;

    for (ledger->end = 0;
         pread(file, &next, sizeof(next), ledger->end) == sizeof(next) &&
         (next.check == record_check(&next) || ledger->flaw == LEDGER_TRUSTS_TORN_RECORDS);
         ledger->end += (off_t)sizeof(next))
        last = next;
    ledger->count = last.count;
    ledger->sum = last.sum;
    return last;
}

static int exchange_position(struct ledger *ledger, struct decree_position *position, bool writes)
{
    int file = open_in(ledger->path, "position", O_RDWR | O_CREAT);
    ssize_t size = writes ? write(file, position, sizeof(*position))
                          : read(file, position, sizeof(*position));

    return io(size >= 0 && fsync(file) == 0 && close(file) == 0);
}

static int ledger_open(void *context, struct decree_position *ret_position)
{
    struct ledger *ledger = context;

    ledger->folder = open(ledger->path, O_RDONLY);
    ledger->file = open_in(ledger->path, "ledger", O_RDWR | O_CREAT | O_APPEND);
    *ret_position = scan(ledger, ledger->file).position;
    if (ledger->flaw == LEDGER_POSITION_APART &&
        exchange_position(ledger, ret_position, false) != 0)
        return DECREE_IO;
    return io(
        ledger->file >= 0 &&
        (ledger->flaw == LEDGER_KEEPS_TORN_END || ftruncate(ledger->file, ledger->end) == 0) &&
        (ledger->flaw == LEDGER_NEVER_SYNCS || ledger->flaw == LEDGER_SYNCS_NO_NEW_NAME ||
         fsync(ledger->folder) == 0));
}

static void ledger_close(void *context)
{
    struct ledger *ledger = context;

    close(ledger->file);
    close(ledger->folder);
}

static int ledger_apply(void *context, struct decree_entry *entries, uint32_t count)
{
    struct ledger *ledger = context;
    int error = 0;

    ledger->sum += ledger->flaw == LEDGER_COUNTS_BATCHES;
    for (uint32_t i = 0; i < count && error == 0; i++) {
        uint32_t place = entries[i].place;

        ledger->sum = checksum(entries[i].data, entries[i].size, ledger->sum);
        entries[i].result = &ledger->count;
        ledger->count++;
        if (place != 0)
            entries[i].result = memcpy(&ledger->results[i], &ledger->count, sizeof(ledger->count));
        if (ledger->flaw == LEDGER_STORES_AWAITED_RESULTS && !entries[i].is_awaited)
            place = 0;
        error = append(
            ledger, ledger->file,
            (struct record){entries[i].position, (uint32_t)ledger->count, place, ledger->sum, 0});
    }
    if (error == 0 && ledger->flaw == LEDGER_POSITION_APART)
        error = exchange_position(ledger, &entries[count - 1].position, true);
    return error;
}

static int ledger_sync(void *context)
{
    const struct ledger *ledger = context;

    return io(ledger->flaw == LEDGER_NEVER_SYNCS || ledger->flaw == LEDGER_SYNCS_NO_FILE ||
              fsync(ledger->file) == 0);
}

static int ledger_save_begin(void *context, uint64_t *ret_bytes)
{
    struct ledger *ledger = context;

    ledger->saved = 0;
    ledger->save_end = ledger->end;
    *ret_bytes = (uint64_t)ledger->end;
    return 0;
}

static int ledger_save_next(void *context, uint8_t *data, size_t size, size_t *ret_size)
{
    struct ledger *ledger = context;
    size_t left = (size_t)((ledger->flaw == LEDGER_SAVES_LATER_COMMANDS ? ledger->end
                                                                        : ledger->save_end) -
                           ledger->saved);

    *ret_size = left < size ? left : size;
    if (pread(ledger->file, data, *ret_size, ledger->saved) != (ssize_t)*ret_size)
        return DECREE_IO;
    ledger->saved += (off_t)*ret_size;
    return left > size;
}

static void ledger_save_end(void *) {}

static int ledger_load_begin(void *context)
{
    struct ledger *ledger = context;

    ledger->incoming = open_in(ledger->path,
                               ledger->flaw == LEDGER_LOADS_IN_PLACE ? "ledger" : "incoming",
                               O_RDWR | O_CREAT | O_TRUNC | O_APPEND);
    return io(ledger->incoming >= 0);
}

static int ledger_load_next(void *context, const uint8_t *data, size_t size)
{
    return io(write(((struct ledger *)context)->incoming, data, size) == (ssize_t)size);
}

static int ledger_load_end(void *context, const struct decree_position *position)
{
    struct ledger *ledger = context;
    enum ledger_flaw flaw = ledger->flaw;
    struct record last;

    close(position != NULL ? ledger->file : ledger->incoming);
    if (position == NULL)
        return 0;
    ledger->file = ledger->incoming;
    last = scan(ledger, ledger->file);
    if (flaw != LEDGER_KEEPS_PEERS_POSITION)
        last.position = *position;
    return io(append(ledger, ledger->file, last) == 0 &&
              (flaw == LEDGER_RENAMES_BEFORE_SYNC || ledger_sync(ledger) == 0) &&
              (flaw == LEDGER_LOADS_IN_PLACE ||
               renameat(ledger->folder, "incoming", ledger->folder, "ledger") == 0) &&
              (flaw == LEDGER_NEVER_SYNCS || flaw == LEDGER_SYNCS_NO_RENAME ||
               fsync(ledger->folder) == 0));
}

int ledger_recall(void *context, uint32_t place, void **ret_result)
{
    struct ledger *ledger = context;
    struct record record = {.place = 0};

    for (off_t at = ledger->end; record.place != place;) {
        at -= (off_t)sizeof(record);
        if (at < 0 || pread(ledger->file, &record, sizeof(record), at) != sizeof(record))
            return DECREE_NOT_FOUND;
    }
    ledger->results[0] = record.count;
    *ret_result = ledger->results;
    return 0;
}

uint64_t ledger_digest(void *context)
{
    return ((struct ledger *)context)->sum | 1u << 31;
}

const struct decree_disk_machine ledger_machine = {.open = ledger_open,
                                                   .close = ledger_close,
                                                   .apply = ledger_apply,
                                                   .sync = ledger_sync,
                                                   .save_begin = ledger_save_begin,
                                                   .save_next = ledger_save_next,
                                                   .save_end = ledger_save_end,
                                                   .load_begin = ledger_load_begin,
                                                   .load_next = ledger_load_next,
                                                   .load_end = ledger_load_end};
