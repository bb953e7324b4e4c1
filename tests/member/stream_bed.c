/* SPDX-License-Identifier: MIT */
/* stream_bed.c -- see stream_bed.h. */
#include "stream_bed.h"

#include "arithmetic.h"
#include "array.h"

struct node nodes[NODES];
struct node *const n4 = &nodes[3], *const n5 = &nodes[4];
static struct letter letters[LETTERS_MAX];
static uint32_t letters_sent, letters_delivered;
uint64_t now_ns;
void (*on_letter)(struct letter *letter);
void (*on_open)(struct engine_config *config, struct engine_members_config *members);
void (*on_record)(struct node *node, const struct decree_record *record);

/* ---- the journal and the transport ---- */

static const struct journal_sink *sink_of(struct journal *journal)
{
    return engine_journal_sink(((struct node *)journal)->engine);
}

void sync_records(struct node *node, uint64_t count)
{
    node->synced += min_u64(count, node->records - node->synced);
    sink_of(&node->journal)->persisted(sink_of(&node->journal)->context, node->synced);
}

static void forget_records(struct node *node, decree_lsn last_kept)
{
    while (node->records > last_kept)
        decree_value_unref(node->kept_records[--node->records].pvalue.command.value);
    node->synced = last_kept;
}

static void append(struct journal *journal, const struct decree_record *records, uint32_t count,
                   decree_lsn sync_lsn)
{
    struct node *node = (struct node *)journal;

    for (uint32_t i = 0; i < count; i++) {
        struct decree_record *kept;

        if (on_record != NULL)
            on_record(node, &records[i]);
        assert_true(ARRAY_RESERVE(node->kept_records, node->record_capacity,
                                  (size_t)node->records + 1, 64));
        kept = &node->kept_records[node->records++];
        *kept = records[i];
        kept->lsn = node->records;
        decree_value_ref(kept->pvalue.command.value);
    }
    assert_true(sync_lsn <= node->records);
    if (!node->syncs_late)
        sync_records(node, UINT64_MAX);
}

static void fetch(struct journal *journal, const struct decree_fetch *wanted)
{
    sink_of(journal)->fetched(sink_of(journal)->context, wanted->to, NULL, 0);
}

static void permit_checkpoints(struct journal *journal)
{
    ((struct node *)journal)->may_cut = true;
}

static bool wants_checkpoint(struct journal *journal, bool is_needed)
{
    return is_needed || ((struct node *)journal)->wants_checkpoint;
}

static void write_checkpoint(struct journal *journal, struct decree_value *piece, bool first)
{
    struct node *node = (struct node *)journal;

    assert_true(node->may_cut);
    assert_true(first && piece->size <= sizeof(node->checkpoint));
    memcpy(node->checkpoint, piece->data, node->checkpoint_bytes = piece->size);
    node->has_order = true;
}

static void finish_checkpoint(struct journal *journal, decree_lsn first_lsn, uint64_t again_bytes)
{
    (void)first_lsn, (void)again_bytes;
    ((struct node *)journal)->has_order = ((struct node *)journal)->has_finish = true;
}

static void read_checkpoint(struct journal *journal, decree_node_id to, uint64_t digest,
                            uint64_t offset)
{
    (void)digest, (void)offset;
    ((struct node *)journal)->piece_reader = to;
    assert_false(((struct node *)journal)->has_local);
    ((struct node *)journal)->pieces_read++;
}

static void keep_members(struct journal *journal, const struct journal_members *members)
{
    assert_int_equal(metadata_decode(members->contents, &((struct node *)journal)->kept_metadata),
                     0);
}

static bool has_kept_members(struct journal *)
{
    return true;
}

static void keep_tail(struct journal *journal, uint64_t bytes)
{
    ((struct node *)journal)->tail_bytes = bytes;
}

static void keep_register_message(struct letter *letter, const struct decree_register_message *sent)
{
    assert_true(sent->key.size <= sizeof(letter->key));
    letter->message = (struct decree_message){.from = sent->from, .to = sent->to};
    letter->of_registers = *sent;
    memcpy(letter->key, sent->key.data, sent->key.size);
    decree_value_ref(sent->value);
}

static void keep_member_message(struct letter *letter, const struct member_message *sent)
{
    letter->message = (struct decree_message){.from = sent->from, .to = sent->to};
    letter->of_member = *sent;
    decree_value_ref(sent->value);
    if (sent->type == MEMBER_SURVEY) {
        letter->message.pvalue_count = sent->u.survey.vote_count;
        letter->message.pvalues = sent->u.survey.votes;
    }
}

static void send_message(struct transport *, const struct peer_message *message)
{
    struct letter *letter = &letters[letters_sent++ % LETTERS_MAX];

    assert_true(letters_sent - letters_delivered < LETTERS_MAX);
    letter->of_registers = (struct decree_register_message){.type = DECREE_REGISTER_NONE};
    letter->of_member = (struct member_message){.type = MEMBER_MESSAGE_NONE};
    letter->extra = message->extra;
    if (message->protocol == PEER_REGISTER)
        keep_register_message(letter, message->u.reg);
    else if (message->protocol == PEER_MEMBER)
        keep_member_message(letter, message->u.member);
    else
        letter->message = *message->u.paxos;
    letter->is_lost = false;
    assert_true(letter->message.pvalue_count <= PVALUES_MAX);
    for (uint32_t i = 0; i < letter->message.pvalue_count; i++) {
        letter->pvalues[i] = letter->message.pvalues[i];
        decree_value_ref(letter->pvalues[i].command.value);
    }
}

static void flush(struct transport *) {}

static const struct journal_ops journal_ops = {.append = append,
                                               .fetch = fetch,
                                               .permit_checkpoints = permit_checkpoints,
                                               .wants_checkpoint = wants_checkpoint,
                                               .write_checkpoint = write_checkpoint,
                                               .finish_checkpoint = finish_checkpoint,
                                               .read_checkpoint = read_checkpoint,
                                               .keep_members = keep_members,
                                               .has_kept_members = has_kept_members,
                                               .keep_tail = keep_tail};
static const struct transport_ops transport_ops = {.send = send_message, .flush = flush};
static struct transport transport = {&transport_ops};

/* ---- the machine ---- */

/* Each command consists of its own number, so this checks their order. */
static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct node *node = context;

    (void)slot, (void)size;
    if (node->is_damaged)
        return EXCHANGE_HELD;
    assert_int_equal(data[0], (uint8_t)node->commands++);
    node->is_damaged = node->commands == node->damaged_at;
    return NULL;
}

static void *save_begin(void *context)
{
    ((struct node *)context)->saves_locally = false;
    return context;
}

static void *local_begin(void *context)
{
    ((struct node *)context)->saves_locally = true;
    return context;
}

static int save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    (void)context, (void)save, (void)size;
    data[0] = 0;
    *ret_size = 1;
    return 0;
}

static void save_end(void *context, void *save)
{
    (void)context, (void)save;
}

static void *load_begin(void *context)
{
    return context;
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    (void)context, (void)load;
    return size == 1 && data[0] == 0 ? 0 : DECREE_CORRUPT;
}

static int load_end(void *context, void *load, bool accept)
{
    (void)context, (void)load, (void)accept;
    return 0;
}

static void on_checkpoint(void *context)
{
    ((struct node *)context)->checkpoints++;
}

static void *give_begin(void *context, const struct exchange_hint *hint)
{
    struct node *node = context;
    struct stream *stream;

    if (node->has_lost_value && hint->size == 0)
        return NULL;
    stream = calloc(1, sizeof(*stream));
    node->gives++, node->open_gives++;
    stream->commands = node->commands;
    stream->at = hint->size > 0 && hint->bytes[0] == 'p' ? STREAM_BYTES - PORTION_BYTES : 0;
    return stream;
}

static int give_next(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size)
{
    struct stream *stream = give;

    (void)context, (void)size;
    for (size_t at = 0; at < PORTION_BYTES; at += 8)
        memcpy(data + at, &stream->commands, 8);
    *ret_size = PORTION_BYTES;
    stream->at += PORTION_BYTES;
    return stream->at == STREAM_BYTES ? EXCHANGE_DONE : EXCHANGE_MORE;
}

static uint64_t give_size(void *context, void *give)
{
    (void)context, (void)give;
    return STREAM_BYTES;
}

static void give_end(void *context, void *give)
{
    ((struct node *)context)->open_gives--;
    free(give);
}

static void *take_begin(void *context, bool wants_all, struct exchange_hint *hint)
{
    struct node *node = context;

    if (node->accepts_damage)
        hint->bytes[hint->size++] = 'd';
    node->takes++;
    node->whole_takes += wants_all;
    node->taken = 0;
    return calloc(1, sizeof(struct stream));
}

static int take_next(void *context, void *take, const uint8_t *data, size_t size, size_t *ret_taken)
{
    struct node *node = context;
    struct stream *stream = take;

    if (node->waits)
        return EXCHANGE_WAIT;
    if (stream->at == 0)
        memcpy(&stream->commands, data, 8);
    assert_memory_equal(data + size - 8, &stream->commands, 8);
    node->taken = stream->at += size;
    *ret_taken = size;
    return EXCHANGE_MORE;
}

static int take_finish(void *context, void *take)
{
    struct node *node = context;
    struct stream *stream = take;
    bool refuses = node->refuses;

    assert_int_equal(stream->at, stream->is_part ? PORTION_BYTES : STREAM_BYTES);
    node->refuses = false;
    if (stream->is_part)
        node->is_damaged = false;
    if (refuses)
        return DECREE_CORRUPT;
    return EXCHANGE_DONE;
}

static bool take_spare(void *context, void *take, const uint8_t *, size_t)
{
    assert_int_equal(((struct stream *)take)->at, 0);
    ((struct node *)context)->spares++;
    return true;
}

static int take_switch(void *context, void *take, decree_slot)
{
    struct node *node = context;

    node->commands = ((struct stream *)take)->commands;
    node->is_damaged = false;
    return EXCHANGE_DONE;
}

static void take_end(void *, void *take)
{
    free(take);
}

static bool lacks_state(void *context)
{
    return ((struct node *)context)->is_failing && ((struct node *)context)->is_damaged;
}

static bool has_rot(void *context)
{
    return ((struct node *)context)->has_rot;
}

static void *repair_part_begin(void *context, struct exchange_hint *hint)
{
    const struct node *node = context;
    struct stream *stream;

    if (!node->is_damaged || !node->can_repair_part)
        return NULL;
    hint->bytes[hint->size++] = 'p';
    stream = calloc(1, sizeof(*stream));
    stream->is_part = true;
    return stream;
}

/* ---- the cluster ---- */

static void deliver_any(struct peer_message message)
{
    const struct transport_sink *sink = engine_transport_sink(
        nodes[peer_message_to(&message) - 1].engine);

    sink->message(sink->context, &message);
}

void deliver(const struct decree_message *message)
{
    struct peer_extra extra = {
        .stamp.run = engine_progress(nodes[message->to - 1].engine, message->from).run &
                     STAMP_RUN_MASK};

    deliver_any((struct peer_message){.protocol = PEER_PAXOS, .u.paxos = message, .extra = extra});
}

void deliver_of_member(const struct member_message *message)
{
    deliver_any((struct peer_message){.protocol = PEER_MEMBER, .u.member = message});
}

static void deliver_letter(const struct letter *letter)
{
    struct peer_message message = {.protocol = PEER_PAXOS, .u.paxos = &letter->message};

    if (letter->of_registers.type != DECREE_REGISTER_NONE)
        message = (struct peer_message){.protocol = PEER_REGISTER, .u.reg = &letter->of_registers};
    else if (letter->of_member.type != MEMBER_MESSAGE_NONE)
        message = (struct peer_message){.protocol = PEER_MEMBER, .u.member = &letter->of_member};
    message.extra = letter->extra;
    deliver_any(message);
}

bool is_stream_message(const struct letter *letter, struct stream_message *ret_message)
{
    return letter->of_member.type == MEMBER_STREAM &&
           stream_decode(letter->of_member.value, ret_message);
}

uint32_t letters_under_way(void)
{
    return letters_sent - letters_delivered;
}

void deliver_one(uint32_t index, bool loses)
{
    struct letter *place = &letters[(letters_delivered + index) % LETTERS_MAX];
    struct letter taken = *place, *letter = &taken;

    if (index > 0)
        *place = letters[letters_delivered % LETTERS_MAX];
    letters_delivered++;
    letter->message.pvalues = letter->pvalues;
    letter->of_registers.key.data = letter->key;
    if (letter->of_member.type == MEMBER_SURVEY)
        letter->of_member.u.survey.votes = letter->pvalues;
    if (on_letter != NULL)
        on_letter(letter);
    if (!loses && !letter->is_lost && !nodes[letter->message.from - 1].is_cut_off &&
        !nodes[letter->message.to - 1].is_cut_off && nodes[letter->message.to - 1].engine != NULL)
        deliver_letter(letter);
    decree_value_unref(letter->of_registers.value);
    decree_value_unref(letter->of_member.value);
    for (uint32_t i = 0; i < letter->message.pvalue_count; i++)
        decree_value_unref(letter->pvalues[i].command.value);
}

static void deliver_all(bool loses)
{
    for (uint32_t left = letters_under_way(); left > 0; left--)
        deliver_one(0, loses);
}

static void carry_out_order(struct node *node)
{
    bool is_finished = node->has_finish;

    node->has_order = node->has_finish = false;
    if (is_finished) {
        node->has_local = node->saves_locally;
        node->wants_checkpoint = false;
    }
    sink_of(&node->journal)->checkpointed(node->engine, is_finished ? 100 : 0, 0, "");
}

void run(uint64_t duration_ns)
{
    for (uint64_t end_ns = now_ns + duration_ns; now_ns < end_ns; deliver_all(false)) {
        now_ns += STEP_NS;
        for (struct node *node = nodes; node < nodes + NODES; node++) {
            bool is_due;

            if (node->engine == NULL)
                continue;
            engine_set_now(node->engine, now_ns);
            if (node->has_order)
                carry_out_order(node);
            is_due = engine_wake_at(node->engine) <= now_ns;
            assert_int_equal(engine_turn(node->engine), is_due);
        }
    }
}

void on_done(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    *(int *)argument = error;
}

int propose_at(struct node *node)
{
    struct decree_value *value = decree_value_copy(&(uint8_t){(uint8_t)nodes[0].commands}, 1);
    uint64_t before = nodes[0].commands;
    int outcome = 1;

    assert_int_equal(engine_propose(node->engine, value, on_done, &outcome), 0);
    decree_value_unref(value);
    RUN_UNTIL(outcome != 1 && nodes[0].commands > before);
    return outcome;
}

void propose(unsigned count)
{
    while (count-- > 0)
        assert_int_equal(propose_at(&nodes[0]), 0);
}

static void on_difference(void *context, enum engine_difference difference, decree_node_id)
{
    ((struct node *)context)->vote_pauses += difference == ENGINE_ABSTAINS;
}

void open_engine(struct node *node)
{
    decree_node_id id = node->metadata.self;
    struct engine_members_config members = {
        .metadata = &node->metadata,
        .contact = &node->metadata.roster.members[id - 1].contact,
        .folder = 100 + id,
        .rank = node->leads_first ? ENGINE_RANK_FIRST : ENGINE_RANK_NORMAL,
        .founds_by_quorum = n5->is_cut_off, /* n5 comes late */
        .machine_slot = node->machine_slot};
    struct engine_config config = {
        .core = {.heartbeat_every_ns = SECOND_NS / 10,
                 .suspect_after_ns = SECOND_NS,
                 .log_slots_max = 16,
                 .proposals_max = 64,
                 .seed = 1000 * node->restarts + id},
        .members = &members,
        .vote_bytes_max = node->vote_bytes_max,
        .hooks = {.context = node, .on_difference = on_difference},
        .machine = {.context = node,
                    .apply = apply,
                    .save_begin = save_begin,
                    .save_next = save_next,
                    .save_end = save_end,
                    .load_begin = load_begin,
                    .load_next = load_next,
                    .load_end = load_end},
        .exchange = {.local_begin = node->is_released ? NULL : local_begin,
                     .on_checkpoint = on_checkpoint,
                     .give_begin = give_begin,
                     .give_next = give_next,
                     .give_size = give_size,
                     .give_end = give_end,
                     .take_begin = take_begin,
                     .take_spare = take_spare,
                     .take_next = take_next,
                     .take_finish = take_finish,
                     .take_switch = take_switch,
                     .take_end = take_end,
                     .lacks_state = lacks_state,
                     .is_damaged = has_rot,
                     .repair_part_begin = repair_part_begin}};

    if (on_open != NULL)
        on_open(&config, &members);
    node->has_roster = config.members != NULL;
    assert_int_equal(engine_open(&node->engine, &config), 0);
    if (node->checks.digest != NULL)
        engine_set_checks(node->engine, &node->checks);
    engine_set_now(node->engine, now_ns);
}

void start_node(struct node *node)
{
    struct journal_members kept = {.contents = NULL};

    open_engine(node);
    if (node->metadata.repair_incarnation != 0) {
        forget_records(node, 0);
        engine_salvage_end(node->engine, node->last_lost_slot);
    }
    for (decree_lsn i = 0; i < node->records; i++)
        assert_int_equal(engine_restore(node->engine, &node->kept_records[i]), 0);
    if (node->has_roster)
        assert_int_equal(engine_prepare(node->engine, &kept), 0);
    if (kept.contents != NULL)
        keep_members(&node->journal, &kept);
    decree_value_unref(kept.contents);
    engine_start(node->engine, &node->journal, &transport);
}

void crash_node(struct node *node)
{
    engine_close(node->engine);
    node->engine = NULL;
    node->restarts++;
    if (node->has_roster)
        node->metadata = node->kept_metadata;
    forget_records(node, node->synced);
}

struct node copy_node(const struct node *node)
{
    struct node copy = *node;

    copy.kept_records = calloc(node->record_capacity, sizeof(*copy.kept_records));
    assert_non_null(copy.kept_records);
    for (decree_lsn i = 0; i < node->records; i++) {
        copy.kept_records[i] = node->kept_records[i];
        decree_value_ref(copy.kept_records[i].pvalue.command.value);
    }
    return copy;
}

void release_node(struct node *node)
{
    engine_close(node->engine);
    forget_records(node, 0);
    free(node->kept_records);
}

void found_cluster(uint32_t count)
{
    memset(nodes, 0, sizeof(nodes));
    now_ns = SECOND_NS;
    on_letter = NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct roster *roster = &nodes[i].metadata.roster;

        nodes[i].journal.ops = &journal_ops;
        nodes[i].metadata.self = i + 1;
        nodes[i].metadata.fresh = true;
        roster_init(roster, count, (struct roster_quorums){0, 0});
        for (uint32_t k = 0; k < count; k++)
            (void)snprintf(roster->members[k].contact.name, ROSTER_NAME_BYTES, "n%u", k + 1);
    }
}

int start_all(void **state)
{
    found_cluster(NODES);
    n5->is_released = *state == &n5->is_released;
    n5->is_cut_off = n5->is_released || *state == &n5->is_cut_off;
    n5->leads_first = *state == &n5->leads_first;
    n5->machine_slot = *state == &n5->machine_slot ? 1000 : 0;
    n5->vote_bytes_max = *state == &n5->vote_bytes_max ? 1 : 0;
    for (uint32_t i = 0; i < NODES; i++)
        start_node(&nodes[i]);
    run(6 * SECOND_NS);
    return 0;
}

int stop_all(void **)
{
    for (struct node *node = nodes; node < nodes + NODES; node++) {
        release_node(node);
        assert_int_equal(node->open_gives, 0);
    }
    deliver_all(true);
    on_open = NULL;
    on_record = NULL;
    return 0;
}

struct node *begin_stream(void)
{
    uint64_t received, bytes;
    decree_node_id from;

    n5->is_cut_off = true;
    propose(40);
    n5->is_cut_off = false;
    RUN_UNTIL(n5->taken > STREAM_BYTES / 10);
    from = engine_transfer_progress(n5->engine, &received, &bytes);
    assert_in_range(received, n5->taken, bytes - 1);
    return &nodes[from - 1];
}

bool has_caught_up(const struct node *node)
{
    return engine_applied(node->engine) == engine_applied(nodes[0].engine) &&
           node->commands == nodes[0].commands;
}

void offer_to_n5(decree_node_id from)
{
    struct member_message offer = {
        .type = MEMBER_STREAM,
        .from = from,
        .to = 5,
        .value = stream_encode(&(struct stream_message){.kind = STREAM_OFFER, .number = 1000})};

    deliver_of_member(&offer);
    member_message_drop(&offer);
}

decree_node_id leader_of(const struct node *node)
{
    struct decree_status status;

    engine_status(node->engine, &status);
    return status.leader;
}
