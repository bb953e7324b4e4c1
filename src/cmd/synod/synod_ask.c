/* SPDX-License-Identifier: MIT */
/* synod_ask.c -- see synod_ask.h. */
#include "synod_ask.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client_synod.h"
#include "http_get.h"

#define HTTP_OK 200u
#define HTTP_UNAVAILABLE 503u

static void set_outcome(struct synod_answer *answer, enum synod_outcome outcome, const char *reason)
{
    answer->outcome = outcome;
    snprintf(answer->reason, sizeof(answer->reason), "%s", reason);
}

static void synod_ask_set_value(struct synod_answer *answer, const void *value, size_t size)
{
    answer->value = malloc(size + 1);
    if (answer->value == NULL) {
        set_outcome(answer, SYNOD_OUTCOME_UNREACHABLE, "out of memory");
        return;
    }
    if (size > 0)
        memcpy(answer->value, value, size);
    answer->size = size;
    answer->outcome = SYNOD_OUTCOME_VALUE;
}

void synod_ask_http(struct synod_answer *ret_answer, const struct endpoint *endpoint,
                    uint64_t timeout_ms)
{
    struct http_answer answer;
    char text[64];

    *ret_answer = (struct synod_answer){.outcome = 0};
    http_get(endpoint, "/value", timeout_ms, &answer);
    snprintf(text, sizeof(text), "it answered GET /value with status %u", answer.status);
    if (answer.status == HTTP_OK)
        synod_ask_set_value(ret_answer, answer.body, answer.size);
    else if (answer.status == HTTP_UNAVAILABLE)
        ret_answer->outcome = SYNOD_OUTCOME_NOT_YET;
    else if (answer.status != 0)
        set_outcome(ret_answer, SYNOD_OUTCOME_STRANGE, text);
    else
        set_outcome(ret_answer,
                    answer.was_hung_up ? SYNOD_OUTCOME_STRANGE : SYNOD_OUTCOME_UNREACHABLE,
                    answer.reason);
    http_answer_release(&answer);
}

void synod_ask_grpc(struct synod_answer *ret_answer, const struct endpoint *endpoint,
                    uint64_t timeout_ms)
{
    struct client_options options = {.endpoints = endpoint->name,
                                     .timeout_ms = timeout_ms,
                                     .dial_timeout_ms = timeout_ms,
                                     .tls.context = endpoint->tls};
    Decree__V1__ChosenValue *chosen;
    struct client *client;
    const char *reason;
    enum grpc_status code;

    *ret_answer = (struct synod_answer){.outcome = 0};
    if (client_new(&client, &options, &reason) != 0) {
        set_outcome(ret_answer, SYNOD_OUTCOME_UNREACHABLE, reason);
        return;
    }
    code = client_synod_value(client, &chosen);
    if (code == GRPC_OK) {
        synod_ask_set_value(ret_answer, chosen->value.data, chosen->value.len);
        decree__v1__chosen_value__free_unpacked(chosen, NULL);
    } else if (!client_was_answered(client)) {
        set_outcome(ret_answer, SYNOD_OUTCOME_UNREACHABLE, client_error_text(client));
    } else if (code == GRPC_UNAVAILABLE) {
        ret_answer->outcome = SYNOD_OUTCOME_NOT_YET;
    } else {
        set_outcome(ret_answer, SYNOD_OUTCOME_STRANGE, client_error_text(client));
    }
    client_free(client);
}

void synod_answer_release(struct synod_answer *answer)
{
    free(answer->value);
    answer->value = NULL;
}
