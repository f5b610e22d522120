/* Sends the scripts that keep sagas in a cluster, and reads their replies (saga_store.h). */
#include "admin/saga_store.h"

#include <inttypes.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "base/number.h"
#include "base/sha1.h"
#include "admin/saga_scripts.h"

const char *const saga_entry_words[SAGA_ENTRY_KINDS] = {"done", "slept", "refused", "failed", "cancelled", "undone"};

const char *saga_state_word(enum lockstep_saga_state state)
{
    static const char *const words[] = {"", "running", "compensating", "stuck", "done", "compensated", "abandoned"};
    return words[state];
}

bool saga_is_name(const char *text)
{
    size_t size = 0;
    for (; text != NULL && text[size] != '\0'; size++)
        if (text[size] <= ' ' || text[size] > '~' || text[size] == '{' || text[size] == '}')
            return false;
    return size > 0 && size <= LOCKSTEP_SAGA_NAME_BYTES_MAX;
}

void saga_nonce(char out[SAGA_NONCE_SIZE])
{
    uint8_t bytes[SAGA_NONCE_SIZE / 2];
    randombytes_buf(bytes, sizeof bytes);
    sodium_bin2hex(out, SAGA_NONCE_SIZE, bytes, sizeof bytes);
}

void saga_key(const struct saga_record *record, uint64_t position, bool undo, char out[SAGA_KEY_SIZE])
{
    snprintf(out, SAGA_KEY_SIZE, "%s-%" PRIu64 "%s", record->nonce, position + 1, undo ? "-undo" : "");
}

/* ---- running a script ---- */

enum { WORDS_MAX = 16, KEY_SIZE = LOCKSTEP_SAGA_NAME_BYTES_MAX + 32, BEFORE_ARGUMENTS = 4 };

/* Its arguments; the first words are left for the command, the script and the key. */
struct call {
    int count;
    const char *words[WORDS_MAX + 1]; /* and a NULL */
    size_t sizes[WORDS_MAX];
    char digits[WORDS_MAX][24];
};

static void add_bytes(struct call *call, struct span bytes)
{
    call->words[call->count] = bytes.size > 0 ? (const char *)bytes.data : "";
    call->sizes[call->count++] = bytes.size;
}

static void add_text(struct call *call, const char *text)
{
    add_bytes(call, span_string(text));
}

static void add_number(struct call *call, int64_t number)
{
    snprintf(call->digits[call->count], sizeof call->digits[0], "%" PRId64, number);
    add_text(call, call->digits[call->count]);
}

static int send_as(struct saga_store store, const char *command, const char *script, struct call *call,
                   struct resp_value *out)
{
    char key[KEY_SIZE];
    snprintf(key, sizeof key, "saga:{%s}:stuck", store.name);
    const char *const first[BEFORE_ARGUMENTS] = {command, script, "1", key};
    struct call whole = *call;
    for (int i = 0; i < BEFORE_ARGUMENTS; i++) {
        whole.words[i] = first[i];
        whole.sizes[i] = strlen(first[i]);
    }
    whole.words[whole.count] = NULL;
    return saga_link_ask(store.link, whole.words, whole.sizes, out);
}

static int run_reading(struct saga_store store, const char *script, struct call *call, struct resp_value *out)
{
    return send_as(store, "EVAL_RO", script, call, out);
}

/* A command that writes goes into the log, so it names its script by the digest whenever it can. */
static int run_writing(struct saga_store store, const char *script, struct call *call, struct resp_value *out)
{
    uint8_t digest[SHA1_SIZE];
    char hex[2 * SHA1_SIZE + 1];
    sha1(span_string(script), digest);
    int status = send_as(store, "EVALSHA", sodium_bin2hex(hex, sizeof hex, digest, sizeof digest), call, out);
    return status == ERROR_NOT_FOUND ? send_as(store, "EVAL", script, call, out) : status;
}

/* Frees a reply, and says whether it was 1. */
static bool is_yes(struct resp_value *reply)
{
    bool yes = reply->type == ':' && reply->integer == 1;
    resp_value_free(reply);
    return yes;
}

static int not_found(struct saga_store store, const char *id)
{
    return saga_link_fail(store.link, ERROR_NOT_FOUND,
                          "there is no saga %s in %s: it was never started, or has ended and is no longer kept", id,
                          store.name);
}

/* ---- records ---- */

void saga_record_free(struct saga_record *record)
{
    free(record->entries);
    resp_value_free(&record->reply);
    *record = (struct saga_record){0};
}

static struct span span_of_value(const struct resp_value *value)
{
    return span_of(value->text, value->size);
}

static bool count_read(struct span text, uint64_t *out)
{
    int64_t number;
    if (!number_parse_i64(text, &number) || number < 0)
        return false;
    *out = (uint64_t)number;
    return true;
}

static struct span field(const struct resp_value *hash, const char *name)
{
    for (size_t i = 0; i + 1 < hash->count; i += 2)
        if (hash->items[i + 1].text != NULL && span_equal(span_of_value(&hash->items[i]), span_string(name)))
            return span_of_value(&hash->items[i + 1]);
    return span_string("");
}

static const char *text_field(const struct resp_value *hash, const char *name)
{
    return (const char *)field(hash, name).data;
}

/* Ends the kind and the name with zeros where they stand. Leaves `out` alone if it is no entry. */
static void entry_read(struct resp_value *value, struct saga_entry *out)
{
    char *name = value->text != NULL ? strchr(value->text, ' ') : NULL;
    char *data = name != NULL ? strchr(name + 1, ' ') : NULL;
    if (data == NULL)
        return;
    *name++ = *data++ = '\0';
    for (int kind = 0; kind < SAGA_ENTRY_KINDS; kind++)
        if (strcmp(value->text, saga_entry_words[kind]) == 0)
            *out = (struct saga_entry){(enum saga_entry_kind)kind, name,
                                       span_of(data, value->size - (size_t)(data - value->text))};
}

static int entries_read(struct saga_record *record, struct resp_value *hash)
{
    record->entries = calloc(record->entry_count + 1, sizeof *record->entries);
    if (record->entries == NULL)
        return ERROR_NO_MEMORY;
    for (size_t i = 0; i + 1 < hash->count; i += 2) {
        uint64_t number;
        if (count_read(span_of_value(&hash->items[i]), &number) && number >= 1 && number <= record->entry_count)
            entry_read(&hash->items[i + 1], &record->entries[number - 1]);
    }
    uint64_t whole = 0;
    while (record->entries[whole].name != NULL)
        whole++;
    record->damaged = whole < record->entry_count;
    record->entry_count = whole;
    return OK;
}

static bool fields_read(struct saga_record *record, const struct resp_value *hash)
{
    record->nonce = text_field(hash, "nonce");
    record->input = field(hash, "input");
    record->stuck = strcmp(text_field(hash, "stuck"), "1") == 0;
    record->worker = text_field(hash, "worker");
    record->doing = text_field(hash, "doing");
    record->reason = text_field(hash, "reason");
    for (enum lockstep_saga_state state = LOCKSTEP_SAGA_RUNNING; state <= LOCKSTEP_SAGA_ABANDONED; state++)
        if (state != LOCKSTEP_SAGA_STUCK && strcmp(text_field(hash, "state"), saga_state_word(state)) == 0)
            record->state = state;
    return record->state != 0 && strlen(record->nonce) == SAGA_NONCE_SIZE - 1 &&
           count_read(field(hash, "version"), &record->version) && count_read(field(hash, "fence"), &record->fence) &&
           count_read(field(hash, "failures"), &record->failures) &&
           count_read(field(hash, "entries"), &record->entry_count) && record->entry_count <= SAGA_ENTRIES_MAX;
}

/* From `record->reply`, which is the id and the hash. */
static int record_read(struct saga_store store, struct saga_record *record)
{
    struct resp_value *items = record->reply.items;
    record->id = record->reply.count == 2 ? items[0].text : NULL;
    int status = record->id != NULL && fields_read(record, &items[1]) ? entries_read(record, &items[1]) : ERROR_CORRUPT;
    if (status != OK) {
        (void)saga_link_fail(store.link, status, "cannot read the key saga:{%s}:id:%s: %s%s", store.name,
                             record->id != NULL ? record->id : "", error_text(status),
                             status == ERROR_CORRUPT ? "; repair it, or end it with `lockstep saga abandon`" : "");
        saga_record_free(record);
    }
    return status;
}

/* ---- any program ---- */

int saga_store_register(struct saga_store store)
{
    struct resp_value reply;
    int status = saga_link_ask(store.link, (const char *const[]){"SADD", "saga:names", store.name, NULL}, NULL, &reply);
    resp_value_free(&reply);
    return status;
}

int saga_store_names(struct saga_link *link, struct resp_value *out)
{
    return saga_link_ask(link, (const char *const[]){"SMEMBERS", "saga:names", NULL}, NULL, out);
}

int saga_store_start(struct saga_store store, const char *id, struct span input, uint32_t version, uint64_t keep_ms)
{
    struct call call = {.count = BEFORE_ARGUMENTS};
    struct resp_value reply;
    char nonce[SAGA_NONCE_SIZE];
    saga_nonce(nonce);
    add_text(&call, id);
    add_bytes(&call, input);
    add_number(&call, version);
    add_number(&call, (int64_t)keep_ms);
    add_text(&call, nonce);
    int status = run_writing(store, LUA_START, &call, &reply);
    if (status != OK || is_yes(&reply))
        return status;
    return saga_link_fail(store.link, ERROR_BUSY, "%s has a saga %s with another input; choose another id", store.name,
                          id);
}

int saga_store_read(struct saga_store store, const char *id, struct saga_record *out)
{
    struct call call = {.count = BEFORE_ARGUMENTS};
    *out = (struct saga_record){0};
    add_text(&call, id);
    int status = run_reading(store, LUA_READ, &call, &out->reply);
    if (status != OK || out->reply.type != ':')
        return status != OK ? status : record_read(store, out);
    saga_record_free(out);
    return not_found(store, id);
}

/* ---- workers ---- */

int saga_store_peek(struct saga_store store, const struct saga_worker *worker, int64_t *wait_ms)
{
    struct call call = {.count = BEFORE_ARGUMENTS};
    struct resp_value reply;
    add_number(&call, worker->version_min);
    add_number(&call, worker->version_max);
    int status = run_reading(store, LUA_PEEK, &call, &reply);
    *wait_ms = reply.integer < 0 ? INT64_MAX : reply.integer;
    resp_value_free(&reply);
    return status;
}

int saga_store_await(struct saga_store store, int64_t wait_ms)
{
    char key[KEY_SIZE], seconds[32];
    struct resp_value reply;
    snprintf(key, sizeof key, "saga:{%s}:bell", store.name);
    snprintf(seconds, sizeof seconds, "%" PRId64 ".%03" PRId64, wait_ms / 1000, wait_ms % 1000);
    int status = saga_link_ask(store.link, (const char *const[]){"BLPOP", key, seconds, NULL}, NULL, &reply);
    resp_value_free(&reply);
    if (status != ERROR_BUSY)
        return status;
    (void)poll(NULL, 0, (int)wait_ms); /* a gateway holds no commands, so its workers do without the bell */
    return OK;
}

int saga_store_take(struct saga_store store, const struct saga_worker *worker, struct saga_record *out)
{
    struct call call = {.count = BEFORE_ARGUMENTS};
    char ticket[SAGA_NONCE_SIZE];
    *out = (struct saga_record){0};
    saga_nonce(ticket);
    add_number(&call, worker->version_min);
    add_number(&call, worker->version_max);
    add_number(&call, worker->lease_ms);
    add_text(&call, worker->name);
    add_text(&call, ticket);
    int status = run_writing(store, LUA_TAKE, &call, &out->reply);
    if (status == OK && out->reply.type == '*')
        return record_read(store, out);
    if (status == OK && out->reply.type == '$')
        status = saga_link_fail(store.link, ERROR_NOT_FOUND, "%s", out->reply.text);
    saga_record_free(out);
    return status;
}

int saga_store_write(struct saga_store store, const struct saga_record *taken, const struct saga_write *write)
{
    static const char *const nexts[] = {"hold", "sleep", "retry", "stuck", "end"};
    struct call call = {.count = BEFORE_ARGUMENTS};
    struct resp_value reply;
    add_text(&call, taken->id);
    add_text(&call, taken->nonce);
    add_number(&call, (int64_t)taken->fence);
    add_number(&call, (int64_t)write->number);
    add_text(&call, nexts[write->next]);
    add_number(&call, (int64_t)write->ms);
    add_text(&call, saga_state_word(write->state));
    add_text(&call, write->doing);
    add_text(&call, write->reason);
    for (size_t i = 0; i < write->entry_count; i++)
        add_bytes(&call, write->entries[i]);
    int status = run_writing(store, LUA_WRITE, &call, &reply);
    if (status != OK || is_yes(&reply))
        return status;
    return saga_link_fail(store.link, ERROR_CLOSED,
                          "this worker is fenced from the saga %s of %s, which was cancelled, abandoned, deleted or "
                          "taken over; a step that outlasts `lease_ms` must call lockstep_step_renew",
                          taken->id, store.name);
}

/* ---- operators ---- */

int saga_store_order(struct saga_store store, const char *id, const char *order, const char *text)
{
    struct call call = {.count = BEFORE_ARGUMENTS};
    struct resp_value reply;
    char nonce[SAGA_NONCE_SIZE];
    saga_nonce(nonce);
    add_text(&call, id);
    add_text(&call, order);
    add_text(&call, text);
    add_text(&call, nonce);
    int status = run_writing(store, LUA_ORDER, &call, &reply);
    if (status == OK && reply.type == '$')
        status = saga_link_fail(store.link, ERROR_CLOSED, "cannot %s the saga %s of %s: %s", order, id, store.name,
                                reply.text);
    return is_yes(&reply) || status != OK ? status : not_found(store, id);
}

static bool is_row(const struct resp_value *row)
{
    for (size_t i = 0; i < row->count; i++)
        if (row->items[i].text == NULL)
            return false;
    return row->count == SAGA_ROW_COLUMNS;
}

int saga_store_list(struct saga_store store, int64_t overdue_ms, bool all, uint32_t limit, struct resp_value *out)
{
    struct call call = {.count = BEFORE_ARGUMENTS};
    add_number(&call, overdue_ms);
    add_number(&call, all);
    add_number(&call, limit);
    int status = run_reading(store, LUA_LIST, &call, out);
    bool readable = out->count == 3;
    for (size_t i = 0; readable && i < out->items[2].count; i++)
        readable = is_row(&out->items[2].items[i]);
    if (status != OK || readable)
        return status;
    resp_value_free(out);
    return saga_link_fail(store.link, ERROR_CORRUPT, "a key that begins with saga:{%s}:id: lacks fields", store.name);
}
