/* SPDX-License-Identifier: MIT */
/* etcd_config_file.c -- parses etcd's configuration file with libyaml; see etcd_config_file.h. */
#include "etcd_config_file.h"

#include <assert.h>
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include <yaml.h>

#include <decree/node.h>

#include "sentence.h"
#include "text_file.h"
#include "text_lookalike.h"

/* ---- the text ---- */

/* This part loads one YAML document of bounded size, and explains mistakes with their line.
 *
 * An alias refers to its node and is not expanded, so a document may have cycles. */

struct yaml_text {
    const char *path;  /* for errors */
    const char *bytes; /* from text_file_read() */
    char *error_text;  /* holds SENTENCE_BYTES */
};

/* These limit the size of a YAML document, because libyaml's time is quadratic in the depth and
 * in the number of anchors. */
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

/* Writes "PATH, line N: ..." and returns INVALID. If that line has a character that merely
 * resembles an ASCII one, such as a typographic quote, the error text points it out. */
__attribute__((format(printf, 3, 4))) static int yaml_text_fail(const struct yaml_text *text,
                                                                yaml_mark_t mark,
                                                                const char *format, ...)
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

/* Returns a hint for common mistakes that libyaml notices only in a later line, or does not
 * name. */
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

/* Loads the first YAML document, which the caller frees with yaml_document_delete(). If a
 * further document has a value, *ret_unread_line is set to that value's line, and otherwise to
 * 0. Errors: INVALID, NOMEM. */
static int yaml_text_load(const struct yaml_text *text, yaml_document_t *ret_document,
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

/* ---- the settings ---- */

#define VALUES_BYTES_MAX (1u << 18)
/* At most this many YAML mappings are read. Each use of an anchor counts. */
#define MAPPINGS_MAX 64u
#define CONFIG_FILE_FLAG FLAG(SETTING(config_file), FLAG_ETCD)

enum config_section { SECTION_TOP = 1, SECTION_CLIENT, SECTION_PEER };

static const char *const NULL_WORDS[] = {"", "~", "null", NULL};
static const char *const TRUE_WORDS[] = {"true", "yes", "y", "on", NULL};
static const char *const FALSE_WORDS[] = {"false", "no", "n", "off", NULL};

struct config {
    struct yaml_text text;
    yaml_document_t document;
    struct serve_flags *flags;
    enum config_section origins[FLAG_COUNT];
    const yaml_node_t *parents[FLAG_COUNT]; /* the mapping that has set the flag last */
    size_t values_size;                     /* the used part of flags->file_text */
    unsigned mappings;
};

struct config_entry {
    char key[FLAG_LABEL_BYTES]; /* in lower case, and safe to print */
    bool has_lookalike;
    yaml_mark_t mark;
    const yaml_node_t *parent, *value;
};

/* ---- nodes ---- */

static const yaml_node_t *config_node(struct config *config, int index)
{
    const yaml_node_t *node = yaml_document_get_node(&config->document, index);

    assert(node != NULL);
    return node;
}

static bool node_is_word(const yaml_node_t *node, const char *const *words)
{
    if (node->type != YAML_SCALAR_NODE ||
        (node->data.scalar.style != YAML_PLAIN_SCALAR_STYLE && node->data.scalar.length > 0))
        return false;
    while (*words != NULL && strcasecmp(*words, (const char *)node->data.scalar.value) != 0)
        words++;
    return *words != NULL;
}

static size_t node_pair_count(const yaml_node_t *node)
{
    return node->type == YAML_MAPPING_NODE
               ? (size_t)(node->data.mapping.pairs.top - node->data.mapping.pairs.start)
               : 0;
}

static size_t node_item_count(const yaml_node_t *node)
{
    return node->type == YAML_SEQUENCE_NODE
               ? (size_t)(node->data.sequence.items.top - node->data.sequence.items.start)
               : 0;
}

static bool node_is_empty(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE ? node_is_word(node, NULL_WORDS)
                                          : node_pair_count(node) + node_item_count(node) == 0;
}

static struct config_entry config_entry_at(struct config *config, const yaml_node_t *mapping,
                                           size_t index)
{
    const yaml_node_pair_t *pair = &mapping->data.mapping.pairs.start[index];
    const yaml_node_t *key = config_node(config, pair->key);
    struct config_entry entry = {.key = "?",
                                 .mark = key->start_mark,
                                 .parent = mapping,
                                 .value = config_node(config, pair->value)};
    size_t size = key->type == YAML_SCALAR_NODE ? key->data.scalar.length : 0;

    for (size_t i = 0; i < size && i < sizeof(entry.key) - 1; i++) {
        int byte = key->data.scalar.value[i];

        entry.key[i] =
            (char)(byte < ' ' || byte > '~' || byte == '"' || byte == '\\' ? '?' : tolower(byte));
    }
    entry.has_lookalike = size > 0 &&
                          text_lookalike_in_line((const char *)key->data.scalar.value) != NULL;
    return entry;
}

/* ---- values ---- */

static int config_append(struct config *config, const struct config_entry *entry,
                         const yaml_node_t *node, char end)
{
    size_t size;

    if (node->type != YAML_SCALAR_NODE ||
        memchr(node->data.scalar.value, 0, node->data.scalar.length) != NULL)
        return yaml_text_fail(&config->text, entry->mark,
                              "the value of '%s' must be a text or a list of texts", entry->key);
    size = node->data.scalar.length;
    while (size > 0 && node->data.scalar.value[size - 1] == '\n')
        size--;
    if (size >= VALUES_BYTES_MAX - config->values_size)
        return yaml_text_fail(&config->text, entry->mark, "the value of '%s' is too long",
                              entry->key);
    memcpy(config->flags->file_text + config->values_size, node->data.scalar.value, size);
    config->values_size += size;
    config->flags->file_text[config->values_size++] = end;
    return 0;
}

/* Converts the value to the form that it would have on the command line. */
static int config_value(struct config *config, const struct config_entry *entry, unsigned flag,
                        const char **ret_value)
{
    const char *value = config->flags->file_text + config->values_size;
    bool is_switch = flag_row(flag)->kind == KIND_SWITCH;
    size_t count = node_item_count(entry->value);
    int error = 0;

    if (is_switch && node_is_word(entry->value, TRUE_WORDS))
        value = "true";
    else if (is_switch && node_is_word(entry->value, FALSE_WORDS))
        value = "false";
    else if (count == 0)
        error = config_append(config, entry, entry->value, '\0');
    for (size_t i = 0; i < count && error == 0; i++)
        error = config_append(config, entry,
                              config_node(config, entry->value->data.sequence.items.start[i]),
                              i + 1 < count ? ',' : '\0');
    if (error == 0)
        *ret_value = value;
    return error;
}

static int config_set(struct config *config, enum config_section section,
                      const struct config_entry *entry, unsigned flag)
{
    const char *elsewhere = config->origins[flag] != section ? config->flags->values[flag] : NULL;
    const char *value = "";
    char why[SENTENCE_BYTES];
    int error;

    if (config->parents[flag] == entry->parent)
        config->flags->repeated_lines[flag] = entry->mark.line + 1;
    config->parents[flag] = entry->parent;
    if (node_is_empty(entry->value)) {
        config->flags->values[flag] = elsewhere;
        return 0;
    }
    error = config_value(config, entry, flag, &value);
    if (error != 0)
        return error;
    if (elsewhere != NULL && strcmp(elsewhere, value) != 0)
        return yaml_text_fail(
            &config->text, entry->mark,
            "'%s' has different values inside and outside of its section; check the indentation",
            entry->key);
    config->origins[flag] = section;
    if (serve_flags_set(config->flags, flag, value, why) != 0)
        return yaml_text_fail(&config->text, entry->mark, "%s", why);
    return 0;
}

/* ---- keys ---- */

static unsigned config_find_flag(enum config_section section, const char *key)
{
    if (section == SECTION_TOP)
        return flag_find(key, strlen(key));
    for (unsigned i = 0; i < FLAG_ROWS; i++) {
        const struct flag_row *row = &flag_rows[i];
        const char *known = section == SECTION_PEER ? row->peer_key : row->client_key;

        if (known != NULL && strcmp(known, key) == 0)
            return FLAG(i, FLAG_ETCD);
        if (known != NULL && row->older_key != NULL && strcmp(row->older_key, key) == 0)
            return FLAG(i, row->older != NULL ? FLAG_OLDER : FLAG_ETCD);
    }
    return FLAG_COUNT;
}

static bool entry_asks(const struct config_entry *entry)
{
    return !node_is_empty(entry->value) && !node_is_word(entry->value, FALSE_WORDS);
}

/* Returns true if a key's name seems to be about TLS. Parts of names are enough, so a misspelt name
 * counts too. */
static bool name_concerns_tls(const char *name)
{
    static const char *const parts[] = {"cert",    "tls",     "trusted", "crl",     "cipher",
                                        "allowed", "ca-file", "ca_file", "key-file"};

    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        if (strstr(name, parts[i]) != NULL)
            return true;
    return false;
}

static bool entry_asks_for_tls(const struct config_entry *entry)
{
    return entry_asks(entry) && name_concerns_tls(entry->key);
}

/* Returns true if the entry's value is used again through a YAML anchor. */
static bool config_is_template(struct config *config, const struct config_entry *entry)
{
    const yaml_document_t *document = &config->document;
    int index = (int)(entry->value - document->nodes.start) + 1;
    size_t uses = 0;

    for (const yaml_node_t *node = document->nodes.start; node < document->nodes.top; node++) {
        for (size_t i = 0; i < node_pair_count(node); i++)
            uses += node->data.mapping.pairs.start[i].value == index;
        for (size_t i = 0; i < node_item_count(node); i++)
            uses += node->data.sequence.items.start[i] == index;
    }
    return uses > 1 && entry->value->start_mark.index > entry->mark.index;
}

static bool config_is_misspelt_section(struct config *config, const struct config_entry *entry)
{
    if (node_pair_count(entry->value) > 0 &&
        (strstr(entry->key, "transport") != NULL || strstr(entry->key, "-security") != NULL))
        return true;
    for (size_t i = 0; i < node_pair_count(entry->value); i++) {
        struct config_entry inner = config_entry_at(config, entry->value, i);

        if (entry_asks_for_tls(&inner))
            return !config_is_template(config, entry);
    }
    return false;
}

static int config_take_unknown(struct config *config, enum config_section section,
                               const struct config_entry *entry)
{
    struct serve_flags *flags = config->flags;

    if (entry->has_lookalike)
        return yaml_text_fail(&config->text, entry->mark, "'%s' is unknown", entry->key);
    if (strcmp(entry->key, "discovery-config") == 0 && entry_asks(entry))
        return yaml_text_fail(&config->text, entry->mark, "'%s' is not supported: %s", entry->key,
                              flag_row(flag_find("discovery", strlen("discovery")))->why_not);
    if (section != SECTION_TOP && entry_asks(entry))
        return yaml_text_fail(
            &config->text, entry->mark,
            "'%s' is not a key of %s-transport-security, and the port would lack its protection; correct or remove it",
            entry->key, section == SECTION_PEER ? "peer" : "client");
    if ((entry_asks_for_tls(entry) && !config_is_template(config, entry)) ||
        config_is_misspelt_section(config, entry))
        return yaml_text_fail(
            &config->text, entry->mark,
            "'%s' is unknown here; settings of TLS belong in client-transport-security or peer-transport-security",
            entry->key);
    if (flags->unknown_count < FLAG_UNKNOWN_KEYS_MAX) {
        memcpy(flags->unknown[flags->unknown_count].key, entry->key, sizeof(entry->key));
        flags->unknown[flags->unknown_count].line = entry->mark.line + 1;
    }
    flags->unknown_count++;
    return 0;
}

/* ---- mappings ---- */

static int config_take_mapping(struct config *config, enum config_section section,
                               const yaml_node_t *node);

/* Handles "<<: *a" and "<<: [*a, *b]", where a takes precedence over b. */
static int config_merge(struct config *config, enum config_section section, const yaml_node_t *node)
{
    int error = 0;

    if (node->type != YAML_SEQUENCE_NODE)
        return config_take_mapping(config, section, node);
    for (size_t i = node_item_count(node); i > 0 && error == 0; i--)
        error = config_take_mapping(config, section,
                                    config_node(config, node->data.sequence.items.start[i - 1]));
    return error;
}

static int config_take_entry(struct config *config, enum config_section section,
                             const struct config_entry *entry)
{
    unsigned flag = config_find_flag(section, entry->key);

    if (flag != FLAG_COUNT && flag != CONFIG_FILE_FLAG)
        return config_set(config, section, entry, flag);
    if (section == SECTION_TOP && strcmp(entry->key, "client-transport-security") == 0)
        return config_take_mapping(config, SECTION_CLIENT, entry->value);
    if (section == SECTION_TOP && strcmp(entry->key, "peer-transport-security") == 0)
        return config_take_mapping(config, SECTION_PEER, entry->value);
    /* Each port reuses its address, and may have a wildcard beside other addresses (listener.h). */
    if (section == SECTION_TOP && strcmp(entry->key, "socket-options") == 0 &&
        !config_is_misspelt_section(config, entry))
        return 0;
    return config_take_unknown(config, section, entry);
}

/* Sets the flags that a mapping has. Entries merged with "<<" come first, so that the mapping's own
 * replace them. */
static int config_take_mapping(struct config *config, enum config_section section,
                               const yaml_node_t *node)
{
    int error = 0;

    if (node->type != YAML_MAPPING_NODE && !node_is_empty(node))
        return yaml_text_fail(
            &config->text, node->start_mark, "expected 'flag: value'%s",
            strstr(config->text.bytes, "ETCD_") != NULL
                ? "; a file of variables is for systemd's EnvironmentFile, or for `docker --env-file`"
                : "");
    if (++config->mappings > MAPPINGS_MAX)
        return yaml_text_fail(&config->text, node->start_mark,
                              "anchors are merged too often, or into themselves");
    for (size_t i = 0; i < node_pair_count(node) && error == 0; i++) {
        struct config_entry entry = config_entry_at(config, node, i);

        if (strcmp(entry.key, "<<") == 0)
            error = config_merge(config, section, entry.value);
    }
    for (size_t i = 0; i < node_pair_count(node) && error == 0; i++) {
        struct config_entry entry = config_entry_at(config, node, i);

        if (strcmp(entry.key, "<<") != 0)
            error = config_take_entry(config, section, &entry);
    }
    return error;
}

/* ---- the file ---- */

static bool flag_asks_for_tls(const struct serve_flags *flags, unsigned flag)
{
    const struct flag_row *row = flag_row(flag);

    return flag_is_given(flags, flag) && row->group == GROUP_SECURITY &&
           name_concerns_tls(flag_name(flag)) &&
           (row->kind != KIND_SWITCH || setting_number(flags, flag / FLAG_NAMES, false) != 0);
}

static int config_check_replaced(const struct config *config, const struct serve_flags *replaced)
{
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++)
        if (flag_asks_for_tls(replaced, flag) && !flag_asks_for_tls(config->flags, flag))
            return sentence_fail(
                config->text.error_text, DECREE_INVALID,
                "--%s has no effect beside %.200s, and a port would lack its protection; set it in that file",
                flag_name(flag), config->text.path);
    return 0;
}

static int config_check_unread(const struct config *config)
{
    size_t line = config->flags->unread_line;

    if (line == 0 || !name_concerns_tls(text_file_line(config->text.bytes, line)))
        return 0;
    return yaml_text_fail(
        &config->text, (yaml_mark_t){.line = line - 1},
        "a second document has no effect, and a port would lack its protection; remove the '---' before it");
}

static void config_drop_flags(struct serve_flags *flags)
{
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++) {
        if (flag_is_own(flag))
            continue;
        flags->is_ignored[flag] = flags->values[flag] != NULL && flag != CONFIG_FILE_FLAG &&
                                  !flag_row(flag)->wins_over_file;
        flags->values[flag] = NULL;
    }
}

int etcd_config_file_parse(struct serve_flags *flags, const char *path, const char *text,
                           char *sentence)
{
    struct config config = {.text = {path, text, sentence}, .flags = flags};
    const struct serve_flags replaced = *flags;
    const yaml_node_t *root;
    int error;

    assert(flags->file_text == NULL);
    flags->file = path;
    flags->file_text = malloc(VALUES_BYTES_MAX);
    if (flags->file_text == NULL)
        return sentence_explain(sentence, DECREE_NOMEM);
    config_drop_flags(flags);
    error = yaml_text_load(&config.text, &config.document, &flags->unread_line);
    if (error != 0)
        return error;
    root = yaml_document_get_root_node(&config.document);
    error = config_check_unread(&config);
    if (error == 0 && root != NULL)
        error = config_take_mapping(&config, SECTION_TOP, root);
    yaml_document_delete(&config.document);
    for (unsigned flag = 0; flag < FLAG_COUNT; flag++)
        if (flag_row(flag)->wins_over_file && replaced.values[flag] != NULL)
            flags->values[flag] = replaced.values[flag];
    return error == 0 ? config_check_replaced(&config, &replaced) : error;
}

int etcd_config_file_read(struct serve_flags *flags, const char *path, char *sentence)
{
    char *text = NULL;
    int error = text_file_read(path, sentence, &text);

    if (error == 0)
        error = etcd_config_file_parse(flags, path, text, sentence);
    free(text);
    return error;
}
