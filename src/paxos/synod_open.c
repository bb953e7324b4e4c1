/* SPDX-License-Identifier: MIT */
/* synod_open.c -- opens and closes a synod; see synod.c. */
#include <stdlib.h>

#include "synod_inside.h"

#define RETRY_AFTER_NS UINT64_C(100000000)

int decree_synod_open(struct decree_synod **ret_synod, const struct decree_synod_config *config)
{
    struct membership members;
    struct decree_synod *synod;

    if (!membership_init(&members, config->members, config->member_count, config->self))
        return DECREE_INVALID;
    if (!membership_set_quorums(&members, config->prepare_quorum, config->vote_quorum))
        return DECREE_QUORUM;
    synod = calloc(1, sizeof(*synod));
    if (synod == NULL)
        return DECREE_NOMEM;
    synod->members = members;
    synod->retry_after_ns = config->retry_after_ns == 0 ? RETRY_AFTER_NS : config->retry_after_ns;
    synod->retry_at_ns = UINT64_MAX;
    synod->backoff = 1;
    prng_init(&synod->prng, config->seed);
    *ret_synod = synod;
    return 0;
}

void decree_synod_close(struct decree_synod *synod)
{
    if (synod == NULL)
        return;
    decree_value_unref(synod->state.value);
    decree_value_unref(synod->proposal);
    decree_value_unref(synod->best_value);
    free(synod);
}

const char *decree_synod_message_name(enum decree_synod_message_type type)
{
    static const char *const names[] = {"?",
#define SYNOD_NAME(name, text, fields) text,
                                        DECREE_SYNOD_MESSAGE_TABLE(SYNOD_NAME)
#undef SYNOD_NAME
    };
    size_t index = (size_t)type;

    return names[index < sizeof(names) / sizeof(names[0]) ? index : 0];
}
