/* SPDX-License-Identifier: MIT */
/* insight_program.c -- registers the diagnostic commands and their hooks with the `decree`
 * program. */
#include <stddef.h>

#include "command_feature.h"
#include "insight_calls.h"
#include "insight_command_rows.h"
#include "judgement_print.h"
#include "status_names.h"

/* Prints what has caused an alarm. It goes to standard error, because scripts read standard output. */
static void alarm_explain(struct client *client)
{
    Decree__V1__DiagnoseRequest request = DECREE__V1__DIAGNOSE_REQUEST__INIT;
    Decree__V1__Diagnosis *diagnosis;
    char text[SENTENCE_BYTES];

    if (insight_ask(client, &request.base, (ProtobufCMessage **)&diagnosis) != GRPC_OK)
        return;
    (void)fflush(stdout);
    for (size_t i = 0; i < diagnosis->n_findings; i++) {
        shown_copy(text, sizeof(text), diagnosis->findings[i]->text);
        if (strcmp(diagnosis->findings[i]->kind, "alarm") == 0)
            fprintf(stderr, "%s\n", text);
    }
    decree__v1__diagnosis__free_unpacked(diagnosis, NULL);
}

static const struct subcommand COMMANDS[] = {INSIGHT_COMMANDS(COMMAND_ROW){NULL, NULL, NULL, 0}};

const struct command_feature insight_program = {
    .commands = COMMANDS,
    .after = "status",
    .hooks = {.show_status = status_show, .explain_alarms = alarm_explain}};
