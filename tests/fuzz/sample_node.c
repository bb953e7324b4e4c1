/* SPDX-License-Identifier: MIT */
/* sample_node.c -- see sample_node.h. */
#include "sample_node.h"

#include "codec.h"
#include "engine_members.h"
#include "engine_registers.h"
#include "fuzz.h"

#define MS UINT64_C(1000000)
#define FRAME_BYTES_MAX (1u << 20)
#define FETCH_MAX 8u
#define TURNS_MAX 8u
/* This catches an endless loop: nothing else appends so many records for a small input. */
#define RECORDS_MAX 30000u

void record_list_add(struct record_list *list, const struct decree_record *record)
{
    if ((list->count & (list->count - 1)) == 0)
        list->records = realloc(list->records, (2 * list->count + 1) * sizeof(*record));
    assert(list->records != NULL);
    list->records[list->count++] = *record;
    decree_value_ref(record->pvalue.command.value);
}

void record_list_clear(struct record_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        decree_value_unref(list->records[i].pvalue.command.value);
    free(list->records);
    *list = (struct record_list){0};
}

/* ---- frames ---- */

void frame_step_encode(const struct peer_message *message, struct byte_buffer *out)
{
    struct frame_header header;
    struct encoder encoder;
    struct frame *frame;
    uint8_t *bytes;

    encoder_init(&encoder, FRAME_BYTES_MAX_DEFAULT);
    assert(encoder_encode(&encoder, message, &frame) == 0);
    bytes = malloc(frame->size);
    frame_copy(frame, bytes);
    assert(frame_header_read(&header, bytes, FRAME_BYTES_MAX_DEFAULT) == 0);
    assert(header.payload_size == frame->size - FRAME_HEADER_BYTES);
    fuzz_add_varint(out, peer_message_from(message));
    byte_buffer_append(out, &header.type, 1);
    byte_buffer_append(out, bytes + FRAME_HEADER_BYTES, header.payload_size);
    free(bytes);
    frame_free(frame);
    encoder_release(&encoder);
}

bool frame_step_decode(const uint8_t *data, size_t size, decree_node_id to,
                       void (*take)(void *context, const struct peer_letter *letter), void *context)
{
    struct frame_header header = {.version = FRAME_VERSION};
    struct peer_letter letter;
    struct decoder decoder;
    struct reader reader;
    struct chunk *chunk;
    uint64_t from;
    int error;

    reader_init(&reader, data, size);
    from = read_varint(&reader);
    header.type = read_u8(&reader);
    header.payload_size = (uint32_t)reader_left(&reader);
    if (reader.failed || from == 0 || from > INT32_MAX || from == to || header.payload_size == 0)
        return false;
    chunk = chunk_new(header.payload_size);
    memcpy(chunk->data, reader.at, header.payload_size);
    decoder_init(&decoder);
    error = decoder_decode(&decoder, &header, chunk->data, chunk, (decree_node_id)from, to,
                           &letter);
    if (error == 0) {
        take(context, &letter);
        decoder_drop(&decoder, &letter);
    }
    decoder_release(&decoder);
    chunk_unref(chunk);
    return error == 0;
}

/* ---- the ports ---- */

static struct sample_node *node_of(struct journal *journal)
{
    return (struct sample_node *)journal;
}

static void on_append(struct journal *journal, const struct decree_record *records, uint32_t count,
                      decree_lsn sync_lsn)
{
    struct node_folder *folder = &node_of(journal)->folder;
    const struct journal_sink *sink = engine_journal_sink(node_of(journal)->engine);

    for (uint32_t i = 0; i < count; i++) {
        struct decree_record record = records[i];

        record.lsn = ++folder->last_lsn;
        record_list_add(&folder->journal, &record);
    }
    assert(sync_lsn <= folder->last_lsn && folder->journal.count < RECORDS_MAX);
    sink->persisted(sink->context, folder->last_lsn);
}

static void on_fetch(struct journal *journal, const struct decree_fetch *fetch)
{
    const struct record_list *list = &node_of(journal)->folder.journal;
    const struct journal_sink *sink = engine_journal_sink(node_of(journal)->engine);
    struct decree_pvalue pvalues[FETCH_MAX];
    uint32_t count = 0;

    for (size_t i = list->count;
         i > 0 && count < FETCH_MAX && fetch->first + count <= fetch->last;) {
        const struct decree_record *record = &list->records[--i];

        if (record->type == DECREE_RECORD_ACCEPT && record->pvalue.slot == fetch->first + count) {
            pvalues[count++] = record->pvalue;
            i = list->count;
        }
    }
    sink->fetched(sink->context, fetch->to, pvalues, count);
}

static void on_permit(struct journal *) {}

static bool on_wants_checkpoint(struct journal *journal, bool)
{
    return node_of(journal)->wants_checkpoint;
}

static void on_write_checkpoint(struct journal *journal, struct decree_value *piece, bool first)
{
    struct sample_node *node = node_of(journal);

    node->writing.size = first ? 0 : node->writing.size;
    byte_buffer_append(&node->writing, piece->data, piece->size);
    node->owes_report = true;
    node->finished_bytes = 0;
}

static void on_finish_checkpoint(struct journal *journal, decree_lsn first_lsn, uint64_t)
{
    struct sample_node *node = node_of(journal);
    struct record_list before = node->folder.journal;

    node->folder.journal = (struct record_list){0};
    for (size_t i = 0; i < before.count; i++)
        if (before.records[i].lsn >= first_lsn)
            record_list_add(&node->folder.journal, &before.records[i]);
    record_list_clear(&before);
    node->folder.checkpoint.size = 0;
    byte_buffer_append(&node->folder.checkpoint, node->writing.data, node->writing.size);
    node->wants_checkpoint = false;
    node->owes_report = true;
    node->finished_bytes = node->writing.size;
}

static void on_read_checkpoint(struct journal *journal, decree_node_id to, uint64_t digest,
                               uint64_t offset)
{
    node_of(journal)->piece_for = to;
    node_of(journal)->piece_offset = digest != 0 ? offset : 0;
}

static void on_keep_members(struct journal *journal, const struct journal_members *members)
{
    struct node_folder *folder = &node_of(journal)->folder;
    struct member_metadata metadata;

    assert(metadata_decode(members->contents, &metadata) == 0);
    decree_value_unref(folder->metadata);
    folder->metadata = decree_value_ref(members->contents);
    if (members->repaired)
        record_list_clear(&folder->salvaged);
}

static void on_send(struct transport *transport, const struct peer_message *message)
{
    struct sample_node *node = (void *)((char *)transport -
                                        offsetof(struct sample_node, transport));
    struct byte_buffer bytes = {0};

    assert(peer_message_from(message) == node->self && peer_message_to(message) != node->self);
    frame_step_encode(message, &bytes);
    if (node->outbox != NULL)
        fuzz_add_part(node->outbox, peer_message_to(message), bytes.data, bytes.size);
    byte_buffer_release(&bytes);
}

static void on_flush(struct transport *) {}

/* ---- the default machine, which adds up the sizes of its commands ---- */

static void *tally_apply(void *tally, decree_slot, const uint8_t *, uint32_t size)
{
    *(uint64_t *)tally += size;
    return NULL;
}

static void *tally_save_begin(void *tally)
{
    return memcpy(malloc(sizeof(uint64_t)), tally, sizeof(uint64_t));
}

static int tally_save_next(void *tally, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    assert(tally != NULL && size >= sizeof(uint64_t));
    memcpy(data, save, sizeof(uint64_t));
    *ret_size = sizeof(uint64_t);
    return 0;
}

static void tally_save_end(void *, void *save)
{
    free(save);
}

static void *tally_load_begin(void *)
{
    return calloc(1, sizeof(struct byte_buffer));
}

static int tally_load_next(void *, void *load, const uint8_t *data, size_t size)
{
    byte_buffer_append(load, data, size);
    return 0;
}

static int tally_load_end(void *tally, void *load, bool accept)
{
    struct byte_buffer *bytes = load;
    bool is_whole = bytes->size == sizeof(uint64_t);

    if (accept && is_whole)
        memcpy(tally, bytes->data, sizeof(uint64_t));
    byte_buffer_release(bytes);
    free(bytes);
    return !accept || is_whole ? 0 : DECREE_CORRUPT;
}

/* ---- starts ---- */

void node_init(struct sample_node *node, const struct decree_machine *machine)
{
    static const struct journal_ops journal_ops = {.append = on_append,
                                                   .fetch = on_fetch,
                                                   .permit_checkpoints = on_permit,
                                                   .wants_checkpoint = on_wants_checkpoint,
                                                   .write_checkpoint = on_write_checkpoint,
                                                   .finish_checkpoint = on_finish_checkpoint,
                                                   .read_checkpoint = on_read_checkpoint,
                                                   .keep_members = on_keep_members};
    static const struct transport_ops transport_ops = {.send = on_send, .flush = on_flush};
    struct decree_machine tally = {.context = &node->tally,
                                   .apply = tally_apply,
                                   .save_begin = tally_save_begin,
                                   .save_next = tally_save_next,
                                   .save_end = tally_save_end,
                                   .load_begin = tally_load_begin,
                                   .load_next = tally_load_next,
                                   .load_end = tally_load_end};

    *node = (struct sample_node){.journal.ops = &journal_ops,
                                 .transport.ops = &transport_ops,
                                 .machine = machine != NULL ? *machine : tally,
                                 .self = 1,
                                 .now_ns = 1000 * MS};
}

static void node_stop(struct sample_node *node)
{
    engine_close(node->engine);
    node->engine = NULL;
    node->tally = node->piece_for = 0;
    node->owes_report = false;
}

void node_release(struct sample_node *node)
{
    node_stop(node);
    decree_value_unref(node->folder.metadata);
    byte_buffer_release(&node->folder.checkpoint);
    record_list_clear(&node->folder.journal);
    record_list_clear(&node->folder.salvaged);
    byte_buffer_release(&node->writing);
}

static bool node_runs(const struct sample_node *node)
{
    return node->engine != NULL && engine_fate(node->engine) == ENGINE_FATE_NONE;
}

static void node_send_piece(struct sample_node *node, const struct journal_sink *sink)
{
    const struct byte_buffer *whole = &node->folder.checkpoint;
    struct journal_piece piece = {whole->size, whole->size, node->piece_offset, NULL};
    decree_node_id to = node->piece_for;

    node->piece_for = 0;
    if (piece.offset >= whole->size)
        return;
    piece.value = decree_value_copy(whole->data + piece.offset,
                                    (uint32_t)(whole->size - piece.offset));
    sink->checkpoint_read(sink->context, to, &piece);
    decree_value_unref(piece.value);
}

static void node_turn(struct sample_node *node)
{
    for (unsigned i = 0; i < TURNS_MAX && node_runs(node); i++) {
        const struct journal_sink *sink = engine_journal_sink(node->engine);

        engine_turn(node->engine);
        if (node->owes_report) {
            node->owes_report = false;
            sink->checkpointed(sink->context, node->finished_bytes, 0, "");
        } else if (node->piece_for != 0) {
            node_send_piece(node, sink);
        } else {
            return;
        }
    }
}

static int node_open_engine(struct sample_node *node, const struct member_metadata *metadata)
{
    static const decree_node_id ids[] = {1, 2, 3};
    const struct roster_member *self = metadata != NULL ? roster_find(&metadata->roster, node->self)
                                                        : NULL;
    struct roster_contact contact = self != NULL ? self->contact
                                                 : (struct roster_contact){.name = "x"};
    uint64_t seed = 1000 * (uint64_t)node->self + ++node->starts;
    struct engine_members_config members = {.metadata = metadata,
                                            .contact = &contact,
                                            .folder = node->self,
                                            .founds_by_quorum = true,
                                            .compares = true};
    struct decree_registers_config registers = {
        .self = 1, .members = ids, .member_count = 3, .requests_max = 16, .seed = seed};
    struct engine_config config = {.core = {.self = 1,
                                            .members = ids,
                                            .member_count = 3,
                                            .proposals_max = 64,
                                            .log_slots_max = 16,
                                            .reads_max = 4,
                                            .heartbeat_every_ns = 250 * MS,
                                            .seed = seed},
                                   .side = &(struct side_config){.registers = registers},
                                   .members = metadata != NULL ? &members : NULL,
                                   .machine = node->machine};

    return engine_open(&node->engine, &config);
}

static int load_portion(void *engine, const uint8_t *data, size_t size)
{
    return engine_load(engine, data, size);
}

static int node_replay(struct sample_node *node, bool needs_repair)
{
    const struct node_folder *folder = &node->folder;
    int error = 0;

    for (size_t i = 0; needs_repair && error == 0 && i < folder->salvaged.count; i++)
        error = engine_salvage(node->engine, &folder->salvaged.records[i]);
    if (needs_repair)
        engine_salvage_end(node->engine, folder->salvaged_slot);
    if (error == 0 && folder->checkpoint.size > 0)
        error = fuzz_in_portions(folder->checkpoint.data, folder->checkpoint.size,
                                 7 + folder->checkpoint.size % 200, load_portion, node->engine);
    if (error == 0 && folder->checkpoint.size > 0)
        error = engine_load_end(node->engine);
    for (size_t i = 0; error == 0 && i < folder->journal.count; i++)
        error = engine_restore(node->engine, &folder->journal.records[i]);
    return error == 0 && engine_lacks_records(node->engine) ? DECREE_CORRUPT : error;
}

static void folder_set_aside(struct node_folder *folder, size_t lost)
{
    for (size_t i = 0; i < folder->journal.count; i++) {
        struct decree_record record = folder->journal.records[i];

        record.lsn = 0;
        if (record.type == DECREE_RECORD_ACCEPT && record.pvalue.slot > folder->salvaged_slot)
            folder->salvaged_slot = record.pvalue.slot;
        if (i != lost)
            record_list_add(&folder->salvaged, &record);
    }
    record_list_clear(&folder->journal);
    folder->last_lsn = 0;
}

bool node_start(struct sample_node *node)
{
    struct node_folder *folder = &node->folder;
    bool has_roster = folder->metadata != NULL;
    struct journal_members members = {0};
    struct member_metadata metadata;
    int error;

    node_stop(node);
    if (has_roster && metadata_decode(folder->metadata, &metadata) != 0)
        return false;
    node->self = has_roster ? metadata.self : 1;
    if (has_roster && metadata.diverged == METADATA_FILES_WRONG && !metadata.recovering) {
        folder_set_aside(folder, SIZE_MAX);
        folder->checkpoint.size = 0;
        metadata.diverged = METADATA_FILES_ASIDE;
    }
    if (node_open_engine(node, has_roster ? &metadata : NULL) != 0)
        return false;
    engine_set_now(node->engine, node->now_ns);
    error = node_replay(node, has_roster && metadata.repair_incarnation != 0);
    if (error == 0 && has_roster)
        error = metadata_is_spent(&metadata) ? DECREE_CORRUPT
                                             : engine_prepare(node->engine, &members);
    if (error != 0) {
        node_stop(node);
        return false;
    }
    if (members.contents != NULL)
        on_keep_members(&node->journal, &members);
    decree_value_unref(members.contents);
    engine_start(node->engine, &node->journal, &node->transport);
    node_turn(node);
    return true;
}

static bool node_damage(struct sample_node *node, size_t lost)
{
    struct node_folder *folder = &node->folder;
    struct member_metadata metadata;

    node_stop(node);
    if (folder->metadata == NULL || metadata_decode(folder->metadata, &metadata) != 0 ||
        !metadata_can_repair(&metadata))
        return false;
    metadata_require_repair(&metadata);
    decree_value_unref(folder->metadata);
    folder->metadata = metadata_encode(&metadata);
    folder_set_aside(folder, lost);
    return node_start(node);
}

/* ---- steps ---- */

static bool node_knows(const struct sample_node *node, decree_node_id peer)
{
    const struct roster_contact *contact;
    decree_node_id id;

    if (node->folder.metadata == NULL)
        return peer == 2 || peer == 3;
    for (uint32_t i = 0; (id = engine_peer(node->engine, i, &contact)) != 0; i++)
        if (id == peer)
            return true;
    return false;
}

void node_receive(struct sample_node *node, const struct peer_letter *letter)
{
    struct peer_message message = peer_letter_message(letter);
    decree_node_id from = peer_message_from(&message);
    const struct transport_sink *sink;

    if (!node_runs(node) || peer_message_to(&message) != node->self || from == node->self ||
        from == 0 || from > INT32_MAX)
        return;
    if (!node_knows(node, from) &&
        (node->folder.metadata == NULL || !peer_message_is_greeting(&message)))
        return;
    sink = engine_transport_sink(node->engine);
    sink->message(sink->context, &message);
    node_turn(node);
}

static void receive_letter(void *node, const struct peer_letter *letter)
{
    node_receive(node, letter);
}

static void on_done(void *argument, int error, decree_slot, void *)
{
    assert(argument == NULL && (error == 0 || error == DECREE_LOST));
}

static void on_register_done(void *argument, const struct decree_register_answer *answer)
{
    assert(argument == NULL && answer != NULL);
}

static void on_changed(void *argument, int error, const struct roster_outcome *outcome)
{
    assert(argument == NULL && (error == 0) == (outcome != NULL));
}

static void node_ask_registers(struct sample_node *node, const uint8_t *bytes,
                               struct decree_value *value)
{
    struct decree_register_request request = {.operation = 1 + bytes[0] % DECREE_REGISTER_DELETE,
                                              .key = {.data = &bytes[1], .size = 1}};

    if (request.operation == DECREE_REGISTER_CAS)
        request.expected = bytes[2];
    else
        request.version = bytes[2];
    if (request.operation == DECREE_REGISTER_SET || request.operation == DECREE_REGISTER_CAS)
        request.value = value;
    (void)engine_register(node->engine, &request, on_register_done, NULL);
}

static void node_change(struct sample_node *node, const uint8_t *bytes)
{
    struct roster_change change = {.kind = 1 + bytes[0] % ROSTER_SETTLE,
                                   .target_id = bytes[1],
                                   .auto_promote = bytes[2] != 0,
                                   .learner = bytes[2] != 0,
                                   .count = 1,
                                   .contacts[0] = {.name = "d", .host = "h", .port = 4}};

    (void)engine_change(node->engine, &change, 5000 * MS, on_changed, NULL);
}

static void node_act(struct sample_node *node, enum node_step step, const uint8_t *data,
                     size_t size)
{
    const struct transport_sink *sink = engine_transport_sink(node->engine);
    struct decree_value *value = decree_value_copy(data, (uint32_t)size);
    uint8_t bytes[3] = {0};

    for (size_t i = 0; i < size && i < sizeof(bytes); i++)
        bytes[i] = data[i];
    if (step == STEP_TICK)
        engine_set_now(node->engine, node->now_ns += 10 * MS * bytes[0]);
    else if (step == STEP_PROPOSE)
        (void)engine_propose(node->engine, value, on_done, NULL);
    else if (step == STEP_READ)
        (void)engine_read(node->engine, on_done, NULL);
    else if (step == STEP_REGISTER)
        node_ask_registers(node, bytes, value);
    else if (step == STEP_CHANGE)
        node_change(node, bytes);
    else if (step == STEP_CHECKPOINT)
        node->wants_checkpoint = true;
    else if (step == STEP_CAMPAIGN)
        engine_campaign(node->engine);
    else if (step == STEP_HAND_OVER && node_knows(node, bytes[0]))
        engine_hand_over(node->engine, bytes[0]);
    else if (step == STEP_UNREACHABLE && node_knows(node, bytes[0]))
        sink->on_unreachable(sink->context, bytes[0]);
    decree_value_unref(value);
    node_turn(node);
}

bool node_step(struct sample_node *node, enum node_step step, const uint8_t *data, size_t size)
{
    if (step == STEP_FRAME)
        return frame_step_decode(data, size, node->self, receive_letter, node);
    if (step == STEP_OPEN && node->starts == 0) {
        decree_value_unref(node->folder.metadata);
        node->folder.metadata = size > 0 ? decree_value_copy(data, (uint32_t)size) : NULL;
        return node_start(node);
    }
    if (step == STEP_RESTART)
        return node->engine != NULL && node_start(node);
    if (step == STEP_DAMAGE)
        return node->engine != NULL && node_damage(node, size > 0 ? data[0] : SIZE_MAX);
    if (node_runs(node))
        node_act(node, step, data, size);
    return true;
}
