/* The handle of lockstep_saga.h: its options, a worker's loop, and what other programs ask about sagas. */
#include <openssl/ssl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "lib/group/later_options.h"
#include "host/real/clock.h"
#include "lib/saga/saga_run.h"

enum {
    TEXTS = 8,
    /* The bell wakes one worker, which may be of another version, and nobody rings it when a lease ends. */
    IDLE_MS_MAX = 1000,
};

struct lockstep_sagas {
    struct lockstep_sagas_options options;
    char *texts[TEXTS]; /* the copies to which the options and the store point */
    struct reach reach;
    struct saga_link link;
    struct saga_store store;
    struct saga_worker worker;
    struct saga_record last_read;
    bool working;   /* within lockstep_sagas_work */
    bool found_one; /* at the last take, so the next is worth a write without looking first */
    bool misuse_told;
};

/* ---- opening ---- */

static void log_to_stderr(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)context;
    (void)level;
    fprintf(stderr, "lockstep: %s\n", sentence);
}

static void fill_in_defaults(struct lockstep_sagas_options *options)
{
    options->version = options->version != 0 ? options->version : 1;
    options->version_min = options->version_min != 0 ? options->version_min : options->version;
    options->lease_ms = options->lease_ms != 0 ? options->lease_ms : 30000;
    options->retry_ms = options->retry_ms != 0 ? options->retry_ms : 1000;
    options->attempts_max = options->attempts_max != 0 ? options->attempts_max : 10;
    options->patience_ms = options->patience_ms != 0 ? options->patience_ms : 30000;
    options->keep_ms = options->keep_ms != 0 ? options->keep_ms : UINT64_C(24) * 3600 * 1000;
    options->keep_ms = options->keep_ms < SAGA_MS_MAX ? options->keep_ms : SAGA_MS_MAX;
    options->log = options->log != NULL ? options->log : log_to_stderr;
}

static int check_name(struct lockstep_sagas *sagas, const char *what, const char *text)
{
    if (saga_is_name(text))
        return OK;
    return saga_link_fail(&sagas->link, ERROR_INVALID,
                          "the %s '%.200s' is not 1 to %d printable ASCII characters without blanks and braces", what,
                          text != NULL ? text : "", LOCKSTEP_SAGA_NAME_BYTES_MAX);
}

static int copy_texts(struct lockstep_sagas *sagas)
{
    struct lockstep_sagas_options *options = &sagas->options;
    const char **texts[TEXTS] = {&sagas->store.name, &options->addresses, &options->user, &options->password,
                                 &options->cacert,   &options->cert,      &options->key,  &options->sni};
    for (int i = 0; i < TEXTS; i++)
        if (*texts[i] != NULL && (*texts[i] = sagas->texts[i] = strdup(*texts[i])) == NULL)
            return saga_link_fail(&sagas->link, ERROR_NO_MEMORY, "no memory for the options");
    return OK;
}

static int take_options(struct lockstep_sagas *sagas, const struct lockstep_sagas_options *given)
{
    struct lockstep_sagas_options *options = &sagas->options;
    if (given == NULL || given->size < sizeof *options || given->size > LATER_OPTIONS_SIZE_MAX)
        return saga_link_fail(&sagas->link, ERROR_INVALID, "set `size` to sizeof (struct lockstep_sagas_options)");
    if (later_options_are_set(given, sizeof *options))
        return saga_link_fail(&sagas->link, ERROR_INVALID, LATER_OPTIONS_ADVICE);
    *options = *given;
    fill_in_defaults(options);
    if (options->version_min > options->version)
        return saga_link_fail(&sagas->link, ERROR_INVALID, "`version_min` is %u, which is above `version`, %u",
                              options->version_min, options->version);
    return copy_texts(sagas);
}

static int connect_and_register(struct lockstep_sagas *sagas)
{
    const struct lockstep_sagas_options *options = &sagas->options;
    char host[64] = "";
    (void)gethostname(host, sizeof host - 1);
    sagas->worker = (struct saga_worker){"", options->version_min, options->version, options->lease_ms};
    snprintf(sagas->worker.name, sizeof sagas->worker.name, "%s:%ld", host, (long)getpid());
    sagas->reach = (struct reach){.tls = options->tls != 0,
                                  .cacert = options->cacert,
                                  .cert = options->cert,
                                  .key = options->key,
                                  .sni = options->sni,
                                  .user = options->user};
    if (sodium_init() < 0)
        return saga_link_fail(&sagas->link, ERROR_IO, "libsodium cannot be initialised");
    int status = saga_link_init(&sagas->link, options->addresses, &sagas->reach, options->password,
                                options->patience_ms);
    return status == OK ? saga_store_register(sagas->store) : status;
}

int lockstep_sagas_open(const char *name, const struct lockstep_sagas_options *options, struct lockstep_sagas **sagas,
                        char *why, size_t why_size)
{
    struct lockstep_sagas *self = calloc(1, sizeof *self);
    int status = self != NULL ? check_name(self, "name", name) : ERROR_NO_MEMORY;
    if (status == OK) {
        self->store = (struct saga_store){&self->link, name};
        status = take_options(self, options);
    }
    if (status == OK)
        status = connect_and_register(self);
    if (status != OK) {
        if (why != NULL)
            snprintf(why, why_size, "%s", self != NULL ? self->link.why : "no memory for the handle");
        lockstep_sagas_close(self);
        self = NULL;
    }
    *sagas = self;
    return status;
}

void lockstep_sagas_close(struct lockstep_sagas *sagas)
{
    if (sagas == NULL)
        return;
    if (sagas->working) {
        bool told = sagas->misuse_told;
        sagas->misuse_told = true; /* first, since the callback of the log may be the one that closes */
        if (!told)
            sagas->options.log(sagas->options.context, LOCKSTEP_LOG_ERROR,
                               "lockstep_sagas_close does nothing in a callback; call it after lockstep_sagas_work");
        return;
    }
    saga_link_close(&sagas->link);
    SSL_CTX_free(sagas->reach.context);
    saga_record_free(&sagas->last_read);
    for (int i = 0; i < TEXTS; i++)
        free(sagas->texts[i]);
    free(sagas);
}

const char *lockstep_sagas_why(const struct lockstep_sagas *sagas)
{
    return sagas->link.why;
}

/* ---- single sagas ---- */

int lockstep_sagas_start(struct lockstep_sagas *sagas, const char *id, const void *input, size_t size)
{
    if (check_name(sagas, "id", id) != OK)
        return ERROR_INVALID;
    if (input == NULL && size > 0)
        return saga_link_fail(&sagas->link, ERROR_INVALID, "the input of %s is NULL", id);
    if (size > (size_t)LOCKSTEP_SAGA_INPUT_BYTES_MAX)
        return saga_link_fail(&sagas->link, ERROR_TOO_LARGE,
                              "the input of %s has %zu bytes, and LOCKSTEP_SAGA_INPUT_BYTES_MAX is %d", id, size,
                              LOCKSTEP_SAGA_INPUT_BYTES_MAX);
    return saga_store_start(sagas->store, id, span_of(input, size), sagas->options.version, sagas->options.keep_ms);
}

int lockstep_sagas_cancel(struct lockstep_sagas *sagas, const char *id)
{
    int status = check_name(sagas, "id", id);
    return status == OK ? saga_store_order(sagas->store, id, "cancel", "cancelled by a program") : status;
}

static struct span detail_of(const struct saga_record *record)
{
    struct span detail = span_string(record->reason);
    if (record->stuck || record->state == LOCKSTEP_SAGA_RUNNING || record->state == LOCKSTEP_SAGA_ABANDONED)
        return detail;
    for (uint64_t i = 0; i < record->entry_count; i++)
        if (record->entries[i].kind != SAGA_SLEPT && record->entries[i].kind != SAGA_UNDONE)
            detail = record->entries[i].data;
    return detail;
}

int lockstep_sagas_state(struct lockstep_sagas *sagas, const char *id, struct lockstep_part *detail)
{
    struct saga_record record = {0};
    int status = check_name(sagas, "id", id);
    if (status == OK)
        status = saga_store_read(sagas->store, id, &record);
    saga_record_free(&sagas->last_read); /* only now, since `id` may be the previous detail */
    sagas->last_read = record;
    struct span bytes = status == OK ? detail_of(&record) : span_string("");
    if (detail != NULL)
        *detail = (struct lockstep_part){bytes.data, bytes.size};
    return status != OK ? status : (int)(record.stuck ? LOCKSTEP_SAGA_STUCK : record.state);
}

/* ---- working ---- */

/* 1 if a saga was due, 0 if not, or an error. */
static int take_and_run(struct lockstep_sagas *sagas)
{
    struct saga_record taken;
    int status = saga_store_take(sagas->store, &sagas->worker, &taken);
    sagas->found_one = taken.id != NULL;
    if (status == ERROR_NOT_FOUND) {
        sagas->options.log(sagas->options.context, LOCKSTEP_LOG_ERROR, sagas->link.why);
        return 1;
    }
    if (sagas->found_one)
        status = saga_run(sagas->store, &sagas->options, &taken);
    saga_record_free(&taken);
    return status != OK ? status : sagas->found_one;
}

/* An idle worker looks before it takes, because a look is only a read. */
static int work_until(struct lockstep_sagas *sagas, int64_t deadline_ns)
{
    int status = sagas->found_one ? take_and_run(sagas) : 0;
    while (status == 0) {
        int64_t wait_ms;
        status = saga_store_peek(sagas->store, &sagas->worker, &wait_ms);
        if (status == OK && wait_ms == 0)
            status = take_and_run(sagas);
        int64_t left_ms = (deadline_ns - clock_monotone_ns()) / NS_PER_MS;
        if (status != 0 || left_ms <= 0)
            break;
        wait_ms = wait_ms < left_ms ? wait_ms : left_ms;
        if (wait_ms > 0)
            status = saga_store_await(sagas->store, wait_ms < IDLE_MS_MAX ? wait_ms : IDLE_MS_MAX);
    }
    return status;
}

int lockstep_sagas_work(struct lockstep_sagas *sagas, int timeout_ms)
{
    if (sagas->options.run == NULL)
        return saga_link_fail(&sagas->link, ERROR_INVALID, "a worker needs the saga's function in the option `run`");
    if (sagas->working)
        return saga_link_fail(&sagas->link, ERROR_INVALID, "a callback must not call lockstep_sagas_work");
    sagas->working = true;
    int status = work_until(sagas, timeout_ms < 0 ? INT64_MAX : clock_monotone_ns() + (int64_t)timeout_ms * NS_PER_MS);
    sagas->working = false;
    return status;
}
