/* SPDX-License-Identifier: MIT */
/* yaml_text.c -- see yaml_text.h. */
#include "yaml_text.h"

#include <stdarg.h>
#include <stdbool.h>
#include <string.h>

#include <decree/node.h>

#include "sentence.h"
#include "text_file.h"
#include "text_lookalike.h"

/* libyaml's time grows with the square of the depth, and of the number of anchors. */
#define DEPTH_MAX 16
#define EVENTS_MAX 10000u

struct yaml_shape {
    int depth;
    unsigned events, documents;
    size_t unread_line;
};

static const struct text_lookalike *yaml_text_lookalike(const struct yaml_text *text,
                                                        yaml_mark_t mark)
{
    return text_lookalike_in_line(text_file_line(text->bytes, mark.line + 1));
}

int yaml_text_fail(const struct yaml_text *text, yaml_mark_t mark, const char *format, ...)
{
    const struct text_lookalike *lookalike = yaml_text_lookalike(text, mark);
    char what[SENTENCE_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(what, sizeof(what), format, arguments);
    va_end(arguments);
    if (lookalike != NULL && strstr(what, lookalike->advice) == NULL)
        return sentence_fail(text->error_text, DECREE_INVALID,
                             "%.200s, line %zu: %s. The line has %s", text->path, mark.line + 1,
                             what, lookalike->advice);
    return sentence_fail(text->error_text, DECREE_INVALID, "%.200s, line %zu: %s", text->path,
                         mark.line + 1, what);
}

/* libyaml notices these mistakes only in a later line, or does not name them. */
static const char *yaml_text_hint(const struct yaml_text *text)
{
    static const struct {
        const char *sign, *hint;
    } causes[] = {
        {"```", "; remove the lines with ```"},
        {"\u00A0", "; the file has a no-break space, which YAML does not take for a space"},
        {"\uFF1A", "; the file has a full-width colon, which YAML does not take for a colon"},
        {"// ", "; comments begin with #, not with //"},
        {"\t", "; indent with spaces, not tabs"},
    };

    for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++)
        if (strstr(text->bytes, causes[i].sign) != NULL)
            return causes[i].hint;
    return "";
}

static int explain_parser(const struct yaml_text *text, const yaml_parser_t *parser)
{
    if (parser->problem == NULL)
        return sentence_explain(text->error_text, DECREE_NOMEM);
    if (parser->error == YAML_READER_ERROR)
        return sentence_fail(text->error_text, DECREE_INVALID, "%.200s, line %zu: %s (U+%04X)",
                             text->path, text_file_line_number(text->bytes, parser->problem_offset),
                             parser->problem, (unsigned)parser->problem_value);
    if (parser->context == NULL)
        return yaml_text_fail(text, parser->problem_mark, "invalid YAML: %s%s", parser->problem,
                              yaml_text_hint(text));
    return yaml_text_fail(text, parser->problem_mark, "invalid YAML: %s (%s, line %zu)%s",
                          parser->problem, parser->context, parser->context_mark.line + 1,
                          yaml_text_hint(text));
}

static int shape_add_event(struct yaml_shape *shape, const struct yaml_text *text,
                           const yaml_event_t *event)
{
    shape->documents += event->type == YAML_DOCUMENT_START_EVENT;
    shape->depth += event->type == YAML_MAPPING_START_EVENT ||
                    event->type == YAML_SEQUENCE_START_EVENT;
    shape->depth -= event->type == YAML_MAPPING_END_EVENT || event->type == YAML_SEQUENCE_END_EVENT;
    if (shape->depth > DEPTH_MAX || ++shape->events > EVENTS_MAX)
        return yaml_text_fail(text, event->start_mark,
                              "the file has too many levels or entries for a configuration");
    if (shape->documents > 1 && event->type == YAML_SCALAR_EVENT && event->data.scalar.length > 0)
        shape->unread_line = event->start_mark.line + 1;
    return 0;
}

static bool open_parser(yaml_parser_t *parser, const struct yaml_text *text)
{
    if (!yaml_parser_initialize(parser))
        return false;
    yaml_parser_set_input_string(parser, (const unsigned char *)text->bytes, strlen(text->bytes));
    return true;
}

static int check_shape(struct yaml_shape *shape, const struct yaml_text *text)
{
    yaml_parser_t parser;
    bool has_ended = false;
    int error = 0;

    if (!open_parser(&parser, text))
        return sentence_explain(text->error_text, DECREE_NOMEM);
    while (error == 0 && !has_ended) {
        yaml_event_t event;

        error = yaml_parser_parse(&parser, &event) ? shape_add_event(shape, text, &event)
                                                   : explain_parser(text, &parser);
        has_ended = event.type == YAML_STREAM_END_EVENT || shape->unread_line != 0;
        yaml_event_delete(&event);
    }
    yaml_parser_delete(&parser);
    return error;
}

int yaml_text_load(const struct yaml_text *text, yaml_document_t *ret_document,
                   size_t *ret_unread_line)
{
    struct yaml_shape shape = {0};
    yaml_parser_t parser;
    int error = check_shape(&shape, text);

    if (error != 0)
        return error;
    if (!open_parser(&parser, text))
        return sentence_explain(text->error_text, DECREE_NOMEM);
    if (!yaml_parser_load(&parser, ret_document))
        error = explain_parser(text, &parser);
    else
        *ret_unread_line = shape.unread_line;
    yaml_parser_delete(&parser);
    return error;
}
