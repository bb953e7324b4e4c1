/* SPDX-License-Identifier: MIT */
/* register_backup.c -- writes and reads a backup of the registers; see register_backup.h. */
#include "register_backup.h"

#include <stdlib.h>

#include "array.h"
#include "registers_core.h"
#include "state_stream.h"

#define MAGIC "DREG"
#define VERSION 1u
#define VALUE_BYTES_MAX (UINT32_C(1) << 20)
#define COPIES_PER_CALL 2048u

enum tag { TAG_END = 0, TAG_KEY, TAG_VALUE, TAG_NAMED, TAG_DELETION, TAG_LOSS };

/* ---- the copy ---- */

/* One entry of a backup. It is either a key, with its first version that is not compacted, or a
 * version with its value. */
struct element {
    struct decree_value *bytes; /* the key or the value, with a reference */
    uint64_t version;
    enum tag tag;
};

struct register_backup {
    uint64_t question;
    bool has_begun, is_confirmed;
    struct element *elements;
    size_t count, room;
    /* The key that is being copied. The pointer stays valid, because the key has a vote, and the
     * core frees no key with a vote. */
    const struct cell *cell;
    size_t key_place; /* the index of that key's element */
    uint64_t version; /* the next version to copy; 0: the key is not copied yet */

    struct state_writer state;
    /* the number of elements written, including the backup's header, end marker and checksum */
    size_t written;
};

struct register_backup *register_backup_new(struct decree_registers *core)
{
    struct register_backup *backup = calloc(1, sizeof(*backup));

    if (backup != NULL)
        backup->question = catch_up_ask(core);
    return backup;
}

static void backup_drop_from(struct register_backup *backup, size_t place)
{
    while (backup->count > place)
        decree_value_unref(backup->elements[--backup->count].bytes);
}

void register_backup_free(struct register_backup *backup)
{
    if (backup == NULL)
        return;
    backup_drop_from(backup, 0);
    free(backup->elements);
    free(backup);
}

bool register_backup_is_confirmed(const struct register_backup *backup,
                                  const struct decree_registers *core)
{
    return catch_up_is_confirmed(core, backup->question);
}

static const struct cell *cell_with_vote(const struct cell *cell)
{
    while (cell != NULL && cell->latest == 0)
        cell = cell->next;
    return cell;
}

static enum tag tag_of(struct decree_register_mark mark)
{
    if (mark_has_value(mark))
        return mark_is_named(mark) ? TAG_NAMED : TAG_VALUE;
    return mark_is(mark, MARK_DELETION) ? TAG_DELETION : TAG_LOSS;
}

/* Returns true if the version belongs in the backup. An undecided vote is left out if it depends on
 * a previous version that is empty. Such a vote can never be chosen (run.h). */
static bool backup_takes(const struct register_backup *backup, const struct cell_version *version)
{
    const struct element *last = &backup->elements[backup->count - 1];

    return cell_version_is_filled(version) &&
           (version->decided || !mark_follows(version->mark) ||
            version->version == last->version + (last->tag != TAG_KEY));
}

/* Copies the next element of the present key; the caller has made room for it. If a compaction
 * has removed the version that would come next, the key is copied again from its beginning. */
static void backup_copy_next(struct register_backup *backup)
{
    const struct cell *cell = backup->cell;
    const struct cell_version *version = cell_from(cell, backup->version);

    if (backup->version < cell->first) {
        backup_drop_from(backup, backup->key_place);
        backup->elements[backup->count++] = (struct element){decree_value_ref(cell->name),
                                                             cell->first, TAG_KEY};
        backup->version = cell->first;
    } else if (version != NULL) {
        if (backup_takes(backup, version))
            backup->elements[backup->count++] = (struct element){
                decree_value_ref(version->value), version->version, tag_of(version->mark)};
        backup->version = version->version + 1;
    } else {
        if (backup->count == backup->key_place + 1)
            backup_drop_from(backup, backup->key_place);
        backup->cell = cell_with_vote(cell->next);
        backup->key_place = backup->count;
        backup->version = 0;
    }
}

int register_backup_copy(struct register_backup *backup, const struct decree_registers *core)
{
    if (!backup->has_begun) {
        backup->has_begun = true;
        backup->is_confirmed = register_backup_is_confirmed(backup, core);
        backup->cell = cell_with_vote(core->newest_cell);
    }
    for (unsigned i = 0; i < COPIES_PER_CALL && backup->cell != NULL; i++) {
        if (!ARRAY_RESERVE(backup->elements, backup->room, backup->count + 1, 64))
            return DECREE_NOMEM;
        backup_copy_next(backup);
    }
    return backup->cell != NULL;
}

/* ---- its bytes ---- */

static void backup_add_element(struct register_backup *backup, size_t place)
{
    struct writer head = state_head(&backup->state);
    const struct element *element;
    uint32_t size;

    if (place == 0) {
        write_bytes(&head, MAGIC, 4);
        write_u8(&head, VERSION);
        write_u8(&head, backup->is_confirmed);
    } else if (place > backup->count) {
        write_u8(&head, TAG_END);
    } else {
        element = &backup->elements[place - 1];
        size = element->tag < TAG_DELETION ? element->bytes->size : 0;
        write_u8(&head, (uint8_t)element->tag);
        write_varint(&head, element->version);
        write_varint(&head, size);
        state_add(&backup->state, &head, element->bytes->data, size);
        return;
    }
    state_add(&backup->state, &head, NULL, 0);
}

int register_backup_read(struct register_backup *backup, uint8_t *data, size_t size,
                         size_t *ret_size)
{
    bool is_done = backup->count == 0;
    struct writer output;

    assert(backup->has_begun && backup->cell == NULL);
    writer_init(&output, data, size);
    while (!is_done && state_write(&backup->state, &output)) {
        size_t place = backup->written++;

        if (place <= backup->count + 1)
            backup_add_element(backup, place);
        else if (place == backup->count + 2)
            state_add_sum(&backup->state);
        else
            is_done = true;
    }
    if (is_done) {
        backup->state = (struct state_writer){.sum = 0};
        backup->written = 0;
    }
    *ret_size = (size_t)(output.at - data);
    return !is_done;
}

/* ---- reading ---- */

enum seeding_phase { SEEDING_HEAD = 1, SEEDING_KEYS, SEEDING_SUM };

struct register_seeding {
    struct decree_registers *core;
    struct state_reader state;
    enum seeding_phase phase;
    struct register_totals totals;
    uint8_t key[DECREE_REGISTER_KEY_BYTES_MAX];
    uint32_t key_size; /* 0: before the first key */
    uint64_t first, next;
    enum tag last_tag;
};

struct register_seeding *register_seeding_new(struct decree_registers *core)
{
    struct register_seeding *seeding = calloc(1, sizeof(*seeding));

    if (seeding != NULL) {
        seeding->core = core;
        seeding->phase = SEEDING_HEAD;
    }
    return seeding;
}

void register_seeding_free(struct register_seeding *seeding)
{
    if (seeding != NULL)
        state_reader_release(&seeding->state);
    free(seeding);
}

static int seeding_restore(struct register_seeding *seeding, struct register_record record)
{
    record.key = (struct decree_register_key){seeding->key, seeding->key_size};
    return seeding->core == NULL ? 0 : registers_restore_record(seeding->core, &record);
}

/* Finishes loading a key: restores the version up to which it was compacted. That must come
 * after the key's versions, because the core compacts a key only below a chosen version. */
static int seeding_end_key(struct register_seeding *seeding)
{
    if (seeding->key_size == 0)
        return 0;
    if (seeding->last_tag == TAG_KEY)
        return DECREE_CORRUPT;
    seeding->totals.keys += seeding->last_tag != TAG_DELETION;
    return seeding->first == 1
               ? 0
               : seeding_restore(seeding, (struct register_record){.kind = REGISTER_COMPACT,
                                                                   .version = seeding->first});
}

static int seeding_take_key(struct register_seeding *seeding, uint64_t first, const uint8_t *key,
                            uint32_t size)
{
    int error = size == 0 || size > sizeof(seeding->key) ? DECREE_CORRUPT
                                                         : seeding_end_key(seeding);

    if (error != 0)
        return error;
    memcpy(seeding->key, key, size);
    seeding->key_size = size;
    seeding->first = seeding->next = first;
    return 0;
}

/* Restores one version of a register as chosen. Its mark (register/mark.h) gets the incarnation
 * 0, which no running node ever has. So no later proposal can have the same mark. */
static int seeding_take_version(struct register_seeding *seeding, enum tag tag, uint64_t version,
                                const uint8_t *value, uint32_t size)
{
    static const enum mark_kind kinds[] = {[TAG_VALUE] = MARK_VALUE,
                                           [TAG_NAMED] = MARK_NAMED,
                                           [TAG_DELETION] = MARK_DELETION,
                                           [TAG_LOSS] = MARK_LOSS};

    if (seeding->key_size == 0 || version < seeding->next || (tag >= TAG_DELETION && size > 0))
        return DECREE_CORRUPT;
    seeding->next = version + 1;
    return seeding_restore(
        seeding, (struct register_record){
                     .kind = REGISTER_LEARNED,
                     .version = version,
                     .ballot = {.round = 1, .node = 1},
                     .mark = mark_of_kind((struct decree_register_mark){.node = 1}, kinds[tag]),
                     .value = value,
                     .value_size = size});
}

static int seeding_take_entry(struct register_seeding *seeding, struct reader *input)
{
    const uint8_t *head = input->at, *body;
    size_t available = reader_left(input), head_size;
    uint8_t tag = read_u8(input);
    uint64_t version = tag == TAG_END ? 1 : read_varint(input);
    uint64_t size = tag == TAG_END ? 0 : read_varint(input);
    int error;

    if (input->failed)
        return state_incomplete(available);
    if (tag > TAG_LOSS || version == 0 || version > REGISTER_VERSION_SANE_MAX ||
        size > VALUE_BYTES_MAX)
        return DECREE_CORRUPT;
    head_size = available - reader_left(input);
    if (reader_left(input) < size) {
        seeding->state.wanted = head_size + (size_t)size;
        return STATE_MORE;
    }
    body = read_bytes(input, (size_t)size);
    state_sum(&seeding->state, head, head_size);
    if (size > 0)
        state_sum(&seeding->state, body, (size_t)size);
    if (tag == TAG_END) {
        seeding->phase = SEEDING_SUM;
        return seeding_end_key(seeding);
    }
    error = tag == TAG_KEY ? seeding_take_key(seeding, version, body, (uint32_t)size)
                           : seeding_take_version(seeding, tag, version, body, (uint32_t)size);
    seeding->last_tag = tag;
    return error;
}

static int seeding_take_head(struct register_seeding *seeding, struct reader *input)
{
    size_t available = reader_left(input);
    const uint8_t *head = read_bytes(input, 6);

    if (head == NULL)
        return state_incomplete(available);
    if (memcmp(head, MAGIC, 4) != 0)
        return DECREE_CORRUPT;
    if (head[4] != VERSION)
        return DECREE_VERSION;
    state_sum(&seeding->state, head, 6);
    seeding->totals.is_confirmed = head[5] != 0;
    seeding->phase = SEEDING_KEYS;
    return 0;
}

static int seeding_take(void *context, struct reader *input)
{
    struct register_seeding *seeding = context;

    switch (seeding->phase) {
    case SEEDING_HEAD:
        return seeding_take_head(seeding, input);
    case SEEDING_KEYS:
        return seeding_take_entry(seeding, input);
    case SEEDING_SUM:
        break;
    }
    return state_take_sum(&seeding->state, input);
}

int register_seeding_add(struct register_seeding *seeding, const uint8_t *data, size_t size)
{
    return state_read(&seeding->state, data, size, seeding_take, seeding);
}

bool register_seeding_end(const struct register_seeding *seeding,
                          struct register_totals *ret_totals)
{
    *ret_totals = seeding->totals;
    return state_is_whole(&seeding->state);
}
