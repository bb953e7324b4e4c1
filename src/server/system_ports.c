/* SPDX-License-Identifier: MIT */
/* system_ports.c -- gives etcd's services the system's time, randomness, cryptography and threads;
 * see system_ports.h. */
#include "system_ports.h"

#include <crypt.h>

#include <openssl/hmac.h>

#include "jwt_token.h"
#include "os.h"
#include "password_hash.h"
#include "secret_file.h"
#include "sentence.h"
#include "sha256.h"
#include "text_decoder.h"
#include "tls_system.h"
#include "utf8.h"

#define SALT_DIGITS 22u
#define SETTING_BYTES (sizeof("$2a$10$") + SALT_DIGITS)

#define FLAG "--reset-root-password"

_Static_assert(JWT_TOKEN_BYTES <= GRPC_TOKEN_BYTES_MAX, "a call can carry each token");

/* ---- the ports ---- */

static bool system_mac(const uint8_t key[SHA256_BYTES], const void *data, size_t size,
                       uint8_t ret_mac[SHA256_BYTES])
{
    return HMAC(EVP_sha256(), key, SHA256_BYTES, data, size, ret_mac, NULL) != NULL;
}

/* Returns the crypt() setting for a new hash, or NULL. musl has bcrypt but cannot generate salts,
 * so the salt is made here. */
static const char *password_new_setting(unsigned cost, char ret_setting[SETTING_BYTES])
{
    static const char digits[] = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    int at = snprintf(ret_setting, SETTING_BYTES, "$2a$%02u$", cost % 100);
    uint8_t noise[SALT_DIGITS];

    if (uv_random(NULL, NULL, noise, sizeof(noise), 0, NULL) != 0)
        return NULL;
    noise[SALT_DIGITS - 1] &= 0x30; /* the last digit has only 2 of the salt's 128 bits */
    for (size_t i = 0; i < SALT_DIGITS; i++)
        ret_setting[at++] = digits[noise[i] % 64];
    ret_setting[at] = '\0';
    return ret_setting;
}

/* Hashes a password. It prefers crypt_rn(), because gcc's AddressSanitizer crashes in libxcrypt's
 * crypt_r(). musl has only the latter. */
static const char *password_crypt(const char *password, const char *setting,
                                  struct crypt_data *scratch)
{
#ifdef XCRYPT_VERSION_NUM
    return crypt_rn(password, setting, scratch, sizeof(*scratch));
#else
    return crypt_r(password, setting, scratch);
#endif
}

/* Hashes a password. It uses the salt of work->known when it checks a password, and a new salt when
 * it sets one. Hashing takes about 60 ms at bcrypt cost 10, and twice as long for each further step
 * of the cost. */
static void password_work_run(void *argument)
{
    struct password_work *work = argument;
    char salt[SETTING_BYTES];
    const char *setting = work->known, *hash = NULL;
    struct crypt_data scratch;

    memset(&scratch, 0, sizeof(scratch));
    if (setting[0] == '\0')
        setting = password_new_setting(work->cost, salt);
    if (setting != NULL)
        hash = password_crypt(work->password, setting, &scratch);
    if (hash != NULL && strlen(hash) == PASSWORD_HASH_BYTES)
        memcpy(work->hash, hash, sizeof(work->hash));
    explicit_bzero(&scratch, sizeof(scratch));
}

const struct etcd_crypto system_crypto = {sha256_new,  sha256_add, sha256_end,
                                          sha256_free, system_mac, password_work_run};

static uint64_t system_wall_ms(void *)
{
    return (uint64_t)os_wall_ms();
}

static bool system_random(void *, void *bytes, size_t size)
{
    return uv_random(NULL, NULL, bytes, size, 0, NULL) == 0;
}

static void system_add_job(void *context, enum auth_job_kind kind, struct auth_job *job)
{
    struct system_ports *system = context;

    auth_workers_add(kind == AUTH_JOB_HASH   ? &system->hashers
                     : kind == AUTH_JOB_SIGN ? &system->signers
                                             : &system->summers,
                     job);
}

static void system_audit(void *context, const struct audit_entry *entry)
{
    audit_log_add(&((struct system_ports *)context)->audit, entry);
}

/* ---- options ---- */

/* Returns the options after the kind of token, as in "jwt,OPTIONS", or NULL if the text names
 * another kind. */
static const char *tokens_options_of(const char *text, const char *kind)
{
    size_t size = strlen(kind);

    if (strncmp(text, kind, size) != 0 || strcspn(text, ",") != size)
        return NULL;
    return text[size] == ',' ? text + size + 1 : "";
}

static int read_token_option(struct jwt_keys *keys, const struct settings *settings,
                             const struct logger *logger, char *error_text)
{
    const char *text = settings->auth_token;

    if (tokens_options_of(text, "simple") != NULL)
        return 0;
    if (tokens_options_of(text, "jwt") != NULL)
        return jwt_keys_init(keys, tokens_options_of(text, "jwt"), settings->token_seconds, logger,
                             error_text);
    return sentence_fail(
        error_text, DECREE_INVALID,
        "--auth-token: invalid auth options: give simple, or a list such as jwt,sign-method=ES256,priv-key=FILE");
}

static int hash_root_password(struct kv_bytes password, uint32_t cost, char *ret_hash)
{
    struct password_work work;

    password_work_init(&work, password, (struct kv_bytes){NULL, 0}, cost);
    password_work_run(&work);
    memcpy(ret_hash, work.hash, sizeof(work.hash));
    explicit_bzero(&work, sizeof(work));
    return ret_hash[0] != '\0' ? 0 : DECREE_NOMEM;
}

/* Reads root's password from the first line of a file, and hashes it. It does so on this thread,
 * because the loop does not run yet. */
static int read_root_password(const char *path, uint32_t cost, const struct logger *logger,
                              char *ret_hash, char *error_text)
{
    struct secret_file file;
    struct kv_bytes line = {file.bytes, 0};
    int error = secret_file_read_text(&file, path, FLAG, error_text);

    while (line.size < file.size && line.data[line.size] != '\n')
        line.size++;
    if (error == 0 && !utf8_is_text(line.data, line.size))
        error = sentence_fail(error_text, DECREE_INVALID, FLAG ": %s: " TEXT_NOT_UTF8, path);
    if (error == 0 && (line.size == 0 || !password_is_usable(line)))
        error = sentence_fail(error_text, DECREE_INVALID,
                              FLAG ": the first line of %s must be a password of 1 to 72 bytes",
                              path);
    if (error == 0 && (line.data[line.size - 1] == ' ' || line.data[line.size - 1] == '\t'))
        log_warn(logger, "value_doubtful",
                 "flag=" FLAG
                 " reason=\"the line ends with a blank, which is part of the password\"");
    if (error == 0)
        error = sentence_explain(error_text, hash_root_password(line, cost, ret_hash));
    explicit_bzero(&file, sizeof(file));
    return error;
}

int system_ports_check(const struct settings *settings, bool is_founding, char *error_text)
{
    struct jwt_keys keys = {0};
    char hash[PASSWORD_HASH_BYTES + 1];
    int error = read_token_option(&keys, settings, NULL, error_text);

    /* A short secret is refused only for a new cluster. An existing cluster that has such a
     * secret must still be able to start, and to take new members. */
    if (error == 0 && keys.has_short_secret && is_founding)
        error = sentence_fail(
            error_text, DECREE_INVALID,
            "--auth-token: invalid auth options: the key of %s is too short: it has less than %u bytes, so one token is enough "
            "to guess it; make one with `openssl rand 64`, or add short-key=allow",
            keys.method->name, JWT_SECRET_BYTES_MIN);
    jwt_keys_release(&keys);
    if (error != 0 || settings->root_password_file == NULL)
        return error;
    return read_root_password(settings->root_password_file, PASSWORD_COST_MIN, NULL, hash,
                              error_text);
}

/* ---- opening and closing ---- */

int system_ports_init(struct system_ports *system, uv_loop_t *loop, struct etcd_options *options,
                      char *error_text)
{
    const struct settings *settings = &options->settings;
    struct etcd_ports *ports = &options->ports;
    char reason[SENTENCE_BYTES];
    int error = read_token_option(&system->jwt, settings, options->logger, error_text);

    *ports = (struct etcd_ports){.clock = ports->clock,
                                 .context = system,
                                 .wall_ms = system_wall_ms,
                                 .random = system_random,
                                 .add_job = system_add_job,
                                 .audit = system_audit,
                                 .crypto = &system_crypto};
    if (tls_system_check(reason) != 0) {
        (void)snprintf(system->crypto_fault, sizeof(system->crypto_fault),
                       "decree: at this member, %.800s", reason);
        ports->crypto_fault = system->crypto_fault;
    }
    if (system->jwt.method != NULL)
        ports->jwt = (struct etcd_jwt){
            &system->jwt,   system->jwt.can_sign, system->jwt.life_seconds,
            jwt_token_make, jwt_token_has_form,   jwt_token_verify};
    if (error == 0 && settings->root_password_file != NULL) {
        options->root_hash = system->root_hash;
        error = read_root_password(settings->root_password_file, settings->bcrypt_cost,
                                   options->logger, system->root_hash, error_text);
    }
    if (error != 0)
        return error;
    return audit_log_init(&system->audit, loop, settings->audit_file, options->logger, error_text);
}

void system_ports_start(struct system_ports *system, uv_loop_t *loop, struct loop_part *owner)
{
    uint32_t half = (uv_available_parallelism() + 1) / 2;

    auth_workers_start(&system->hashers, loop, owner,
                       half < AUTH_WORKERS_MAX ? half : AUTH_WORKERS_MAX);
    auth_workers_start(&system->signers, loop, owner, 1);
    auth_workers_start_helper(&system->summers, loop, owner);
}

void system_ports_close(struct system_ports *system)
{
    auth_workers_close(&system->hashers);
    auth_workers_close(&system->signers);
    auth_workers_close(&system->summers);
}

void system_ports_release(struct system_ports *system)
{
    jwt_keys_release(&system->jwt);
    audit_log_release(&system->audit);
}
