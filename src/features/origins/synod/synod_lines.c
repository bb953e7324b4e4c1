/* SPDX-License-Identifier: MIT */
/* synod_lines.c -- see synod_lines.h. */
#include "synod_lines.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "output.h"
#include "synod_json.h"
#include "synod_text.h"

double synod_seconds_since(uint64_t began_ns)
{
    return (double)(uv_hrtime() - began_ns) / 1e9;
}

static bool has_value(const struct synod_happening *happening)
{
    return happening->type == SYNOD_CHOSEN ||
           (happening->type == SYNOD_RESTORED && happening->decided);
}

/* Prints the value on a line of its own. With --quiet, the output is meant for programs, so the
 * value is printed without escapes. */
static void synod_lines_print_value(const struct synod_lines *lines,
                                    const struct decree_value *value)
{
    size_t size = 4 * (size_t)value->size + 32;
    char *text;

    if (lines->arguments->quiet) {
        output_line(value->data, value->size);
        return;
    }
    text = malloc(size);
    if (text == NULL)
        return;
    synod_value_text(text, size, value);
    text[strlen(text) - 1] = '\0';
    printf("chosen: %s\n", text + 1);
    free(text);
}

void synod_lines_print(void *context, const struct synod_happening *happening)
{
    const struct synod_lines *lines = context;
    double seconds = synod_seconds_since(lines->began_ns);

    if (lines->arguments->json) {
        synod_json_print(lines->arguments, seconds, happening);
    } else if (!lines->arguments->quiet) {
        printf("%9.3f  %-8s ", seconds, synod_happening_name(happening->type));
        synod_text_print(lines->arguments, happening);
        printf("\n");
    }
    if (has_value(happening) && !lines->arguments->json)
        synod_lines_print_value(lines, happening->value);
    fflush(stdout);
}

void synod_lines_start(const struct synod_lines *lines)
{
    const struct synod_arguments *arguments = lines->arguments;
    double seconds = synod_seconds_since(lines->began_ns);

    if (arguments->json) {
        synod_json_print_start(arguments, seconds);
    } else if (!arguments->quiet) {
        printf("%9.3f  %-8s ", seconds, "start");
        synod_text_print_start(arguments);
        printf("\n");
    }
    fflush(stdout);
}

void synod_lines_init(struct synod_lines *lines, const struct synod_arguments *arguments)
{
    *lines = (struct synod_lines){.arguments = arguments, .began_ns = uv_hrtime()};
}
