/* SPDX-License-Identifier: MIT */
/* notebook.c -- keeps the machines of notes.h in a folder, for the scenes of groups and of a machine on disk:
 * notebook groups|disk FOLDER
 *
 * Each line of the input gets one line as its answer. NAME is that of a group; the machine on disk ignores it.
 *
 *     add NAME WORD BYTES    proposes the word as a command of so many bytes, and prints the text
 *     read NAME              prints the text
 *     remove NAME            removes the group
 *     list                   prints the names of the groups
 */
#include "notes.h"

#include <decree/groups.h>

#define BOOKS_MAX 8
#define TIMEOUT_MS 60000
#define JOURNAL_BYTES (1 << 20)

struct book {
    char name[65];
    struct notes notes;
    struct decree_node *node;
};

static struct book books[BOOKS_MAX];
static struct decree_groups *groups; /* NULL: the first book is a machine on disk */
static char *why;

static void require(int error)
{
    if (error == 0)
        return;
    fprintf(stderr, "notebook: %s\n", why != NULL ? why : decree_error_text(error));
    exit(1);
}

static void open_groups(const char *folder)
{
    struct decree_groups_options options = {.data_dir = folder};

    require(decree_groups_open(&groups, &options, &why));
}

static void open_disk_machine(const char *folder)
{
    char journal[4096];
    struct decree_disk_machine machine = notes_on_disk();
    struct decree_node_options options = {
        .data_dir = journal,
        .machine = {.context = &books[0].notes, .without_digest = true, .disk = &machine},
        .journal_bytes = JOURNAL_BYTES};

    (void)snprintf(journal, sizeof(journal), "%s/journal", folder);
    books[0].notes.folder = folder;
    require(decree_node_open(&books[0].node, &options, &why));
}

/* Opens a group at its first use. */
static struct book *book_of(const char *name)
{
    struct book *book = books;

    if (groups == NULL)
        return book;
    while (book->name[0] != '\0' && strcmp(book->name, name) != 0)
        require(++book == books + BOOKS_MAX ? DECREE_FULL : 0);
    if (book->node == NULL) {
        struct decree_node_options options = {.machine = {.context = &book->notes,
                                                          .apply = notes_apply,
                                                          .save = notes_save,
                                                          .load = notes_load,
                                                          .without_digest = true},
                                              .journal_bytes = JOURNAL_BYTES};

        *book = (struct book){.node = NULL};
        (void)snprintf(book->name, sizeof(book->name), "%s", name);
        require(decree_group_open(&book->node, groups, name, &options, &why));
    }
    return book;
}

static void print_text(void *argument, void *result)
{
    (void)result;
    fputs(((struct book *)argument)->notes.text, stdout);
}

static int print_name(void *context, const char *name)
{
    (void)context;
    printf("%s ", name);
    return 0;
}

static void add(struct book *book, const char *word, size_t size)
{
    static char command[JOURNAL_BYTES];

    require(size <= strlen(word) || size > sizeof(command) ? DECREE_INVALID : 0);
    memset(command, 0, size);
    memcpy(command, word, strlen(word) + 1);
    require(decree_node_propose_wait(book->node, command, size, TIMEOUT_MS, print_text, book));
}

static void remove_group(struct book *book)
{
    decree_node_close(book->node);
    book->node = NULL;
    require(decree_group_remove(groups, book->name, &why));
}

static void answer(char *line)
{
    const char *words[4];
    char *rest = NULL;

    for (int i = 0; i < 4; i++) {
        const char *word = strtok_r(i == 0 ? line : NULL, " \n", &rest);

        words[i] = word != NULL ? word : "";
    }
    if (strcmp(words[0], "add") == 0)
        add(book_of(words[1]), words[2], strtoul(words[3], NULL, 10));
    else if (strcmp(words[0], "read") == 0)
        require(decree_node_read_wait(book_of(words[1])->node, TIMEOUT_MS, print_text,
                                      book_of(words[1])));
    else if (strcmp(words[0], "remove") == 0)
        remove_group(book_of(words[1]));
    else
        require(decree_groups_list(groups, print_name, NULL));
    puts("");
    fflush(stdout);
}

int main(int argc, char **argv)
{
    char line[256];

    require(argc == 3 ? 0 : DECREE_INVALID);
    if (strcmp(argv[1], "groups") == 0)
        open_groups(argv[2]);
    else
        open_disk_machine(argv[2]);
    while (fgets(line, sizeof(line), stdin) != NULL)
        answer(line);
    if (groups == NULL)
        decree_node_close(books[0].node);
    decree_groups_close(groups);
    return 0;
}
