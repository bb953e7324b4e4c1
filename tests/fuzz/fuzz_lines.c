/* SPDX-License-Identifier: MIT */
/* fuzz_lines.c -- fuzzes the line protocol of the ordered log, against the real service.
 *
 * Input: a byte for the size of the portions, and what a client sends. The linker replaces the engine by
 * a queue that decides everything, and the port by a unix socket. The log must be the same whether the
 * bytes come at once or in portions, and GET must return each value in a form that reads back equal.
 */
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "fuzz.h"
#include "log_protocol.h"
#include "log_service.h"
#include "member_forms.h"

#define WAITING_MAX 64u
#define IDLE_TURNS 3u

static struct bed {
    uv_loop_t *loop;
    struct machines machines;
    struct log_backend backend;
    struct log_service *service;
    struct sockaddr_un address;
    socklen_t address_size;
    int socket;
    struct byte_buffer answers;
    struct waiting {
        struct decree_value *command; /* NULL if the request is a read */
        decree_done *done;
        void *argument;
    } waiting[WAITING_MAX];
    size_t waiting_count;
    decree_slot slot;
} bed;

/* NOLINTBEGIN(clang-diagnostic-reserved-identifier): the linker chooses these names */
int __wrap_log_backend_propose(struct log_backend *backend, struct decree_value *command,
                               decree_done *done, void *argument);
int __wrap_log_backend_read(struct log_backend *backend, decree_done *done, void *argument);
int __wrap_listen_address_open(uv_tcp_t *listener, const struct sockaddr_storage *address,
                               int backlog, uv_connection_cb on_connection,
                               struct sockaddr_storage *ret_bound);

int __wrap_log_backend_propose(struct log_backend *backend, struct decree_value *command,
                               decree_done *done, void *argument)
{
    assert(backend == &bed.backend);
    if (bed.waiting_count == WAITING_MAX)
        return DECREE_FULL;
    bed.waiting[bed.waiting_count++] = (struct waiting){decree_value_ref(command), done, argument};
    return 0;
}

int __wrap_log_backend_read(struct log_backend *backend, decree_done *done, void *argument)
{
    return __wrap_log_backend_propose(backend, NULL, done, argument);
}

/* Listens on a unix socket, whose name the kernel chooses. With TCP, closed connections would
 * use up the machine's ports within a minute. */
int __wrap_listen_address_open(uv_tcp_t *listener, const struct sockaddr_storage *address,
                               int backlog, uv_connection_cb on_connection,
                               struct sockaddr_storage *ret_bound)
{
    int descriptor = socket(AF_UNIX, SOCK_STREAM, 0);

    *ret_bound = *address;
    bed.address.sun_family = AF_UNIX;
    bed.address_size = sizeof(bed.address);
    assert(bind(descriptor, (struct sockaddr *)&bed.address, sizeof(sa_family_t)) == 0);
    assert(getsockname(descriptor, (struct sockaddr *)&bed.address, &bed.address_size) == 0);
    assert(uv_tcp_open(listener, descriptor) == 0);
    return uv_listen((uv_stream_t *)listener, backlog, on_connection);
}
/* NOLINTEND(clang-diagnostic-reserved-identifier) */

/* Runs the loop once, and applies the waiting commands. Returns true if something has happened. */
static bool bed_turn(void)
{
    struct decree_machine machine = machines_all(&bed.machines);
    size_t decided;
    ssize_t count;

    uv_run(bed.loop, UV_RUN_NOWAIT);
    decided = bed.waiting_count;
    for (size_t i = 0; i < decided; i++) {
        struct decree_value *command = bed.waiting[i].command;
        void *result = command == NULL ? NULL
                                       : machine.apply(machine.context, ++bed.slot, command->data,
                                                       command->size);

        bed.waiting[i].done(bed.waiting[i].argument, 0, bed.slot, result);
        decree_value_unref(command);
    }
    bed.waiting_count = 0;
    log_service_flush(bed.service);
    count = read(bed.socket, byte_buffer_reserve(&bed.answers, 65536), 65536);
    byte_buffer_grew(&bed.answers, count > 0 ? (size_t)count : 0);
    return count > 0 || decided > 0;
}

static int bed_send(void *, const uint8_t *data, size_t size)
{
    bool is_sent = write(bed.socket, data, size) == (ssize_t)size;

    (void)bed_turn();
    return !is_sent;
}

/* Sends the bytes over a new connection, and leaves the answers in bed.answers. */
static void bed_talk(const uint8_t *data, size_t size, size_t portion)
{
    bed.answers.size = 0;
    bed.socket = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
    assert(connect(bed.socket, (struct sockaddr *)&bed.address, bed.address_size) == 0);
    (void)fuzz_in_portions(data, size, portion, bed_send, NULL);
    shutdown(bed.socket, SHUT_WR);
    for (unsigned idle = 0; idle < IDLE_TURNS;)
        idle = bed_turn() ? 0 : idle + 1;
    close(bed.socket);
}

static void bed_open(void)
{
    static const struct cluster_spec cluster = {.count = 1, .members[0].name = "n1"};
    uint16_t port;

    bed.loop = uv_default_loop();
    machines_init(&bed.machines);
    assert(log_backend_init(&bed.backend, &cluster, 1, &bed.machines) == 0);
    bed.backend.item_bytes_max = 1024;
    bed.backend.takes_changes = true;
    assert(log_service_open(&bed.service, bed.loop, &bed.backend, NULL, NULL) == 0);
    assert(log_service_listen(bed.service, "127.0.0.1", 0, NULL, &port) == 0);
}

static void on_closed(void *) {}

static void bed_close(void)
{
    log_service_close(bed.service, on_closed, NULL);
    uv_run(bed.loop, UV_RUN_DEFAULT);
    log_backend_release(&bed.backend);
}

/* ---- the answer to GET ---- */

static struct reader next_line(struct reader *text)
{
    const uint8_t *end = memchr(text->at, '\n', reader_left(text));
    struct reader line = {.at = text->at, .end = end};

    assert(end != NULL);
    text->at = end + 1;
    return line;
}

static void assert_value(struct reader line, struct reader *rest, struct decree_log_value value)
{
    struct log_complaint complaint = {0};
    struct log_form form;

    log_form_parse(line.at, reader_left(&line), &form, &complaint);
    assert(complaint.code == LOG_ERROR_NONE);
    if (form.counted) {
        form.data = read_bytes(rest, form.size);
        assert(read_u8(rest) == '\n');
    }
    assert(fuzz_equal(form.data, form.size, value.data, value.size));
}

static void assert_items_read_back(void)
{
    static const char request[] = "GET 1 1000000\n";
    struct reader text;

    bed_talk((const uint8_t *)request, strlen(request), 0);
    reader_init(&text, bed.answers.data, bed.answers.size);
    (void)next_line(&text);
    for (uint64_t index = 1; index <= ordered_log_last(bed.backend.items); index++) {
        struct log_command item = ordered_log_item(bed.backend.items, index, NULL);
        struct reader line = next_line(&text);

        /* ITEM <index> <reqid> <member> <value> */
        for (unsigned spaces = 0; spaces < 4 && !line.failed;)
            spaces += read_u8(&line) == ' ';
        for (uint32_t i = 0; i < item.value_count; i++)
            assert_value(item.value_count > 1 ? next_line(&text) : line, &text,
                         log_command_next(&item));
    }
    assert(reader_done(&text));
}

/* Parses a CHANGE line directly, without the service. The service parses the line's members only
 * if it has a real node, and a real node would connect to the fuzzed addresses. */
static void parse_change(const uint8_t *data, size_t size)
{
    const uint8_t *end = memchr(data, '\n', size);
    struct log_complaint complaint = {0};
    char error_text[SENTENCE_BYTES] = "";
    struct roster_change change;
    struct log_line line;
    char *to;

    log_line_parse(data, end != NULL ? (size_t)(end - data) : size, &line, &complaint);
    if (line.verb != LOG_CHANGE || complaint.code != LOG_ERROR_NONE)
        return;
    to = line.to.size > 0 ? strndup((const char *)line.to.data, line.to.size) : NULL;
    if (member_change_parse(
            &change,
            &(struct decree_change){.kind = line.change, .member = line.member.size > 0, .to = to},
            error_text) != 0)
        assert(error_text[0] != '\0');
    free(to);
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct byte_buffer items[2];
    bool is_accepted = true;

    if (size < 2)
        return false;
    parse_change(data + 1, size - 1);
    for (size_t i = 0; i < 2; i++) {
        bed_open();
        bed_talk(data + 1, size - 1, i * data[0]);
        is_accepted &= bed.answers.size > 0 &&
                       memmem(bed.answers.data, bed.answers.size, "ERROR syntax", 12) == NULL;
        assert_items_read_back();
        bed_close();
        items[i] = bed.answers;
        bed.answers = (struct byte_buffer){0};
    }
    assert(fuzz_equal(items[0].data, items[0].size, items[1].data, items[1].size));
    byte_buffer_release(&items[0]);
    byte_buffer_release(&items[1]);
    return is_accepted;
}

void fuzz_make_seeds(void)
{
    static const char *const sessions[] = {
        "PROP 1 hello\nPROP 2 a value with  spaces\nPROP 3 $2\n$5\nGET 1 3\nWAIT 2\nSYNC\nQUIT\n",
        "MPROP 9 3\r\none\r\n$4\r\na\nb\x7f\r\n$0\r\n\r\nprop 9 other\r\nget 1\r\n",
        "STATUS\nMEMBERS\nHELP\nAUTH token.1\n\nWAIT 7\n",
        "CHANGE ADD n4=[::1]:7004\n",
        "CHANGE SET n1,n2=https://b:2,n3=127.0.0.1:3\n",
        "CHANGE UPDATE n2 a:1\nCHANGE REPLACE #2\nCHANGE PROMOTE n2\nCHANGE SETTLE\n"};

    for (size_t i = 0; i < FUZZ_COUNT(sessions); i++) {
        struct byte_buffer input = {0};

        byte_buffer_append(&input, &(uint8_t){19}, 1);
        byte_buffer_append(&input, sessions[i], strlen(sessions[i]));
        fuzz_seed(&input);
        byte_buffer_release(&input);
    }
}
