/* SPDX-License-Identifier: MIT */
/* etcd_config_file.c -- see etcd_config_file.h. */
#include "etcd_config_file.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "text_file.h"
#include "text_lookalike.h"
#include "yaml_text.h"

#define VALUES_BYTES_MAX (1u << 18)
#define MAPPINGS_MAX 64u /* that are read; each use of an anchor counts */

enum config_section { SECTION_TOP = 1, SECTION_CLIENT, SECTION_PEER };

static const struct {
    const char *key;
    enum etcd_flag client, peer;
} SECTION_KEYS[] = {
    {"cert-file", ETCD_FLAG_CERT_FILE, ETCD_FLAG_PEER_CERT_FILE},
    {"key-file", ETCD_FLAG_KEY_FILE, ETCD_FLAG_PEER_KEY_FILE},
    {"client-cert-file", ETCD_FLAG_CLIENT_CERT_FILE, ETCD_FLAG_PEER_CLIENT_CERT_FILE},
    {"client-key-file", ETCD_FLAG_CLIENT_KEY_FILE, ETCD_FLAG_PEER_CLIENT_KEY_FILE},
    {"client-cert-auth", ETCD_FLAG_CLIENT_CERT_AUTH, ETCD_FLAG_PEER_CLIENT_CERT_AUTH},
    {"peer-client-cert-auth", ETCD_FLAG_COUNT, ETCD_FLAG_PEER_CLIENT_CERT_AUTH},
    {"trusted-ca-file", ETCD_FLAG_TRUSTED_CA_FILE, ETCD_FLAG_PEER_TRUSTED_CA_FILE},
    {"ca-file", ETCD_FLAG_CA_FILE, ETCD_FLAG_PEER_CA_FILE},
    {"crl-file", ETCD_FLAG_CLIENT_CRL_FILE, ETCD_FLAG_PEER_CRL_FILE},
    {"auto-tls", ETCD_FLAG_AUTO_TLS, ETCD_FLAG_PEER_AUTO_TLS},
    {"allowed-cn", ETCD_FLAG_COUNT, ETCD_FLAG_PEER_CERT_ALLOWED_CN},
    {"allowed-hostname", ETCD_FLAG_CLIENT_CERT_ALLOWED_HOSTNAME,
     ETCD_FLAG_PEER_CERT_ALLOWED_HOSTNAME},
    {"skip-client-san-verification", ETCD_FLAG_COUNT, ETCD_FLAG_PEER_SKIP_CLIENT_SAN_VERIFICATION},
};

static const char *const NULL_WORDS[] = {"", "~", "null", NULL};
static const char *const TRUE_WORDS[] = {"true", "yes", "y", "on", NULL};
static const char *const FALSE_WORDS[] = {"false", "no", "n", "off", NULL};

struct config {
    struct yaml_text text;
    yaml_document_t document;
    struct etcd_flags *flags;
    enum config_section origins[ETCD_FLAG_COUNT];
    const yaml_node_t *parents[ETCD_FLAG_COUNT]; /* the mapping that has set the flag last */
    size_t values_size;                          /* of flags->file_text */
    unsigned mappings;
};

struct config_entry {
    char key[ETCD_FLAG_LABEL_BYTES]; /* in lower case, and safe to print */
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

/* The value as the command line would have it. */
static int config_value(struct config *config, const struct config_entry *entry,
                        enum etcd_flag flag, const char **ret_value)
{
    const char *value = config->flags->file_text + config->values_size;
    bool is_switch = etcd_flag_rows[flag].kind == ETCD_FLAG_SWITCH;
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
                      const struct config_entry *entry, enum etcd_flag flag)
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
    if (etcd_flags_set(config->flags, flag, value, why) != 0)
        return yaml_text_fail(&config->text, entry->mark, "%s", why);
    return 0;
}

/* ---- keys ---- */

static enum etcd_flag config_find_flag(enum config_section section, const char *key)
{
    if (section == SECTION_TOP)
        return etcd_flags_find(key, strlen(key));
    for (size_t i = 0; i < sizeof(SECTION_KEYS) / sizeof(SECTION_KEYS[0]); i++)
        if (strcmp(SECTION_KEYS[i].key, key) == 0)
            return section == SECTION_PEER ? SECTION_KEYS[i].peer : SECTION_KEYS[i].client;
    return ETCD_FLAG_COUNT;
}

static bool entry_asks(const struct config_entry *entry)
{
    return !node_is_empty(entry->value) && !node_is_word(entry->value, FALSE_WORDS);
}

/* Parts of names are enough, so a misspelt name counts too. */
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

/* Returns true if a later entry uses the node through its anchor. */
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
    struct etcd_flags *flags = config->flags;

    if (entry->has_lookalike)
        return yaml_text_fail(&config->text, entry->mark, "'%s' is unknown", entry->key);
    if (strcmp(entry->key, "discovery-config") == 0 && entry_asks(entry))
        return yaml_text_fail(&config->text, entry->mark, "'%s' is not supported: %s", entry->key,
                              etcd_flag_rows[ETCD_FLAG_DISCOVERY].help);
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
    if (flags->unknown_count < ETCD_UNKNOWN_KEYS_MAX) {
        memcpy(flags->unknown[flags->unknown_count].key, entry->key, sizeof(entry->key));
        flags->unknown[flags->unknown_count].line = entry->mark.line + 1;
    }
    flags->unknown_count++;
    return 0;
}

/* ---- mappings ---- */

static int config_take_mapping(struct config *config, enum config_section section,
                               const yaml_node_t *node);

/* "<<: *a" or "<<: [*a, *b]", where a wins. */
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
    enum etcd_flag flag = config_find_flag(section, entry->key);

    if (flag != ETCD_FLAG_COUNT && flag != ETCD_FLAG_CONFIG_FILE)
        return config_set(config, section, entry, flag);
    if (section == SECTION_TOP && strcmp(entry->key, "client-transport-security") == 0)
        return config_take_mapping(config, SECTION_CLIENT, entry->value);
    if (section == SECTION_TOP && strcmp(entry->key, "peer-transport-security") == 0)
        return config_take_mapping(config, SECTION_PEER, entry->value);
    return config_take_unknown(config, section, entry);
}

/* Merged entries come first, so that the mapping's own replace them. */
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

static bool flag_asks_for_tls(const struct etcd_flags *flags, enum etcd_flag flag)
{
    const struct etcd_flag_row *row = &etcd_flag_rows[flag];

    if (row->use != ETCD_FLAG_GUARDS || !name_concerns_tls(row->name))
        return false;
    return row->kind == ETCD_FLAG_SWITCH ? etcd_flags_is_on(flags, flag, false)
                                         : etcd_flags_given(flags, flag);
}

static int config_check_replaced(const struct config *config, const struct etcd_flags *replaced)
{
    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++)
        if (flag_asks_for_tls(replaced, flag) && !flag_asks_for_tls(config->flags, flag))
            return sentence_fail(
                config->text.error_text, DECREE_INVALID,
                "--%s has no effect beside %.200s, and a port would lack its protection; set it in that file",
                etcd_flag_rows[flag].name, config->text.path);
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

int etcd_config_file_parse(struct etcd_flags *flags, const char *path, const char *text,
                           char *sentence)
{
    struct config config = {.text = {path, text, sentence}, .flags = flags};
    struct etcd_flags fresh = {.from_file = true, .file_text = malloc(VALUES_BYTES_MAX)};
    const struct etcd_flags replaced = *flags;
    const yaml_node_t *root;
    int error;

    assert(flags->file_text == NULL);
    if (fresh.file_text == NULL)
        return sentence_explain(sentence, DECREE_NOMEM);
    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++)
        fresh.is_ignored[flag] = flag != ETCD_FLAG_CONFIG_FILE && flags->values[flag] != NULL;
    *flags = fresh;
    error = yaml_text_load(&config.text, &config.document, &flags->unread_line);
    if (error != 0)
        return error;
    root = yaml_document_get_root_node(&config.document);
    error = config_check_unread(&config);
    if (error == 0 && root != NULL)
        error = config_take_mapping(&config, SECTION_TOP, root);
    yaml_document_delete(&config.document);
    return error == 0 ? config_check_replaced(&config, &replaced) : error;
}

int etcd_config_file_read(struct etcd_flags *flags, const char *path, char *sentence)
{
    char *text = NULL;
    int error = text_file_read(path, sentence, &text);

    if (error == 0)
        error = etcd_config_file_parse(flags, path, text, sentence);
    free(text);
    return error;
}
