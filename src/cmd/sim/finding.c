/* SPDX-License-Identifier: MIT */
/* finding.c -- writes and reads the file that replays a failed run; see finding.h. */
#include "finding.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>
#include <decree/version.h>

#include "sentence.h"
#include "text_file.h"

#define FINDING_FORMAT "1"
#define FINDING_WORDS_MAX (2 * SIM_KNOBS_MAX + 8)
#define BLANKS " \t"

struct finding_field {
    const char *name;
    char *value; /* empty until its line is read */
    size_t size;
};

static void finding_copy_printable(char *to, size_t size, const char *from)
{
    (void)snprintf(to, size, "%s", from);
    for (char *at = to; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = ' ';
}

static void finding_trim_end(char *text)
{
    for (size_t size = strlen(text); size > 0 && strchr(BLANKS, text[size - 1]) != NULL; size--)
        text[size - 1] = '\0';
}

void finding_init(struct finding *finding, const struct sim_choice *choice, const char *checker,
                  const char *because)
{
    assert(checker[0] != '\0');
    *finding = (struct finding){.seed = choice->seed, .version = DECREE_VERSION_STRING};
    sim_choice_print(choice, finding->options);
    finding_copy_printable(finding->checker, sizeof(finding->checker), checker);
    finding_copy_printable(finding->because, sizeof(finding->because), because);
    finding_trim_end(finding->because);
}

void finding_write(const struct finding *finding, FILE *out)
{
    (void)fprintf(out,
                  "# decree sim --replay THIS-FILE --trace | less -S\n"
                  "finding: " FINDING_FORMAT "\n"
                  "version: %s\noptions: %s\nchecker: %s\nbecause: %s\n",
                  finding->version, finding->options, finding->checker, finding->because);
}

/* Stores the value of a line "NAME: VALUE" in its field. Returns NULL, or the text of an error. The
 * array of fields ends with a NULL name. */
static const char *finding_read_line(const struct finding_field *field, char *line)
{
    char *value;

    line += strspn(line, BLANKS);
    if (line[0] == '\0' || line[0] == '#')
        return NULL;
    value = strchr(line, ':');
    if (value == NULL)
        return "expected NAME: VALUE";
    *value++ = '\0';
    value += strspn(value, BLANKS);
    finding_trim_end(value);
    while (field->name != NULL && strcmp(field->name, line) != 0)
        field++;
    if (field->name == NULL)
        return NULL;
    if (field->value[0] != '\0')
        return "this field occurs twice";
    if (strlen(value) >= field->size)
        return "the line is too long";
    finding_copy_printable(field->value, field->size, value);
    return NULL;
}

static int finding_read_fields(struct finding *finding, const char *path, char *text,
                               char *error_text)
{
    char format[FINDING_NAME_BYTES] = "";
    const struct finding_field fields[] = {{"finding", format, sizeof(format)},
                                           {"version", finding->version, sizeof(finding->version)},
                                           {"options", finding->options, sizeof(finding->options)},
                                           {"checker", finding->checker, sizeof(finding->checker)},
                                           {"because", finding->because, sizeof(finding->because)},
                                           {NULL, NULL, 0}};

    for (unsigned number = 1; text != NULL; number++) {
        const char *problem = finding_read_line(fields, strsep(&text, "\n"));

        if (problem != NULL)
            return sentence_fail(error_text, DECREE_INVALID,
                                 "%.512s, line %u: %s; the file is damaged, or it is not a finding",
                                 path, number, problem);
        if (format[0] != '\0' && strcmp(format, FINDING_FORMAT) != 0)
            return sentence_fail(error_text, DECREE_INVALID,
                                 "%.512s has the unknown format %s; use the decree that wrote it",
                                 path, format);
    }
    for (const struct finding_field *field = fields; field->name != NULL; field++)
        if (field->value[0] == '\0')
            return sentence_fail(
                error_text, DECREE_INVALID,
                "%.512s has no field '%s'; the file is cut off, or it is not a finding", path,
                field->name);
    return 0;
}

/* Splits the text at blanks into `words`, which ends with NULL. Returns NULL, or the text of an
 * error. */
static const char *finding_split_options(char *text, char **words)
{
    bool has_seed = false;
    size_t count = 0;

    while (text != NULL) {
        char *word = strsep(&text, " ");

        if (count == FINDING_WORDS_MAX)
            return "there are too many";
        if (word[0] != '\0')
            words[count++] = word;
        has_seed = has_seed || strncmp(word, "--seed", strlen("--seed")) == 0;
    }
    words[count] = NULL;
    return has_seed ? NULL : "--seed is missing";
}

static int finding_read_choice(const struct finding *finding, const char *path, char *error_text,
                               struct sim_choice *choice)
{
    char text[SIM_CHOICE_TEXT_BYTES], *words[FINDING_WORDS_MAX + 1];
    struct sim_options options;
    const char *problem, *word;

    memcpy(text, finding->options, sizeof(text));
    problem = finding_split_options(text, words);
    if (problem == NULL && (word = sim_choice_parse(choice, words)) != NULL)
        return sentence_fail(error_text, DECREE_INVALID,
                             "%.512s: the option %.64s is unknown or has a wrong value%s", path,
                             word,
                             strcmp(finding->version, DECREE_VERSION_STRING) == 0
                                 ? ""
                                 : "; the file is from another version of decree");
    if (problem == NULL)
        problem = sim_choice_options(choice, &options);
    if (problem != NULL)
        return sentence_fail(error_text, DECREE_INVALID, "%.512s: wrong options: %s", path,
                             problem);
    /* The scenario's name points into the text that was parsed. Replace it with the same name
     * from the static table of scenarios. */
    if (choice->scenario != NULL)
        choice->scenario = sim_choice_scenario(choice)->name;
    return 0;
}

int finding_read(const char *path, char *error_text, struct finding *ret_finding,
                 struct sim_choice *ret_choice)
{
    struct finding finding = {.seed = 0};
    struct sim_choice choice = {.seed = 0};
    char *text;
    int error = text_file_read(path, error_text, &text);

    if (error != 0)
        return error;
    error = finding_read_fields(&finding, path, text, error_text);
    free(text);
    if (error == 0)
        error = finding_read_choice(&finding, path, error_text, &choice);
    if (error != 0)
        return error;
    finding.seed = choice.seed;
    *ret_finding = finding;
    *ret_choice = choice;
    return 0;
}
