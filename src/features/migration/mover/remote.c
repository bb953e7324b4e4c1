/* SPDX-License-Identifier: MIT */
/* remote.c -- see remote.h. */
#include "remote.h"

#include <inttypes.h>
#include <stdio.h>

#include "checksum.h"

#define CONNECT_MS 2000u
#define CALL_MS 3000u
#define LOGIN_MS 10000u
#define LEADER_MS 500u /* the time for a change to the leader, which holds up renewals */
#define METRICS_MS 1000u
/* If etcd refuses a call for lack of a login, the call is retried after each of at most three
 * logins. The first is as the same user. The second switches between the operator's user and the
 * migration's own. The third is for the case that etcd's users have changed meanwhile. */
#define LOGINS_MAX 3u

_Static_assert(REMOTE_DOUBT_MS > CALL_MS, "the clocks of both sides may differ in speed");

static const ProtobufCServiceDescriptor *const SERVICES[] = {
    &etcdserverpb__kv__descriptor, &etcdserverpb__lease__descriptor,
    &etcdserverpb__cluster__descriptor, &etcdserverpb__maintenance__descriptor,
    &etcdserverpb__auth__descriptor};

static void add_url(struct remote *remote, const char *url)
{
    for (size_t i = 0; i < remote->url_count; i++)
        if (strcmp(remote->urls[i], url) == 0)
            return;
    if (remote->url_count < REMOTE_URLS_MAX && strlen(url) < REMOTE_URL_BYTES)
        memcpy(remote->urls[remote->url_count++], url, strlen(url) + 1);
}

void remote_derive_secret(struct kv_bytes bytes, char secret[REMOTE_SECRET_BYTES])
{
    (void)snprintf(secret, REMOTE_SECRET_BYTES, "%016" PRIx64 "%016" PRIx64,
                   checksum(bytes.data, bytes.size, 1), checksum(bytes.data, bytes.size, 2));
}

void remote_set_source(struct remote *remote, Decree__V1__MigrationSource *source)
{
    if (remote->source != NULL && remote->source->key.len > 0)
        explicit_bzero(remote->source->key.data, remote->source->key.len);
    if (remote->source != NULL && remote->source->password[0] != '\0')
        explicit_bzero(remote->source->password, strlen(remote->source->password));
    remote_free(remote->source);
    remote->source = source;
    remote->url_count = remote->at = 0;
    remote->is_connected = remote->is_own_user = remote->lacks_own_user = false;
    explicit_bzero(remote->token, sizeof(remote->token));
    explicit_bzero(remote->key_secret, sizeof(remote->key_secret));
    if (source != NULL && source->key.len > 0)
        remote_derive_secret(remote_kv_bytes(source->key), remote->key_secret);
    for (size_t i = 0; source != NULL && i < source->n_urls; i++)
        add_url(remote, source->urls[i]);
}

uint64_t remote_left_ms(const struct remote *remote, uint64_t most_ms)
{
    uint64_t now_ms = remote_now_ms(remote);

    if (remote->deadline_ms == 0 || remote->deadline_ms > now_ms + most_ms)
        return most_ms;
    return remote->deadline_ms > now_ms ? remote->deadline_ms - now_ms : 1;
}

void remote_free(void *response)
{
    protobuf_c_message_free_unpacked(response, NULL);
}

bool remote_says(const struct remote *remote, const char *words)
{
    return strstr(remote->text, words) != NULL;
}

bool remote_fail(struct remote *remote, const char *text)
{
    remote->status = GRPC_INTERNAL;
    (void)snprintf(remote->text, sizeof(remote->text), "%s", text);
    return false;
}

static bool fail_at(struct remote *remote, size_t index, enum grpc_status status, const char *what,
                    const char *text)
{
    remote->status = status;
    (void)snprintf(remote->text, sizeof(remote->text), "%.255s: %.64s: %.400s", remote->urls[index],
                   what, text);
    return false;
}

/* ---- sending calls on the present connection ---- */

static const ProtobufCMessageDescriptor *find_method(const ProtobufCMessage *request, char *path)
{
    for (size_t i = 0; i < sizeof(SERVICES) / sizeof(SERVICES[0]); i++) {
        for (unsigned k = 0; k < SERVICES[i]->n_methods; k++) {
            if (SERVICES[i]->methods[k].input != request->descriptor)
                continue;
            (void)snprintf(path, LINK_PATH_BYTES, "/%s/%s", SERVICES[i]->name,
                           SERVICES[i]->methods[k].name);
            return SERVICES[i]->methods[k].output;
        }
    }
    assert(false);
    return NULL;
}

static void fail_call(struct remote_call *call, enum grpc_status status, const char *text)
{
    call->wire.status = status;
    (void)snprintf(call->wire.text, sizeof(call->wire.text), "%s", text);
}

/* Encodes the request, and puts an empty response header at the start of the buffer for the
 * answer. If etcd sends a header, the decoder merges it with the empty one. So callers can rely
 * on a header in every response, although etcd 3.4 leaves some out. */
static bool pack_call(struct remote_call *call)
{
    size_t size = protobuf_c_message_get_packed_size(call->request);
    uint8_t *dest = byte_buffer_reserve(&call->wire.request, size);

    (void)find_method(call->request, call->wire.path);
    byte_buffer_append(&call->wire.answer, "\x0a", 2);
    if (dest != NULL)
        byte_buffer_grew(&call->wire.request, protobuf_c_message_pack(call->request, dest));
    else
        fail_call(call, GRPC_INTERNAL, "out of memory");
    return dest != NULL;
}

static void unpack_call(struct remote_call *call)
{
    const ProtobufCMessageDescriptor *type = find_method(call->request, call->wire.path);
    struct byte_buffer *answer = &call->wire.answer;

    if (call->wire.status == GRPC_OK && !answer->failed)
        call->response = protobuf_c_message_unpack(type, NULL, answer->size, answer->data);
    if (call->wire.status == GRPC_OK && call->response == NULL)
        fail_call(call, GRPC_INTERNAL, "the answer is malformed");
    /* Wipe the request, because it may hold a password. */
    if (call->wire.request.size > 0)
        explicit_bzero(call->wire.request.data, call->wire.request.size);
    byte_buffer_release(&call->wire.request);
    byte_buffer_release(&call->wire.answer);
}

/* Returns true if etcd has refused the call because of a missing, old or insufficient login. Such a
 * call has changed nothing. Only the error text is checked, because the codes differ between
 * methods and versions. */
static bool lacks_login(const struct remote_call *call)
{
    static const char *const texts[] = {"user name is empty", "invalid auth token",
                                        "permission denied", "revision of auth store is old",
                                        "revision in header is old"};

    for (size_t i = 0; call->response == NULL && i < sizeof(texts) / sizeof(texts[0]); i++)
        if (strstr(call->wire.text, texts[i]) != NULL)
            return true;
    /* etcd gives this error if the name in the client's certificate is not a user. */
    return call->response == NULL && strstr(call->wire.text, "user name not found") != NULL;
}

static void send_calls(struct remote *remote, struct remote_call *calls, size_t count,
                       const struct link_terms *terms, bool is_again)
{
    struct link_call *wires[LINK_CALLS_MAX];
    struct remote_call *sent[LINK_CALLS_MAX];
    size_t sent_count = 0;

    for (size_t i = 0; i < count; i++) {
        if (is_again && !lacks_login(&calls[i]))
            continue;
        calls[i] = (struct remote_call){.request = calls[i].request};
        calls[i].wire.keeps_behind = remote->keeps_order && sent_count > 0 &&
                                     calls[i].request != sent[sent_count - 1]->request;
        if (pack_call(&calls[i])) {
            sent[sent_count] = &calls[i];
            wires[sent_count++] = &calls[i].wire;
        }
    }
    if (sent_count > 0)
        remote->link.exchange(remote->link.context, wires, sent_count, terms);
    for (size_t i = 0; i < sent_count; i++)
        unpack_call(sent[i]);
}

static bool note_failure(struct remote *remote, const struct remote_call *call)
{
    (void)fail_at(remote, remote->at, call->wire.status, strrchr(call->wire.path, '/') + 1,
                  call->wire.text);
    if (call->wire.status == GRPC_UNAVAILABLE || call->wire.status == GRPC_DEADLINE_EXCEEDED ||
        strstr(call->wire.text, "context deadline exceeded") != NULL)
        remote_leave(remote);
    return false;
}

/* ---- logins ---- */

static struct remote_call authenticate(struct remote *remote, const char *user,
                                       const char *password)
{
    Etcdserverpb__AuthenticateRequest request = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
    struct remote_call call = {.request = &request.base};

    request.name = (char *)(uintptr_t)user;
    request.password = (char *)(uintptr_t)password;
    send_calls(remote, &call, 1,
               &(struct link_terms){.token = "", .timeout_ms = remote_left_ms(remote, LOGIN_MS)},
               false);
    call.request = NULL;
    return call;
}

static bool is_switched_off(const struct remote_call *login)
{
    return strstr(login->wire.text, "authentication is not enabled") != NULL;
}

const char *remote_own_password(const struct remote *remote)
{
    if (remote->source->password[0] != '\0')
        return remote->source->password;
    if (remote->has_private_data && remote->key_secret[0] != '\0')
        return remote->key_secret;
    return remote->has_private_data && remote->secret[0] != '\0' ? remote->secret : REMOTE_OWN_USER;
}

/* Logs in as REMOTE_OWN_USER. It also tries earlier passwords, because the user may have been
 * created before remote_own_password() changed. The release 0.3.0 always used remote->secret. */
static struct remote_call authenticate_own_user(struct remote *remote)
{
    const char *present = remote_own_password(remote);
    const char *const former[] = {remote->key_secret, remote->secret, REMOTE_OWN_USER};
    struct remote_call call = authenticate(remote, REMOTE_OWN_USER, present);

    remote->has_former_password = false;
    for (size_t i = 0;
         (remote->lacks_own_user = strstr(call.wire.text, "authentication failed") != NULL) &&
         i < sizeof(former) / sizeof(former[0]);
         i++) {
        if (former[i][0] == '\0' || strcmp(former[i], present) == 0)
            continue;
        call = authenticate(remote, REMOTE_OWN_USER, former[i]);
        remote->has_former_password = true;
    }
    return call;
}

static bool log_in(struct remote *remote)
{
    struct remote_call call;

    remote->token[0] = '\0';
    if (!remote->is_own_user && remote->source->user[0] == '\0')
        return true;
    call = remote->is_own_user
               ? authenticate_own_user(remote)
               : authenticate(remote, remote->source->user, remote->source->password);
    if (call.response == NULL) {
        /* No login has confirmed that REMOTE_OWN_USER has the password remote_own_password() in
         * etcd. So assume that it has another, which makes etcd_lock_add_own_user() set the right
         * one. */
        remote->has_former_password = true;
        return is_switched_off(&call) || note_failure(remote, &call);
    }
    (void)snprintf(remote->token, sizeof(remote->token), "%s",
                   ((Etcdserverpb__AuthenticateResponse *)call.response)->token);
    remote_free(call.response);
    return true;
}

static bool log_in_again(struct remote *remote, bool changes_user)
{
    remote->is_own_user = remote->is_own_user != changes_user;
    if (log_in(remote))
        return true;
    remote->is_own_user = !remote->is_own_user;
    return remote->is_connected && log_in(remote);
}

bool remote_become_own_user(struct remote *remote)
{
    if (!remote_connect(remote))
        return false;
    remote->is_own_user = true;
    return log_in(remote);
}

uint64_t remote_time_login(struct remote *remote, uint64_t most_ms)
{
    uint64_t began_ms = remote_now_ms(remote);

    assert(remote->deadline_ms == 0);
    if (remote->source->user[0] == '\0')
        return 0;
    remote->deadline_ms = began_ms + most_ms;
    remote_free(authenticate(remote, remote->source->user, remote->source->password).response);
    remote->deadline_ms = 0;
    return remote_now_ms(remote) - began_ms;
}

static bool may_send_changes(void *argument)
{
    struct remote *remote = argument;

    if (!remote->may_act(remote->actor))
        return false;
    remote->sent_ms = remote_now_ms(remote);
    return true;
}

/* If a change was sent but got no answer, sets doubt_until_ms to the time until which it may still
 * take effect in etcd. */
static void note_doubt(struct remote *remote, const struct remote_call *calls, size_t count)
{
    bool may_be_late = remote->timeout_ms > CALL_MS || remote->sends_password;
    uint64_t since_ms = may_be_late ? remote_now_ms(remote) : remote->sent_ms;

    for (size_t i = 0; i < count && remote->sent_ms != 0; i++)
        if (calls[i].wire.status == GRPC_UNAVAILABLE ||
            calls[i].wire.status == GRPC_DEADLINE_EXCEEDED ||
            calls[i].wire.status == GRPC_INTERNAL || calls[i].wire.status == GRPC_CANCELLED)
            remote->doubt_until_ms = since_ms + REMOTE_DOUBT_MS;
}

static bool exchange_here(struct remote *remote, struct remote_call *calls, size_t count, bool acts)
{
    for (unsigned logins = 0;; logins++) {
        uint64_t timeout_ms = remote->timeout_ms > 0 ? remote->timeout_ms : CALL_MS;
        /* The timeout of a read is cut to the deadline, but a change gets its full timeout. If a
         * change timed out, it might still take effect, and so would block all other changes for
         * REMOTE_DOUBT_MS. For changes, may_act() checks the deadline instead. */
        const struct link_terms terms = {
            remote->token, acts ? timeout_ms : remote_left_ms(remote, timeout_ms),
            acts ? may_send_changes : NULL, remote, remote->answer_bytes_max};
        size_t first = 0;

        remote->sent_ms = 0;
        send_calls(remote, calls, count, &terms, logins > 0);
        if (acts)
            note_doubt(remote, calls, count);
        while (first < count && calls[first].response != NULL)
            first++;
        if (first == count)
            return true;
        if (logins == LOGINS_MAX || !lacks_login(&calls[first]))
            return note_failure(remote, &calls[first]);
        if (!log_in_again(remote, logins == 1))
            return false;
    }
}

/* ---- connections ---- */

void remote_leave(struct remote *remote)
{
    if (remote->is_connected)
        remote->at = (remote->at + 1) % remote->url_count;
    remote->is_connected = false;
}

static bool take_status(struct remote *remote, const Etcdserverpb__StatusResponse *status)
{
    char text[96];

    remote->cluster_id = status->header->cluster_id;
    remote->member_id = status->header->member_id;
    (void)snprintf(remote->version, sizeof(remote->version), "%s", status->version);
    remote->minor = strncmp(status->version, "3.", 2) == 0
                        ? (unsigned)strtoul(status->version + 2, NULL, 10)
                        : 0;
    if (remote->wanted_id != 0 && remote->cluster_id != remote->wanted_id) {
        (void)snprintf(text, sizeof(text), "it belongs to the cluster %" PRIx64 ", not to %" PRIx64,
                       remote->cluster_id, remote->wanted_id);
        return fail_at(remote, remote->at, GRPC_FAILED_PRECONDITION, "Status", text);
    }
    if (status->islearner || status->leader == 0)
        return fail_at(remote, remote->at, GRPC_UNAVAILABLE, "Status",
                       status->islearner ? "it is a learner" : "it has no leader");
    return true;
}

bool remote_connect_to(struct remote *remote, size_t index)
{
    Etcdserverpb__StatusRequest request = ETCDSERVERPB__STATUS_REQUEST__INIT;
    struct remote_call call = {.request = &request.base};
    uint64_t timeout_ms = remote->timeout_ms;
    char reason[LINK_TEXT_BYTES];

    remote->at = index;
    remote->is_connected = remote->link.connect(remote->link.context, remote->source,
                                                remote->urls[index],
                                                remote_left_ms(remote, CONNECT_MS), reason);
    if (!remote->is_connected)
        return fail_at(remote, index, GRPC_UNAVAILABLE, "cannot connect", reason);
    remote->timeout_ms = 0;
    remote->is_connected = (remote->token[0] != '\0' || log_in_again(remote, false)) &&
                           exchange_here(remote, &call, 1, false) &&
                           take_status(remote, (Etcdserverpb__StatusResponse *)call.response);
    remote->timeout_ms = timeout_ms;
    remote->at = index;
    remote_free(call.response);
    return remote->is_connected;
}

/* Tries the members of etcd in turn. If all fail, it reports the first error other than
 * UNAVAILABLE, if there is one, because such an error says more. */
bool remote_connect(struct remote *remote)
{
    char refusal[REMOTE_TEXT_BYTES] = "";
    enum grpc_status status = GRPC_UNAVAILABLE;

    if (remote->url_count == 0)
        (void)snprintf(remote->text, sizeof(remote->text), "no address of etcd is known");
    for (size_t tried = 0; tried < remote->url_count && !remote->is_connected; tried++) {
        if (remote_connect_to(remote, remote->at))
            break;
        if (refusal[0] == '\0' || (status == GRPC_UNAVAILABLE && remote->status != status)) {
            memcpy(refusal, remote->text, sizeof(refusal));
            status = remote->status;
        }
        remote->at = (remote->at + 1) % remote->url_count;
    }
    if (!remote->is_connected && refusal[0] != '\0')
        memcpy(remote->text, refusal, sizeof(refusal));
    remote->status = status;
    return remote->is_connected;
}

/* Returns the index of a URL that the member advertises and the operator has given, or url_count. */
static size_t find_given_url(const struct remote *remote, const Etcdserverpb__Member *member)
{
    for (size_t i = 0; i < remote->source->n_urls && i < remote->url_count; i++)
        for (size_t k = 0; k < member->n_clienturls; k++)
            if (strcmp(remote->urls[i], member->clienturls[k]) == 0)
                return i;
    return remote->url_count;
}

static size_t find_leader(struct remote *remote)
{
    Etcdserverpb__StatusRequest status_request = ETCDSERVERPB__STATUS_REQUEST__INIT;
    Etcdserverpb__MemberListRequest list_request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
    Etcdserverpb__StatusResponse *status = remote_ask(remote, &status_request.base);
    Etcdserverpb__MemberListResponse *list = NULL;
    size_t index = remote->url_count;

    if (status != NULL && status->leader != remote->member_id)
        list = remote_ask(remote, &list_request.base);
    for (size_t i = 0; list != NULL && i < list->n_members; i++)
        if (list->members[i]->id == status->leader)
            index = find_given_url(remote, list->members[i]);
    remote_free(list);
    remote_free(status);
    return index;
}

void remote_prefer_leader(struct remote *remote)
{
    size_t former, leader;

    assert(remote->deadline_ms == 0);
    if (remote->url_count < 2 || !remote_connect(remote))
        return;
    former = remote->at;
    leader = find_leader(remote);
    if (leader == remote->url_count)
        return;
    remote->deadline_ms = remote_now_ms(remote) + LEADER_MS;
    if (!remote_connect_to(remote, leader))
        remote->at = former;
    remote->deadline_ms = 0;
}

static bool exchange(struct remote *remote, struct remote_call *calls, size_t count, bool acts)
{
    assert(count <= (remote->keeps_order ? LINK_CALLS_MAX : REMOTE_BATCH));
    for (size_t i = 0; i < count; i++)
        calls[i] = (struct remote_call){.request = calls[i].request,
                                        .wire.status = GRPC_UNAVAILABLE};
    return remote_connect(remote) && exchange_here(remote, calls, count, acts);
}

bool remote_exchange(struct remote *remote, struct remote_call *calls, size_t count)
{
    return exchange(remote, calls, count, false);
}

bool remote_act(struct remote *remote, struct remote_call *calls, size_t count)
{
    assert(remote->may_act != NULL);
    return exchange(remote, calls, count, true);
}

bool remote_act_in_order(struct remote *remote, struct remote_call *calls, size_t count)
{
    bool is_done;

    remote->keeps_order = true;
    is_done = remote_act(remote, calls, count);
    remote->keeps_order = false;
    return is_done;
}

void remote_release(struct remote_call *calls, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        remote_free(calls[i].response);
        calls[i].response = NULL;
    }
}

void *remote_ask(struct remote *remote, const ProtobufCMessage *request)
{
    struct remote_call call = {.request = request};

    (void)remote_exchange(remote, &call, 1);
    return call.response;
}

bool remote_tell(struct remote *remote, const ProtobufCMessage *request)
{
    void *response = remote_ask(remote, request);

    remote_free(response);
    return response != NULL;
}

/* ---- questions ---- */

static Etcdserverpb__RangeResponse *ask_count(struct remote *remote, struct kv_bytes key,
                                              struct kv_bytes range_end, int64_t revision)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;

    request.key = remote_bytes(key);
    request.range_end = remote_bytes(range_end);
    request.revision = revision;
    request.serializable = revision > 0;
    request.count_only = true;
    return remote_ask(remote, &request.base);
}

bool remote_revision(struct remote *remote, int64_t *ret_revision)
{
    Etcdserverpb__RangeResponse *response = ask_count(remote, REMOTE_ZERO, (struct kv_bytes){0}, 0);

    if (response == NULL)
        return false;
    *ret_revision = response->header->revision;
    remote_free(response);
    return true;
}

bool remote_log_index(struct remote *remote, uint64_t *ret_index)
{
    Etcdserverpb__StatusRequest request = ETCDSERVERPB__STATUS_REQUEST__INIT;
    Etcdserverpb__StatusResponse *response = remote_ask(remote, &request.base);

    if (response == NULL)
        return false;
    *ret_index = response->raftindex;
    remote_free(response);
    return true;
}

bool remote_count(struct remote *remote, struct kv_bytes key, struct kv_bytes range_end,
                  int64_t *ret_count)
{
    Etcdserverpb__RangeResponse *response = ask_count(remote, key, range_end, 0);

    if (response == NULL)
        return false;
    *ret_count = response->count;
    remote_free(response);
    return true;
}

/* Finds the oldest revision that etcd can still read, by binary search. It tries `known` first,
 * so one read is enough if etcd has not compacted since. */
bool remote_compacted(struct remote *remote, int64_t known, int64_t revision,
                      int64_t *ret_compacted)
{
    int64_t first = known > 1 ? known : 1, low = first, high = revision;

    for (int64_t middle = low; low < high; middle = low + (high - low) / 2) {
        Etcdserverpb__RangeResponse *response = ask_count(remote, REMOTE_ZERO, (struct kv_bytes){0},
                                                          middle);

        if (response != NULL)
            high = middle;
        else if (remote_says(remote, "has been compacted"))
            low = middle + 1;
        else
            return false;
        remote_free(response);
    }
    *ret_compacted = low > first ? low : known;
    return true;
}

Etcdserverpb__MemberListResponse *remote_members(struct remote *remote)
{
    Etcdserverpb__MemberListRequest request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
    Etcdserverpb__MemberListResponse *response = remote_ask(remote, &request.base);
    bool needs_tls = response != NULL && strncmp(remote->urls[0], "https:", 6) == 0;

    for (size_t i = 0; response != NULL && i < response->n_members; i++)
        for (size_t k = 0; k < response->members[i]->n_clienturls; k++)
            if (strncmp(response->members[i]->clienturls[k], needs_tls ? "https:" : "http",
                        needs_tls ? 6 : 4) == 0)
                add_url(remote, response->members[i]->clienturls[k]);
    return response;
}

bool remote_metrics(struct remote *remote, size_t index, struct metrics_page *ret_page)
{
    struct byte_buffer page = {0};
    char reason[LINK_TEXT_BYTES] = "the page is not etcd's";
    bool has_page = remote->link.metrics(remote->link.context, remote->source, remote->urls[index],
                                         remote_left_ms(remote, METRICS_MS), &page, reason);

    *ret_page = metrics_page_read((struct kv_bytes){page.data, has_page ? page.size : 0});
    byte_buffer_release(&page);
    return (ret_page->member_id != 0 && ret_page->counts_clients) ||
           fail_at(remote, index, GRPC_UNAVAILABLE, "cannot read /metrics", reason);
}

bool remote_own_metrics(struct remote *remote, struct metrics_page *ret_page)
{
    char reason[REMOTE_TEXT_BYTES];

    if (remote_metrics(remote, remote->at, ret_page))
        return true;
    memcpy(reason, remote->text, sizeof(reason));
    for (size_t i = 0; i < remote->url_count; i++)
        if (i != remote->at && remote_metrics(remote, i, ret_page) &&
            ret_page->member_id == remote->member_id)
            return true;
    memcpy(remote->text, reason, sizeof(reason));
    return false;
}

static bool users_version_of_3_4(struct remote *remote, uint64_t *ret_version, bool *is_enabled)
{
    struct metrics_page page;
    struct remote_call login;

    if (!remote_own_metrics(remote, &page))
        return false;
    if (page.auth_revision == 0)
        return fail_at(
            remote, remote->at, GRPC_UNIMPLEMENTED, "/metrics",
            "it does not show changes of users; upgrade etcd to the last release of 3.4");
    *ret_version = page.auth_revision;
    if (*is_enabled)
        return true;
    login = authenticate(remote, REMOTE_OWN_USER "-probe", "");
    remote_free(login.response);
    *is_enabled = !is_switched_off(&login);
    return !*is_enabled || strstr(login.wire.text, "authentication failed") != NULL ||
           note_failure(remote, &login);
}

bool remote_users_version(struct remote *remote, uint64_t *ret_version, bool *is_enabled)
{
    Etcdserverpb__AuthStatusRequest request = ETCDSERVERPB__AUTH_STATUS_REQUEST__INIT;
    Etcdserverpb__AuthStatusResponse *response;

    if (!remote_connect(remote))
        return false;
    if (remote->minor < 5)
        return users_version_of_3_4(remote, ret_version, is_enabled);
    response = remote_ask(remote, &request.base);
    if (response == NULL)
        return false;
    *ret_version = response->authrevision + 1;
    *is_enabled = response->enabled;
    remote_free(response);
    return true;
}
