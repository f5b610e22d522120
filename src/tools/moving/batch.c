/* Numbered transactions (batch.h). */
#include "tools/moving/batch.h"

#include <sys/random.h>

#include "base/number.h"

enum { BATCH_BYTES = 256 << 10, BATCH_COMMANDS = 2000, WORDS_MAX = 1 << 20 };

/* A place among the writes, and the database that is selected there. */
struct division {
    size_t size, count;
    int64_t db;
};

static int64_t watch_mark(struct remote *remote)
{
    requests_add(&remote->requests, "SELECT 0");
    requests_add(&remote->requests, "UNWATCH");
    requests_add(&remote->requests, "WATCH " BATCH_MARK);
    requests_add(&remote->requests, "GET " BATCH_MARK);
    struct resp_value answers = remote_ask(remote);
    int64_t number = 0;
    (void)number_parse_i64(answer_text(answer_at(&answers, 3)), &number);
    resp_value_free(&answers);
    return number;
}

static int64_t ask_limit(struct remote *remote, const char *name)
{
    int64_t limit = INT64_MAX;
    requests_add(&remote->requests, "CONFIG GET %b", span_string(name));
    struct resp_value answers = remote_ask(remote);
    (void)number_parse_i64(answer_text(answer_at(answer_at(&answers, 0), 1)), &limit);
    resp_value_free(&answers);
    return limit;
}

void batch_open(struct batch *batch, struct remote *remote)
{
    if (remote_has_prefixes(remote) && remote_misses_groups(remote))
        moving_fail(
            "the cluster has groups with prefixes, and an import must see their keys; run CONFIG SET database-scope all-groups at each node");
    *batch = (struct batch){.remote = remote, .number = watch_mark(remote), .sent = moving_allocate(sizeof *batch)};
    *batch->sent = (struct batch){};
    batch->word_size_max = ask_limit(remote, "proto-max-bulk-len");
    batch->request_size_max = ask_limit(remote, "client-query-buffer-limit");
    batch->piece_size = batch->word_size_max / 2 < BATCH_BYTES ? (size_t)(batch->word_size_max + 1) / 2 : BATCH_BYTES;
}

static void refuse_any_error(const struct resp_value *answers)
{
    for (size_t i = 0; i < answers->count; i++)
        if (resp_value_is_error(&answers->items[i]))
            moving_fail("the cluster refuses to write: %s", answers->items[i].text);
}

/* Without the mark, which a full cluster has no room for; and only once, or one might still come when all is copied. */
void batch_flush(struct batch *batch)
{
    struct remote *remote = batch->remote;
    struct resp_value answers;
    requests_add(&remote->requests, "FLUSHALL");
    requests_add(&remote->requests, "FUNCTION FLUSH");
    if (!remote_try(remote, &answers))
        moving_fail("cannot empty the cluster: %s", remote->why);
    refuse_any_error(&answers);
    resp_value_free(&answers);
    batch->number = 0;
}

static _Noreturn void lose_mark(void)
{
    moving_leaves(NULL);
    moving_fail("the key " BATCH_MARK " was changed: by another `lockstep import`, a flush, or eviction; "
                "`lockstep status` says whether the cluster serves");
}

static bool is_unknown_command(const struct resp_value *answer)
{
    return resp_value_is_error(answer) && strstr(answer->text, "unknown command") != NULL;
}

/* True when it is known to have happened. A cluster below LEVEL_IMPORTS has no import to end. */
static bool try_tell(struct remote *remote, bool begins)
{
    struct resp_value answers;
    requests_add(&remote->requests, "MULTI");
    requests_add(&remote->requests, begins ? "IMPORT.BEGIN" : "IMPORT.END");
    requests_add(&remote->requests, begins ? "EXISTS " BATCH_MARK : "DEL " BATCH_MARK);
    requests_add(&remote->requests, "EXEC");
    if (!remote_try(remote, &answers))
        return false;
    const struct resp_value *results = answer_at(&answers, 3);
    bool happened = results->count > 0, is_unknown = happened && is_unknown_command(&results->items[0]);
    if (is_unknown_command(&answers.items[1]) || (begins && is_unknown))
        moving_fail("the cluster is too old for this import; upgrade all its nodes, and run `lockstep level raise`");
    refuse_any_error(&answers);
    if (!is_unknown)
        refuse_any_error(results);
    if (!happened)
        snprintf(remote->why, sizeof remote->why, "the cluster has aborted a transaction");
    resp_value_free(&answers);
    return happened;
}

/* Says that the import begins or ends, which may be repeated. It watches the mark, so a late copy has no effect. */
static void tell(struct batch *batch, bool begins)
{
    for (uint64_t since_ns = 0;; remote_pause(batch->remote, &since_ns)) {
        int64_t found = watch_mark(batch->remote);
        if (!begins && since_ns != 0 && found == 0 && batch->number != 0)
            return; /* only its answer was lost */
        if (found != batch->number)
            lose_mark();
        if (try_tell(batch->remote, begins))
            return;
    }
}

void batch_begin(struct batch *batch, bool flush)
{
    if (flush)
        batch->number = watch_mark(batch->remote); /* another import may have gone on meanwhile */
    tell(batch, true);
    moving_leaves("the import is unfinished, so the cluster does not serve its keys; begin again with --replace, empty "
                  "it with --abandon, or serve what it has with --accept");
    if (flush)
        batch_flush(batch);
    /* The first transaction has no data: a late copy of it finds no mark again when the import is over. */
    batch_select(batch, 0);
    batch_commit(batch);
}

void batch_select(struct batch *batch, int64_t db)
{
    if (batch->writes.count == 0 || db != batch->db)
        requests_add(&batch->writes, "SELECT %d", db);
    batch->db = db;
}

void batch_refuse_size(const struct batch *batch, struct span key, size_t size)
{
    if (size > (size_t)batch->word_size_max)
        moving_fail("a write to %s has %zu bytes in one piece, and the cluster takes %" PRId64
                    "; raise its --max-value-size",
                    moving_quoted(key), size, batch->word_size_max);
}

void batch_refuse_sum(const struct batch *batch, struct span key, size_t words, size_t size)
{
    if (words > WORDS_MAX)
        moving_fail("a write to %s has more than %d arguments", moving_quoted(key), WORDS_MAX);
    if (size > (size_t)batch->request_size_max)
        moving_fail("a write to %s has %zu bytes in one command, and the cluster takes %" PRId64
                    "; raise its --max-value-size",
                    moving_quoted(key), size, batch->request_size_max);
}

void batch_refuse_oversized(const struct batch *batch, const struct request_words *words)
{
    size_t size = 0;
    for (size_t i = 1; i < words->count; i++) {
        batch_refuse_size(batch, words->at[1], words->at[i].size);
        size += words->at[i].size;
    }
    if (words->count > 1)
        batch_refuse_sum(batch, words->at[1], words->count, size);
}

/* The node would close the connection, which looks like a failure that passes. */
static void refuse_oversized(const struct batch *batch)
{
    struct request_words words = {.memory.heap = moving_heap()};
    size_t size = batch->writes.bytes.size;
    if (size <= WORDS_MAX && size <= (size_t)batch->word_size_max && size <= (size_t)batch->request_size_max)
        return;
    for (struct span rest = buffer_span(&batch->writes.bytes); request_take(&rest, &words);)
        batch_refuse_oversized(batch, &words);
    buffer_free(&words.memory);
}

void batch_allow_error(struct batch *batch)
{
    moving_append(&batch->errors_allowed, span_of(&batch->writes.count, sizeof batch->writes.count));
}

static void pass_over_allowed_errors(const struct batch *batch, struct resp_value *results)
{
    const size_t *places = (const void *)batch->errors_allowed.data;
    for (size_t i = 0; i < batch->errors_allowed.size / sizeof *places; i++)
        if (resp_value_is_error(&results[places[i]]) && strncmp(results[places[i]].text, "ERR ", 4) == 0)
            results[places[i]].type = '+';
}

static bool can_be_divided(const struct batch *batch)
{
    const struct division *first = (const void *)batch->divisions.data;
    return batch->divisions.size > 0 && first->count < batch->writes.count;
}

/* The mark is away meanwhile, so that no SWAPDB takes it along. */
static void send_writes(struct batch *batch)
{
    struct requests *requests = &batch->remote->requests;
    requests_add(requests, "MULTI");
    requests_add(requests, "DEL " BATCH_MARK);
    requests_append(requests, &batch->writes);
    requests_add(requests, "SELECT 0");
    requests_add(requests, "SET " BATCH_MARK " %d", batch->next_number);
    requests_add(requests, "EXEC");
    remote_send_ahead(batch->remote);
}

/* True when those writes are known to have happened. `too_much` is set if EXEC has failed as a whole, as for the sum of
 * its work or of its answers, and its parts may yet succeed. */
static bool take_answers(struct batch *batch, bool *too_much)
{
    size_t count = batch->writes.count;
    struct resp_value answers;
    if (!remote_try(batch->remote, &answers))
        return false;
    remote_refuse_errors(&batch->writes, answer_at(&answers, 2), count);
    const struct resp_value *results = answer_at(&answers, answers.count - 1);
    *too_much = resp_value_is_error(results) && can_be_divided(batch);
    if (!*too_much)
        refuse_any_error(&answers);
    bool happened = results->count > count;
    if (happened) {
        pass_over_allowed_errors(batch, results->items + 1);
        remote_refuse_errors(&batch->writes, answer_at(results, 1), count);
    } else {
        snprintf(batch->remote->why, sizeof batch->remote->why, "the cluster has aborted a transaction");
    }
    resp_value_free(&answers);
    return happened;
}

/* Random, so that no other import has the same. */
static int64_t draw_number(void)
{
    int64_t number;
    if (getentropy(&number, sizeof number) != 0)
        moving_fail("the system has no random numbers");
    return (number & INT64_MAX) | 1;
}

static void clear(struct batch *batch)
{
    requests_clear(&batch->writes);
    batch->errors_allowed.size = batch->divisions.size = 0;
}

static void begin_commit(struct batch *batch)
{
    batch->next_number = draw_number();
    if (watch_mark(batch->remote) != batch->number)
        lose_mark();
    send_writes(batch);
}

/* False if nothing has happened, and the writes must be divided. */
static bool end_commit(struct batch *batch)
{
    bool too_much = false;
    for (uint64_t since_ns = 0; !take_answers(batch, &too_much); send_writes(batch)) {
        if (!too_much)
            remote_pause(batch->remote, &since_ns);
        int64_t found = watch_mark(batch->remote);
        if (found == batch->next_number) {
            moving_say("a transaction was executed once, but its answers are lost and cannot be checked for errors");
            break;
        }
        if (found != batch->number)
            lose_mark();
        if (too_much)
            return false;
    }
    batch->number = batch->next_number;
    return true;
}

static void note_division(struct batch *batch)
{
    struct division here = {batch->writes.bytes.size, batch->writes.count, batch->db};
    moving_append(&batch->divisions, span_of(&here, sizeof here));
}

static void commit_parts(struct batch *batch)
{
    note_division(batch);
    const struct division *divisions = (const void *)batch->divisions.data;
    const size_t *allowed = (const void *)batch->errors_allowed.data;
    size_t allowed_count = batch->errors_allowed.size / sizeof *allowed, next = 0;
    struct batch part = {.remote = batch->remote, .number = batch->number};
    struct division from = {0};
    for (size_t i = 0; i < batch->divisions.size / sizeof *divisions; from = divisions[i++]) {
        if (divisions[i].count == from.count)
            continue;
        batch_select(&part, from.db);
        for (; next < allowed_count && allowed[next] < divisions[i].count; next++) {
            size_t place = part.writes.count + allowed[next] - from.count;
            moving_append(&part.errors_allowed, span_of(&place, sizeof place));
        }
        moving_append(&part.writes.bytes, span_of(batch->writes.bytes.data + from.size, divisions[i].size - from.size));
        part.writes.count += divisions[i].count - from.count;
        begin_commit(&part);
        (void)end_commit(&part); /* it has no divisions */
        clear(&part);
    }
    batch->number = part.number;
    buffer_free(&part.writes.bytes);
    buffer_free(&part.writes.open);
    buffer_free(&part.errors_allowed);
}

static void await_sent(struct batch *batch)
{
    struct batch *sent = batch->sent;
    if (sent->writes.count == 0)
        return;
    if (!end_commit(sent))
        commit_parts(sent);
    batch->number = sent->number;
    clear(sent);
}

/* The two batches swap their buffers. */
static void send_next(struct batch *batch)
{
    refuse_oversized(batch);
    await_sent(batch);
    const struct batch empty = *batch->sent;
    *batch->sent = *batch;
    batch->writes = empty.writes;
    batch->divisions = empty.divisions;
    batch->errors_allowed = empty.errors_allowed;
    begin_commit(batch->sent);
}

void batch_commit(struct batch *batch)
{
    if (batch->writes.count > 0)
        send_next(batch);
    await_sent(batch);
}

void batch_divide(struct batch *batch)
{
    if (batch->indivisible)
        return;
    if (batch->writes.bytes.size >= BATCH_BYTES || batch->writes.count >= BATCH_COMMANDS) {
        send_next(batch);
        batch_select(batch, batch->db);
    } else if (batch->writes.count > 0) {
        note_division(batch);
    }
}

void batch_close(struct batch *batch)
{
    batch_commit(batch);
    tell(batch, false);
    batch->number = 0;
    moving_leaves(NULL);
}

void batch_rehearse_close(struct batch *batch)
{
    tell(batch, true);
}
