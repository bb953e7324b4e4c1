/* SPDX-License-Identifier: MIT */
/* log_details.c -- see log_details.h. */
#include "log_details.h"

#include <string.h>

/* `text` follows a quote. Returns true if that quote ends a value, because the details end there or
 * another key=value follows. */
static bool is_after_value(const char *text)
{
    size_t key_size;

    if (*text == '\0')
        return true;
    if (*text != ' ')
        return false;
    key_size = strcspn(text + 1, "= \"");
    return key_size > 0 && text[1 + key_size] == '=';
}

const char *log_detail_next(const char *details, struct log_detail *ret_detail)
{
    const char *key = details + strspn(details, " ");
    size_t key_size = strcspn(key, "= "), size = 0;
    const char *value = key + key_size + 1;
    bool has_value = key[key_size] == '=', is_quoted = has_value && *value == '"';

    if (*key == '\0')
        return NULL;
    /* A quoted value may contain quotes, so the next quote need not end it. */
    if (is_quoted) {
        value++;
        while (value[size] != '\0' && !(value[size] == '"' && is_after_value(value + size + 1)))
            size++;
    } else if (has_value) {
        size = strcspn(value, " ");
    }
    *ret_detail = (struct log_detail){key, value, key_size, size, has_value, is_quoted};
    if (!has_value)
        return key + key_size;
    return value + size + (is_quoted && value[size] == '"' ? 1 : 0);
}

bool log_detail_is(const struct log_detail *detail, const char *key)
{
    return detail->key_size == strlen(key) && memcmp(detail->key, key, detail->key_size) == 0;
}

struct log_detail log_detail_find(const char *details, const char *key)
{
    struct log_detail detail;

    while ((details = log_detail_next(details, &detail)) != NULL)
        if (detail.has_value && log_detail_is(&detail, key))
            return detail;
    return (struct log_detail){.key = "", .value = ""};
}
