/* SPDX-License-Identifier: MIT */
/* lessor_errands.c -- serves the requests that followers send to the leader's lessor. An "errand" is
 * one such message. If it cannot be served, it gets no answer, and the follower turns to the log. */
#include <stdlib.h>

#include "lessor_inside.h"

/* All errands together have at most this many leases. */
constexpr size_t ERRAND_LEASES_MAX = 4 * LESSOR_BATCH_MAX;

struct errand_renewal {
    struct lease_renewal renewal;
    struct errand *errand;
};

struct errand {
    struct list_link link;
    uint64_t from, since_ms;
    struct lessor_message request; /* without its items */
    bool has_failed;
    size_t open; /* the renewals that are not done */
    struct errand_renewal *renewals;
    int64_t items[]; /* the ids, which their seconds replace */
};

static void errand_free(struct lessor *lessor, struct errand *errand)
{
    assert(errand->open == 0);
    lessor->errand_leases -= errand->request.count;
    list_remove(&errand->link);
    free(errand->renewals);
    free(errand);
}

static void errand_on_renewed(struct lease_renewal *renewal, int error, int64_t seconds)
{
    struct errand_renewal *part = list_owner(renewal, struct errand_renewal, renewal);
    struct errand *errand = part->errand;

    errand->items[part - errand->renewals] = seconds;
    errand->has_failed |= error != 0;
    errand->open--;
}

static void errand_on_late(struct lease_renewal *) {}

static void errand_begin_renewals(struct lessor *lessor, struct errand *errand)
{
    assert(errand->request.count > 0);
    errand->renewals = calloc(errand->request.count, sizeof(*errand->renewals));
    errand->has_failed = errand->renewals == nullptr;
    for (; !errand->has_failed && errand->open < errand->request.count; errand->open++) {
        struct errand_renewal *part = &errand->renewals[errand->open];

        part->errand = errand;
        part->renewal = (struct lease_renewal){.id = errand->items[errand->open],
                                               .done = errand_on_renewed,
                                               .late = errand_on_late,
                                               .is_errand = true};
        lessor_renew(lessor, &part->renewal);
    }
}

void lessor_take_errand(struct lessor *lessor, uint64_t from, const struct lessor_message *request)
{
    struct errand *errand;

    if (lessor->errand_leases + request->count > ERRAND_LEASES_MAX)
        return;
    errand = malloc(sizeof(*errand) + request->count * sizeof(errand->items[0]));
    if (errand == nullptr)
        return;
    *errand = (struct errand){.from = from, .since_ms = lessor->now_ms, .request = *request};
    errand->request.items = nullptr;
    for (size_t i = 0; i < request->count; i++)
        errand->items[i] = lessor_item(request, i);
    list_init(&errand->link);
    list_append(&lessor->errands, &errand->link);
    lessor->errand_leases += request->count;
    if (request->kind == LESSOR_RENEWALS)
        errand_begin_renewals(lessor, errand);
    lessor_wake(lessor);
}

/* Returns false if the questions must wait. A store that is behind the follower's could lack a lease,
 * or the beginning of a later leader. */
static bool errand_answer_questions(struct lessor *lessor, struct errand *errand)
{
    const struct kv *kv = lessor_kv(lessor);
    struct kv_lease lease;

    if (lessor->state != LESSOR_LEADS || kv_lease_stamp(kv) < errand->request.progress) {
        errand->has_failed = lessor->now_ms - errand->since_ms >= LESSOR_ANSWER_MS;
        return errand->has_failed;
    }
    for (size_t i = 0; i < errand->request.count; i++)
        errand->items[i] = kv_lease(kv, errand->items[i], &lease)
                               ? lessor_seconds_left(lessor, &lease)
                               : -1;
    return true;
}

void lessor_serve_errands(struct lessor *lessor)
{
    for (struct list_link *link = lessor->errands.next, *next; link != &lessor->errands;
         link = next) {
        struct errand *errand = list_owner(link, struct errand, link);
        const struct lessor_message answer = {.kind = LESSOR_ANSWER,
                                              .number = errand->request.number,
                                              .progress = lessor->applied,
                                              .count = errand->request.count};

        next = link->next;
        if (errand->open > 0 ||
            (errand->request.kind == LESSOR_QUESTIONS && !errand_answer_questions(lessor, errand)))
            continue;
        if (!errand->has_failed)
            (void)lessor_send(lessor, errand->from, &answer, errand->items);
        errand_free(lessor, errand);
    }
}

void lessor_free_errands(struct lessor *lessor)
{
    while (!list_alone(&lessor->errands))
        errand_free(lessor, list_owner(lessor->errands.next, struct errand, link));
}
