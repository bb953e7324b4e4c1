/* SPDX-License-Identifier: MIT */
/* synod_json.c -- see synod_json.h. */
#include "synod_json.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base64.h"

static void synod_json_set_value(json_t *line, const uint8_t *data, size_t size)
{
    json_t *text = json_stringn((const char *)data, size);
    size_t encoded_size = base64_encoded_size(size);
    char *encoded;

    if (text != NULL) {
        json_object_set_new(line, "value", text);
        return;
    }
    encoded = malloc(encoded_size);
    if (encoded == NULL)
        return;
    base64_encode(encoded, data, size);
    json_object_set_new(line, "value_base64", json_stringn(encoded, encoded_size));
    free(encoded);
}

static void set_ballot(const struct synod_arguments *arguments, json_t *line, const char *key,
                       struct decree_ballot ballot)
{
    if (ballot.round != 0)
        json_object_set_new(line, key,
                            json_pack("{sIss}", "round", (json_int_t)ballot.round, "node",
                                      synod_spec_name(&arguments->spec, ballot.node)));
}

static void print_object(json_t *line)
{
    json_dumpf(line, stdout, JSON_COMPACT | JSON_REAL_PRECISION(15));
    printf("\n");
    json_decref(line);
}

void synod_json_print_value(const uint8_t *data, size_t size)
{
    json_t *line = json_object();

    synod_json_set_value(line, data, size);
    print_object(line);
}

static json_t *new_object(double seconds, const char *event)
{
    double time = (double)(uint64_t)(seconds * 1e6 + 0.5) / 1e6; /* whole microseconds */

    return json_pack("{sfss}", "time", time, "event", event);
}

static const char *peer_key(enum synod_happening_type type)
{
    return type == SYNOD_PROMISE_GIVEN || type == SYNOD_VOTE_GIVEN || type == SYNOD_REFUSAL_GIVEN
               ? "to"
               : "from";
}

void synod_json_print(const struct synod_arguments *arguments, double seconds,
                      const struct synod_happening *happening)
{
    json_t *line = new_object(seconds, synod_happening_name(happening->type));

    if (happening->peer != 0)
        json_object_set_new(line, peer_key(happening->type),
                            json_string(synod_spec_name(&arguments->spec, happening->peer)));
    set_ballot(arguments, line, "ballot", happening->ballot);
    set_ballot(arguments, line, "voted", happening->voted);
    if (happening->value != NULL)
        synod_json_set_value(line, happening->value->data, happening->value->size);
    if (happening->type == SYNOD_RESTORED)
        json_object_set_new(line, "decided", json_boolean(happening->decided));
    print_object(line);
}

void synod_json_print_start(const struct synod_arguments *arguments, double seconds)
{
    const struct synod_spec *spec = &arguments->spec;
    json_t *line = new_object(seconds, "start"), *nodes = json_array();

    for (decree_node_id id = 1; id <= spec->count; id++)
        json_array_append_new(nodes, json_string(synod_spec_name(spec, id)));
    json_object_set_new(line, "self", json_string(synod_spec_name(spec, spec->self)));
    json_object_set_new(line, "nodes", nodes);
    json_object_set_new(line, "kind", json_string(synod_kind_name(arguments->kind)));
    json_object_set_new(line, "prepareNum", json_integer(spec->prepare_quorum));
    json_object_set_new(line, "voteNum", json_integer(spec->vote_quorum));
    json_object_set_new(line, "path", json_string(arguments->path));
    print_object(line);
}
