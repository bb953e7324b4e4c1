/* SPDX-License-Identifier: MIT */
/* etcd_comparison.c -- see etcd_comparison.h. */
#include "etcd_comparison.h"

#include <inttypes.h>
#include <stdio.h>

#include "checksum.h"

#define PAGE_KEYS_FIRST 16
#define PAGE_KEYS_MAX 512
#define PAGE_BYTES_MAX ((size_t)8 << 20)
#define PAGE_MS 10000u
#define PAGE_TRIES 3u
#define PAGE_COMPACTIONS_MAX 50u
#define RANGE_PAGES_MAX 32
#define VOTER_NAMES_BYTES 360u

/* ---- the voters ---- */

static void note_reason(struct etcd_comparison *comparison, const struct remote *remote)
{
    (void)snprintf(comparison->reason, sizeof(comparison->reason), "%.199s", remote->text);
}

/* Notes the URL of the connected member. Returns true if each voter has one now. */
static bool meet_voter(struct etcd_comparison *comparison, const struct remote *remote)
{
    bool has_all = true;

    for (size_t i = 0; i < comparison->count; i++) {
        struct compared_voter *voter = &comparison->voters[i];

        if (remote->is_connected && voter->id == remote->member_id) {
            voter->url = remote->at;
            voter->tries_left = PAGE_TRIES;
        }
        has_all &= voter->tries_left > 0;
    }
    return has_all;
}

/* Returns true if the last URL is that of a learner, whose failure explains no voter's absence. */
static bool is_at_learner(const Etcdserverpb__MemberListResponse *list, const struct remote *remote)
{
    for (size_t i = 0; i < list->n_members; i++)
        for (size_t j = 0; list->members[i]->islearner && j < list->members[i]->n_clienturls; j++)
            if (strcmp(list->members[i]->clienturls[j], remote->urls[remote->at]) == 0)
                return true;
    return remote_says(remote, "is a learner") || remote_says(remote, "not supported for learner");
}

bool etcd_comparison_begin(struct etcd_comparison *comparison, struct remote *remote)
{
    Etcdserverpb__MemberListResponse *list = remote_members(remote);
    bool fits = list != NULL && list->n_members <= COMPARISON_VOTERS_MAX;

    etcd_comparison_release(comparison);
    *comparison = (struct etcd_comparison){
        .limit = PAGE_KEYS_FIRST, .wait_ms = PAGE_MS, .reason = "no known URL leads there"};
    if (list == NULL)
        return false;
    for (size_t i = 0; fits && i < list->n_members; i++) {
        struct compared_voter *voter = &comparison->voters[comparison->count];

        voter->id = list->members[i]->id;
        (void)snprintf(voter->name, sizeof(voter->name), "%s", list->members[i]->name);
        comparison->count += !list->members[i]->islearner;
    }
    if (!fits) {
        remote_free(list);
        return remote_fail(remote, "etcd has more members than decree can compare");
    }
    for (size_t url = 0; !meet_voter(comparison, remote) && url < remote->url_count; url++)
        if (!remote_connect_to(remote, url) && !is_at_learner(list, remote))
            note_reason(comparison, remote);
    remote_free(list);
    comparison->is_over = comparison->count < 2;
    byte_buffer_append(&comparison->key, "", 1);
    return !comparison->key.failed || remote_fail(remote, "out of memory");
}

void etcd_comparison_release(struct etcd_comparison *comparison)
{
    byte_buffer_release(&comparison->key);
}

/* ---- pages ---- */

static uint64_t sum_of_page(const Etcdserverpb__RangeResponse *page)
{
    uint64_t sum = page->more != 0;

    for (size_t i = 0; i < page->n_kvs; i++) {
        const Mvccpb__KeyValue *pair = page->kvs[i];
        const int64_t numbers[] = {pair->create_revision, pair->mod_revision, pair->version,
                                   pair->lease};

        sum = checksum(numbers, sizeof(numbers), sum);
        sum = checksum(pair->key.data, pair->key.len, sum);
        sum = checksum(pair->value.data, pair->value.len, sum);
    }
    return sum << 1 | 1;
}

/* A voter that has the revision of a page shows the same page with or without a quorum. Only one
 * that lacks it has to catch up first, by a linearizable read, which waits for etcd's syncs. */
static Etcdserverpb__RangeResponse *ask_page(struct remote *remote,
                                             Etcdserverpb__RangeRequest request)
{
    Etcdserverpb__RangeResponse *page;

    request.serializable = !request.count_only;
    page = remote_ask(remote, &request.base);
    if (page != NULL || !request.serializable || !remote_says(remote, "future revision"))
        return page;
    request.serializable = false;
    return remote_ask(remote, &request.base);
}

static Etcdserverpb__RangeResponse *ask_voter(struct remote *remote,
                                              const struct compared_voter *voter,
                                              const Etcdserverpb__RangeRequest *request,
                                              uint64_t wait_ms)
{
    Etcdserverpb__RangeResponse *page = NULL;

    remote->deadline_ms = remote_now_ms(remote) + wait_ms;
    remote->timeout_ms = wait_ms;
    remote->answer_bytes_max = request->limit > 1 ? PAGE_BYTES_MAX : 0;
    if (remote_connect_to(remote, voter->url) &&
        (remote->member_id == voter->id ||
         remote_fail(remote, "a URL leads to several members, as a load balancer does")))
        page = ask_page(remote, *request);
    remote->deadline_ms = remote->timeout_ms = remote->answer_bytes_max = 0;
    return page;
}

/* Changes what has made a read fail, or else counts the failure against the voter. */
static void prepare_retry(struct etcd_comparison *comparison, struct compared_voter *voter,
                          struct remote *remote)
{
    comparison->revision = 0;
    if (remote->status == GRPC_RESOURCE_EXHAUSTED && comparison->limit > 1) {
        comparison->limit = (comparison->limit + 7) / 8;
    } else if (!remote_says(remote, "has been compacted") ||
               ++comparison->compactions > PAGE_COMPACTIONS_MAX) {
        note_reason(comparison, remote);
        if (--voter->tries_left > 0)
            remote->link.rest(remote->link.context, comparison->wait_ms / 20);
    }
}

/* Asks each voter, and notes the checksums. Returns one of the pages, or NULL if the step has to be
 * repeated. *ret_are_level says whether all voters have shown the same revision. */
static Etcdserverpb__RangeResponse *ask_voters(struct etcd_comparison *comparison,
                                               struct remote *remote,
                                               const Etcdserverpb__RangeRequest *request,
                                               bool *ret_are_level)
{
    Etcdserverpb__RangeResponse *last = NULL;

    *ret_are_level = true;
    comparison->revision = 0;
    for (size_t i = 0; i < comparison->count; i++) {
        struct compared_voter *voter = &comparison->voters[i];
        Etcdserverpb__RangeResponse *page;

        if (voter->tries_left == 0)
            continue;
        page = ask_voter(remote, voter, request, comparison->wait_ms);
        voter->sum = page != NULL ? sum_of_page(page) : 0;
        /* This voter has caught up, and still lacks a revision that another has shown. No page has
         * the sum 0, so it differs from each voter that answers. */
        if (page == NULL && request->revision > 0 && remote_says(remote, "future revision"))
            continue;
        if (page == NULL) {
            remote_free(last);
            prepare_retry(comparison, voter, remote);
            return NULL;
        }
        if (last != NULL && page->header->revision != comparison->revision)
            *ret_are_level = false;
        if (page->header->revision > comparison->revision)
            comparison->revision = page->header->revision;
        remote_free(last);
        last = page;
    }
    return last;
}

/* Finds the first key after those with the page's prefix. It is empty if there is none. */
static void find_page_end(const struct etcd_comparison *comparison, struct byte_buffer *end)
{
    byte_buffer_append(end, comparison->key.data, comparison->prefix_bytes);
    while (end->size > 0 && ++end->data[end->size - 1] == 0)
        end->size--;
}

static void turn_page(struct etcd_comparison *comparison, const Etcdserverpb__RangeResponse *page,
                      const struct byte_buffer *end)
{
    struct byte_buffer *key = &comparison->key;

    for (size_t i = 0; i < comparison->count; i++)
        if (comparison->voters[i].tries_left > 0)
            comparison->voters[i].tries_left = PAGE_TRIES;
    comparison->compactions = 0;
    key->size = 0;
    if (!page->more || page->n_kvs == 0) {
        byte_buffer_append(key, end->data, end->size);
        comparison->prefix_bytes = end->size > 0 ? end->size - 1 : 0;
        return;
    }
    byte_buffer_append(key, page->kvs[page->n_kvs - 1]->key.data,
                       page->kvs[page->n_kvs - 1]->key.len);
    byte_buffer_append(key, "", 1);
    comparison->prefix_bytes += page->count > RANGE_PAGES_MAX * comparison->limit;
    if (comparison->prefix_bytes > key->size)
        comparison->prefix_bytes = key->size;
    if (comparison->limit < PAGE_KEYS_MAX &&
        protobuf_c_message_get_packed_size(&page->base) < PAGE_BYTES_MAX / 4)
        comparison->limit *= 2;
}

/* Counts the compared voters. If `like` is set, only those with the same page as it count. */
static size_t count_compared(const struct etcd_comparison *comparison,
                             const struct compared_voter *like)
{
    size_t count = 0;

    for (size_t i = 0; i < comparison->count; i++)
        count += comparison->voters[i].tries_left > 0 &&
                 (like == NULL || comparison->voters[i].sum == like->sum);
    return count;
}

/* Returns a voter of the largest group that has the same page. */
static const struct compared_voter *commonest_voter(const struct etcd_comparison *comparison)
{
    const struct compared_voter *best = &comparison->voters[0];

    for (size_t i = 1; i < comparison->count; i++)
        if (count_compared(comparison, &comparison->voters[i]) > count_compared(comparison, best))
            best = &comparison->voters[i];
    return best;
}

/* Decides after a step in which each compared voter has given its page, or lacks the revision. A
 * wrong "equal" here would let a migration drop the writes that only one voter has. */
static void judge_step(struct etcd_comparison *comparison, int64_t asked_revision, bool are_level)
{
    size_t alike = count_compared(comparison, commonest_voter(comparison));
    bool has_read_all_keys = comparison->key.size == 0;
    /* After the last page, no voter may lack a revision that another has. That is so if all show
     * the same one. While clients write they do not, and the next step asks each for the highest. */
    bool have_all_revisions = are_level || asked_revision > 0;

    assert(alike > 0 && alike <= count_compared(comparison, NULL));
    comparison->differs = alike < count_compared(comparison, NULL);
    comparison->is_over = comparison->differs || (has_read_all_keys && have_all_revisions);
}

bool etcd_comparison_step(struct etcd_comparison *comparison, struct remote *remote)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *page;
    struct byte_buffer end = {0}, *key = &comparison->key;
    bool are_level;

    assert(!comparison->is_over);
    request.key = remote_bytes(REMOTE_ZERO);
    request.revision = comparison->revision;
    /* Without a revision to read at, and after the last page, a step only asks for revisions. */
    request.count_only = request.revision == 0 || key->size == 0;
    if (!request.count_only) {
        find_page_end(comparison, &end);
        request.range_end = end.size > 0 ? (ProtobufCBinaryData){end.size, end.data} : request.key;
        request.key = (ProtobufCBinaryData){key->size, key->data};
        request.limit = comparison->limit;
    }
    page = ask_voters(comparison, remote, &request, &are_level);
    if (page != NULL)
        judge_step(comparison, request.revision, are_level);
    /* A single voter has nobody to be compared with. The result names those that are missing. */
    if (count_compared(comparison, NULL) < 2)
        comparison->is_over = true;
    if (page != NULL && !request.count_only)
        turn_page(comparison, page, &end);
    remote_free(page);
    byte_buffer_release(&end);
    return !key->failed || remote_fail(remote, "out of memory");
}

void etcd_comparison_repeat(struct etcd_comparison *comparison, struct remote *remote,
                            uint64_t wait_ms)
{
    for (size_t i = 0; i < comparison->count; i++)
        comparison->voters[i].tries_left = comparison->voters[i].tries_left > 0;
    comparison->wait_ms = wait_ms;
    comparison->key.size = 0;
    comparison->revision = 0;
    comparison->is_over = count_compared(comparison, NULL) < 2;
    while (!comparison->is_over && etcd_comparison_step(comparison, remote)) {}
}

/* ---- the result ---- */

bool etcd_comparison_covers(const struct etcd_comparison *comparison, uint64_t id)
{
    for (size_t i = 0; i < comparison->count; i++)
        if (comparison->voters[i].id == id)
            return comparison->voters[i].tries_left > 0;
    return false;
}

static void name_voter(char names[static VOTER_NAMES_BYTES], const struct compared_voter *voter)
{
    size_t size = strlen(names);

    (void)snprintf(names + size, VOTER_NAMES_BYTES - size, "%s%s (id %" PRIx64 ")",
                   size > 0 ? ", " : "", voter->name, voter->id);
}

enum comparison_result etcd_comparison_result(const struct etcd_comparison *comparison,
                                              char ret_text[static COMPARISON_TEXT_BYTES])
{
    char most[VOTER_NAMES_BYTES] = "", others[VOTER_NAMES_BYTES] = "";
    char absent[VOTER_NAMES_BYTES] = "";
    uint64_t sum = commonest_voter(comparison)->sum;

    for (size_t i = 0; i < comparison->count; i++) {
        const struct compared_voter *voter = &comparison->voters[i];

        name_voter(voter->tries_left == 0 ? absent : voter->sum == sum ? most : others, voter);
    }
    ret_text[0] = '\0';
    if (comparison->differs) {
        (void)snprintf(ret_text, COMPARISON_TEXT_BYTES,
                       "etcd's members differ: the data of %.280s are not those of %.280s. Choose "
                       "which to keep, save a snapshot of each other member, remove it with "
                       "`etcdctl member remove ID`, and begin again with --from",
                       others, most);
        return COMPARISON_DIFFERENT;
    }
    if (absent[0] == '\0')
        return COMPARISON_EQUAL;
    (void)snprintf(ret_text, COMPARISON_TEXT_BYTES,
                   "these members of etcd were not compared, so a write that only they have is not "
                   "copied: %s (%s); to compare them, start them and list them in --from",
                   absent, comparison->reason);
    return count_compared(comparison, NULL) > comparison->count / 2 ? COMPARISON_MAJORITY
                                                                    : COMPARISON_MINORITY;
}
