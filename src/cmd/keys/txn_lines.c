/* SPDX-License-Identifier: MIT */
/* txn_lines.c -- see txn_lines.h. */
#include "txn_lines.h"

#include <stdlib.h>
#include <string.h>

#include "command_line.h"
#include "command_words.h"
#include "key_request.h"
#include "txn_compare.h"

struct txn_line {
    struct txn_line *previous;
    Etcdserverpb__Compare compare;
    struct key_request request;
    char text[];
};

struct txn_lines *txn_lines_new(void)
{
    struct txn_lines *txn = calloc(1, sizeof(*txn));

    if (txn == NULL)
        return NULL;
    etcdserverpb__txn_request__init(&txn->request);
    txn->request.compare = txn->compares;
    txn->request.success = txn->success;
    txn->request.failure = txn->failure;
    return txn;
}

static const char *txn_read_request(struct txn_line *line, unsigned number)
{
    static const char *const verbs[] = {"put", "get", "del", NULL};
    static const char *const commands[] = {"decree put", "decree get", "decree del"};
    static const struct argp *const parsers[] = {&put_argp, &get_argp, &del_argp};
    struct command_line_place place = {"decree txn", number, ETCDCTL_EXIT_INPUT, GO_DASHES_NONE};
    struct line_words words = {0};
    const char *problem = line_words_split(&words, line->text);
    int verb = words.count > 0 ? command_word_find(verbs, words.items[0]) : -1;

    if (problem != NULL)
        return problem;
    if (verb < 0)
        return "a request must be a put, get or del; compares come before the first empty line";
    if (words.count == 1)
        return "the key is missing";
    if (!etcdctl_is_name())
        place.dashes = parsers[verb] == &put_argp ? GO_DASHES_WORDS : GO_DASHES_SIGNS;
    etcdserverpb__request_op__init(&line->request.op);
    line->request.range.words = &words;
    command_line_parse_at(parsers[verb], &place, commands[verb], words.count, words.items,
                          &line->request);
    line->request.range.words = NULL;
    return NULL;
}

const char *txn_lines_add(struct txn_lines *txn, enum txn_part part, unsigned number,
                          const char *text)
{
    size_t size = strlen(text);
    struct txn_line *line;

    txn->bytes += size;
    if (++txn->count > TXN_LINES_MAX || txn->bytes > TXN_BYTES_MAX)
        return "the transaction has more than 65536 lines or 64 MiB";
    line = calloc(1, sizeof(*line) + size + 1);
    if (line == NULL)
        return "out of memory";
    memcpy(line->text, text, size + 1);
    line->previous = txn->last;
    txn->last = line;
    if (part == TXN_COMPARES) {
        txn->compares[txn->request.n_compare++] = &line->compare;
        return txn_compare_read(&line->compare, line->text);
    }
    if (part == TXN_SUCCESS)
        txn->success[txn->request.n_success++] = &line->request.op;
    else
        txn->failure[txn->request.n_failure++] = &line->request.op;
    return txn_read_request(line, number);
}

void txn_lines_free(struct txn_lines *txn)
{
    while (txn != NULL && txn->last != NULL) {
        struct txn_line *line = txn->last;

        txn->last = line->previous;
        free(line->request.memory);
        free(line);
    }
    free(txn);
}
