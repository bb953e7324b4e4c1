/* SPDX-License-Identifier: MIT */
/* lab_json.h -- appends JSON to a line, with the commas between values.
 *
 * name is the key of the value in its object, or NULL outside an object.
 */
#ifndef DECREE_LAB_LAB_JSON_H
#define DECREE_LAB_LAB_JSON_H

#include "byte_buffer.h"
#include "lab_events.h"

/* Appends JSON as it is: a literal, or an opening bracket. */
void lab_json_raw(struct byte_buffer *line, const char *name, const char *json);
void lab_json_close(struct byte_buffer *line, char bracket);

void lab_json_bool(struct byte_buffer *line, const char *name, bool value);
void lab_json_number(struct byte_buffer *line, const char *name, uint64_t number);

/* Appends a string, or nothing if text is NULL. */
void lab_json_text(struct byte_buffer *line, const char *name, const char *text);

void lab_json_ballot(struct byte_buffer *line, const char *name, struct lab_ballot ballot);
void lab_json_nodes(struct byte_buffer *line, const char *name, unsigned set);

/* Appends the fields of a vote to an open object. */
void lab_json_vote(struct byte_buffer *line, const struct lab_vote *vote);

/* Appends an array of votes. With of_node, each also gets the field "decided". */
void lab_json_votes(struct byte_buffer *line, const char *name, const struct lab_vote *votes,
                    unsigned count, bool of_node);

void lab_ballot_text(struct lab_ballot ballot, char ret_text[LAB_TEXT_BYTES]);

#endif
