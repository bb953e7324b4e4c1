/* SPDX-License-Identifier: MIT */
/* failpoint_port.c -- parses and runs the commands of the port; see failpoint_port.h. */
#include "failpoint_port.h"

#include <arpa/inet.h>
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "line_server.h"
#include "listen_address.h"
#include "number.h"

#define BLANKS " \t,"
#define LINE_BYTES 1024u

struct failpoint_port {
    struct line_server *lines;
    struct failpoints *failpoints;
    const struct cluster_spec *cluster;
    uint16_t number;
    void (*closed)(void *context);
    void *closed_context;
};

bool failpoint_host_is_safe(const char *host, char *error_text)
{
    if (listen_address_is_loopback(host))
        return true;
    snprintf(
        error_text, SENTENCE_BYTES,
        "failpoints can end this process, so their address must be a loopback address such as 127.0.0.1:7101, "
        "not '%.80s'",
        host);
    return false;
}

/* ---- parsing ---- */

static char *next_failpoint_word(char **rest)
{
    char *word;

    *rest += strspn(*rest, BLANKS);
    word = *rest;
    *rest += strcspn(*rest, BLANKS);
    if (**rest != '\0')
        *(*rest)++ = '\0';
    return word;
}

static enum failpoint read_point(struct line_connection *connection, const char *word)
{
    enum failpoint point = failpoint_find(word);

    if (point == FAILPOINT_NONE)
        line_printf(connection, "ERROR there is no point '%.40s'; 'list' names them\n", word);
    return point;
}

static decree_node_id find_member(const struct cluster_spec *cluster, const char *word)
{
    decree_node_id id = cluster_spec_find(cluster, word);
    uint64_t number;

    return id == 0 && number_parse(word, 1, cluster->count, &number) ? (decree_node_id)number : id;
}

/* Parses a list of members into a set of bits. If one is unknown, it answers with an error and
 * returns false. */
static bool read_receivers(const struct failpoint_port *port, struct line_connection *connection,
                           char *rest, uint32_t *ret_receivers)
{
    uint32_t receivers = 0;

    for (const char *word = next_failpoint_word(&rest); word[0] != '\0';
         word = next_failpoint_word(&rest)) {
        decree_node_id id = find_member(port->cluster, word);

        if (id == 0) {
            line_printf(connection, "ERROR no member has the name or number '%.40s'\n", word);
            return false;
        }
        receivers |= 1u << (id - 1);
    }
    *ret_receivers = receivers == 0 ? FAILPOINT_TO_ALL : receivers;
    return true;
}

/* ---- the commands ---- */

static void arm(struct failpoint_port *port, struct line_connection *connection, char *rest)
{
    enum failpoint point = read_point(connection, next_failpoint_word(&rest));
    const char *when_word = next_failpoint_word(&rest);
    bool before = strcasecmp(when_word, "before") == 0;
    uint32_t receivers;

    if (point == FAILPOINT_NONE)
        return;
    if (!before && strcasecmp(when_word, "after") != 0) {
        line_printf(connection, "ERROR expected: arm %s before, or: arm %s after%s\n",
                    failpoint_name(point), failpoint_name(point),
                    failpoint_sends(point) ? " [IDS]" : "");
        return;
    }
    if (!read_receivers(port, connection, rest, &receivers))
        return;
    if (receivers != FAILPOINT_TO_ALL && (before || !failpoint_sends(point))) {
        line_printf(connection, "ERROR no message is sent %s %s, so it has no receivers\n",
                    when_word, failpoint_name(point));
        return;
    }
    failpoints_arm(port->failpoints, point, before ? FAILPOINT_BEFORE : FAILPOINT_AFTER, receivers);
    line_printf(connection, "OK\n");
}

static void disarm(struct failpoint_port *port, struct line_connection *connection, char *rest)
{
    const char *word = next_failpoint_word(&rest);
    enum failpoint chosen = FAILPOINT_NONE;

    if (word[0] != '\0' && (chosen = read_point(connection, word)) == FAILPOINT_NONE)
        return;
    for (int point = FAILPOINT_NONE + 1; point < FAILPOINTS; point++)
        if (chosen == FAILPOINT_NONE || chosen == (enum failpoint)point)
            failpoints_disarm(port->failpoints, (enum failpoint)point);
    line_printf(connection, "OK\n");
}

static void print_receivers(const struct failpoint_port *port, struct line_connection *connection,
                            uint32_t receivers)
{
    const char *between = " ";

    if (receivers == FAILPOINT_TO_ALL)
        return;
    for (uint32_t i = 0; i < port->cluster->count; i++) {
        if ((receivers & (1u << i)) == 0)
            continue;
        line_printf(connection, "%s%s", between, port->cluster->members[i].name);
        between = ",";
    }
}

static void list(const struct failpoint_port *port, struct line_connection *connection)
{
    static const char *const when_words[] = {"off", "before", "after"};

    for (int i = FAILPOINT_NONE + 1; i < FAILPOINTS; i++) {
        enum failpoint point = (enum failpoint)i;
        uint32_t receivers;
        enum failpoint_when when = failpoints_armed(port->failpoints, point, &receivers);

        line_printf(connection, "%s %s", failpoint_name(point), when_words[when]);
        if (when == FAILPOINT_AFTER)
            print_receivers(port, connection, receivers);
        line_printf(connection, " - where the node %s\n", failpoint_help(point));
    }
    line_printf(connection, "OK\n");
}

static void plan_harm(struct failpoint_port *port, struct line_connection *connection,
                      enum failpoint_harm harm)
{
    failpoints_plan_harm(port->failpoints, harm);
    line_printf(connection, "OK\n");
}

static void help(struct line_connection *connection)
{
    line_printf(connection,
                "arm POINT before|after [IDS]  stop this node as a crash would, next time it gets\n"
                "                              there; only the members IDS receive its message\n");
    line_printf(
        connection,
        "disarm [POINT]                disarm this point, or all\n"
        "list                          print the points, and how each is armed\n"
        "crash                         stop this node now\n"
        "skip                          leave out the store's next command, at this node only\n"
        "flip                          flip a bit in the next value that is put\n"
        "help                          print this text\n"
        "quit                          close the connection\n"
        "OK\n");
}

static void play(struct failpoint_port *port, struct line_connection *connection, char *line)
{
    char *rest = line;
    const char *word = next_failpoint_word(&rest);

    if (strcasecmp(word, "arm") == 0)
        arm(port, connection, rest);
    else if (strcasecmp(word, "disarm") == 0)
        disarm(port, connection, rest);
    else if (strcasecmp(word, "list") == 0)
        list(port, connection);
    else if (strcasecmp(word, "crash") == 0)
        failpoints_crash(port->failpoints);
    else if (strcasecmp(word, "skip") == 0)
        plan_harm(port, connection, FAILPOINT_SKIP);
    else if (strcasecmp(word, "flip") == 0)
        plan_harm(port, connection, FAILPOINT_FLIP);
    else if (strcasecmp(word, "help") == 0)
        help(connection);
    else if (strcasecmp(word, "quit") == 0)
        line_finish(connection);
    else if (word[0] != '\0')
        line_printf(
            connection,
            "ERROR unknown command '%.40s'; expected arm, disarm, list, crash, skip, flip, help or quit\n",
            word);
}

/* Returns true if the line looks like HTTP or a binary protocol. A web page could otherwise make a
 * browser send commands in the body of a request, or inside a handshake. */
static bool is_other_protocol(const char *line, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if ((unsigned char)line[i] < ' ' && line[i] != '\t')
            return true;
    return strstr(line, " HTTP/") != NULL;
}

static void on_command_line(void *context, struct line_connection *connection, const uint8_t *bytes,
                            size_t size)
{
    char line[LINE_BYTES];

    if (size >= sizeof(line)) {
        line_printf(connection, "ERROR the line is too long\n");
        line_finish(connection); /* it may be an HTTP request with a long path */
        return;
    }
    memcpy(line, bytes, size);
    line[size] = '\0';
    if (is_other_protocol(line, size)) {
        line_printf(connection, "ERROR this port takes lines of text, and neither HTTP nor TLS\n");
        line_finish(connection);
        return;
    }
    play(context, connection, line);
}

static void on_closed(void *context, struct line_connection *connection)
{
    assert(context != NULL);
    (void)connection;
}

/* ---- opening and closing ---- */

static void on_lines_closed(void *context)
{
    struct failpoint_port *port = context;
    void (*closed)(void *context) = port->closed;
    void *closed_context = port->closed_context;

    free(port);
    closed(closed_context);
}

void failpoint_port_close(struct failpoint_port *port, void (*closed)(void *context), void *context)
{
    port->closed = closed;
    port->closed_context = context;
    line_server_close(port->lines, on_lines_closed, port);
}

uint16_t failpoint_port_number(const struct failpoint_port *port)
{
    return port->number;
}

static void ignore_closed(void *context)
{
    assert(context != NULL);
}

int failpoint_port_open(struct failpoint_port **ret_port, uv_loop_t *loop,
                        struct failpoints *failpoints, const struct cluster_spec *cluster,
                        const char *host, uint16_t number, const struct logger *logger,
                        char *error_text)
{
    struct failpoint_port *port = calloc(1, sizeof(*port));
    struct line_handler handler = {.context = port, .line = on_command_line, .closed = on_closed};
    int error = port == NULL ? DECREE_NOMEM
                             : line_server_open(&port->lines, loop, &handler, NULL, logger);

    if (error != 0) {
        free(port);
        return sentence_explain(error_text, error);
    }
    port->failpoints = failpoints;
    port->cluster = cluster;
    error = line_server_listen(port->lines, host, number, NULL, &port->number);
    if (error != 0) {
        failpoint_port_close(port, ignore_closed, loop);
        return sentence_fail(error_text, DECREE_IO, "cannot listen for failpoints on %s:%u: %s",
                             host, (unsigned)number, uv_strerror(error));
    }
    *ret_port = port;
    return 0;
}
