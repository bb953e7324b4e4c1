/* SPDX-License-Identifier: MIT */
/* synod_json.c -- see synod_json.h. */
#include "synod_json.h"

#include "message_json.h"
#include "utf8.h"

static void synod_json_put_value(struct json_writer *json, const uint8_t *data, size_t size)
{
    if (utf8_is_text(data, size))
        json_put_sized_text(json, "value", data, size);
    else
        json_put_base64(json, "value_base64", data, size);
}

static void put_ballot(const struct synod_arguments *arguments, struct json_writer *json,
                       const char *key, struct decree_ballot ballot)
{
    if (ballot.round == 0)
        return;
    json_begin_object(json, key);
    json_put_unsigned(json, "round", ballot.round);
    json_put_text(json, "node", synod_spec_name(&arguments->spec, ballot.node));
    json_end_object(json);
}

void synod_json_print_value(const uint8_t *data, size_t size)
{
    struct json_writer json = json_line_begin_object();

    synod_json_put_value(&json, data, size);
    json_line_end_object(&json);
}

static struct json_writer begin_event(double seconds, const char *event)
{
    struct json_writer json = json_line_begin_object();

    json_put_real(&json, "time", seconds, 6);
    json_put_text(&json, "event", event);
    return json;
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
    struct json_writer json = begin_event(seconds, synod_happening_name(happening->type));

    if (happening->peer != 0)
        json_put_text(&json, peer_key(happening->type),
                      synod_spec_name(&arguments->spec, happening->peer));
    put_ballot(arguments, &json, "ballot", happening->ballot);
    put_ballot(arguments, &json, "voted", happening->voted);
    if (happening->value != NULL)
        synod_json_put_value(&json, happening->value->data, happening->value->size);
    if (happening->type == SYNOD_RESTORED)
        json_put_bool(&json, "decided", happening->decided);
    json_line_end_object(&json);
}

void synod_json_print_start(const struct synod_arguments *arguments, double seconds)
{
    const struct synod_spec *spec = &arguments->spec;
    struct json_writer json = begin_event(seconds, "start");

    json_put_text(&json, "self", synod_spec_name(spec, spec->self));
    json_begin_array(&json, "nodes");
    for (decree_node_id id = 1; id <= spec->count; id++)
        json_put_text(&json, NULL, synod_spec_name(spec, id));
    json_end_array(&json);
    json_put_text(&json, "kind", synod_kind_name(arguments->kind));
    json_put_unsigned(&json, "prepareNum", spec->prepare_quorum);
    json_put_unsigned(&json, "voteNum", spec->vote_quorum);
    json_put_text(&json, "path", arguments->path);
    json_line_end_object(&json);
}
