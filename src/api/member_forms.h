/* SPDX-License-Identifier: MIT */
/* member_forms.h -- converts between the members and changes of <decree/node.h> and their internal
 * forms. */
#ifndef DECREE_API_MEMBER_FORMS_H
#define DECREE_API_MEMBER_FORMS_H

#include <decree/node.h>

#include "cluster_spec.h"
#include "host_members.h"

/* These check a member's name, and parse a list of members. Each name must fit into struct
 * decree_member. Errors: INVALID, with a reason in error_text, a buffer of SENTENCE_BYTES. */
[[nodiscard]] int member_name_check(const char *name, char *error_text);
[[nodiscard]] int member_spec_parse(struct cluster_spec *ret_spec, const char *text,
                                    bool addresses_optional, char *error_text);

/* Fills in all fields but the members' progress, and clears the other bytes. */
void member_list_init(struct decree_member_list *list, const struct roster *roster);
void member_list_note_progress(struct decree_member_list *list, const struct host *host);

/* Converts a program's change to the internal form. Errors: INVALID, with a reason of at most
 * SENTENCE_BYTES. */
[[nodiscard]] int member_change_parse(struct roster_change *change,
                                      const struct decree_change *given, char *error_text);
uint64_t member_change_timeout_ns(const struct decree_change *given);

/* Calls the program's `done` with the outcome of engine_change(). */
void member_change_report(int error, const struct roster_outcome *outcome, decree_change_done *done,
                          void *argument);

#endif
