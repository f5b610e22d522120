/* The steps of a blocking command over several shards (span_wait.h). Answers come inside the node's turn, where nothing
 * may be handed in, so they only choose the next step. The command counts as pending until it is answered. */
#include "front/resp/tx/span_wait.h"

#include "base/number.h"
#include "base/time.h"
#include "front/resp/block/block_state.h"
#include "front/resp/block/span_words.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/shards/shard_usage.h"
#include "front/resp/listen/listen_unnoticed.h"
#include "front/resp/tx/tx.h"
#include "node/node_shards.h"
#include "node/node_tie.h"

/* With the option CLAIM, time alone can give XREADGROUP something to take. */
enum { CLAIM_WATCH_MS = 100 };

static const char no_memory[] = "OOM no memory left to hold the request";
#define CANNOT_WAIT                                                                                                    \
    "ERR there is nothing to take, and the command cannot wait here: that takes a connection of its own to a node, "   \
    "not a gateway or lockstep_execute"

enum step { TO_LOOK, LOOKING, TO_TAKE, TAKING, TO_WATCH, WATCHING };

struct span_wait {
    struct connection *connection;
    struct span_words words;
    enum step step;
    uint32_t sequence;
    uint32_t round;      /* of the asks whose answers count */
    uint32_t unanswered; /* of a look */
    uint32_t seen; /* the first key of a pop that was ready before the present look began, or the number of keys */
    struct sleeper sleeper;
    bool checked;    /* nothing is wrong with the arguments, or with the types of the keys */
    bool failed;     /* the last step has */
    bool tries_once; /* the client cannot wait */
    int64_t step_ns, deadline_ns;
};

static void resume(struct connection *connection);
static const struct wait_reason waiting = {
    .queue = PARK_SPAN_WAIT, .of_requests = true, .ends_itself = true, .resume = resume};

/* The answers of the asks that are under way no longer count. */
static void go_to(struct span_wait *wait, enum step step)
{
    wait->step = step;
    wait->step_ns = 0;
    wait->round++;
    wait->sleeper.sleeps = false;
    park(wait->connection, &waiting, PARK_AT_ONCE);
}

static void look_again_later(struct span_wait *wait)
{
    go_to(wait, TO_LOOK);
    wait->seen = wait->words.key_count;
    wait->step_ns = wait->connection->front->now_ns + LOOKOUT_REST_MS * NS_PER_MS;
    wait->failed = true;
}

static void wake(struct sleeper *sleeper, uint32_t key, enum lookout_news news)
{
    struct span_wait *wait = LINK_OWNER(sleeper, struct span_wait, sleeper);
    wait->seen = wait->words.reads_streams ? wait->words.key_count : key;
    if (news == LOOKOUT_FAILED)
        look_again_later(wait);
    else
        go_to(wait, TO_LOOK);
}

static void for_all_posts(struct span_wait *wait, void (*function)(struct post *post))
{
    for (uint32_t place = 0; place < wait->words.key_count; place++)
        function(&wait->words.keys[place].post);
}

/* ---- beginning and ending ---- */

static bool begin(struct connection *connection, struct span command)
{
    struct front *front = connection->front;
    struct span_wait *wait = block_client_of(connection)->span_wait = heap_alloc_zero(front->heap, sizeof *wait);
    if (wait == NULL)
        return false;
    *wait = (struct span_wait){.connection = connection, .sequence = connection->head, .checked = connection->held};
    if (!span_words_read(&wait->words, front->heap, command)) {
        span_wait_free(connection);
        return false;
    }
    if (!connection->held) {
        block_client_of(connection)->held_ns = front_clock_ns(front, front->now_ns);
        listen_show_spanning(connection, command, true);
    }
    wait->deadline_ns = wait->words.timeout_ns == INT64_MAX
                            ? INT64_MAX
                            : block_client_of(connection)->held_ns + wait->words.timeout_ns;
    connection_slot(connection, wait->sequence)->awaits = true; /* so that defer_hears gets its answers */
    wait->tries_once = !connection->blocks;
    wait->seen = wait->words.key_count;
    wait->sleeper.wake = wake;
    go_to(wait, wait->words.malformed || wait->tries_once ? TO_TAKE : TO_LOOK);
    return true;
}

enum front_outcome span_wait_call(struct front_call *call)
{
    struct connection *connection = call->connection;
    bool ok = front_encode_call(&connection->blocking, call);
    uint32_t sequence = ok ? connection_slot_add(connection, SLOT_UPDATE, MEANING_WRITE, &ok) : 0;
    if (!ok) {
        buffer_free(&connection->blocking);
        return front_group_error(call, no_memory);
    }
    connection_slot(connection, sequence)->only_reads = call->spec->kind == COMMAND_READ;
    if (call->spec->op == OP_BLMOVE || call->spec->op == OP_BLMOVEM || call->spec->op == OP_BRPOPLPUSH)
        shard_usage_note_command(call->front, buffer_span(&connection->blocking));
    connection->barrier = true;
    connection->blocks = front_may_block(call, 0); /* what blocks also waits through an outage */
    bool begun = begin(connection, buffer_span(&connection->blocking));
    if (!connection->blocks)
        buffer_free(&connection->blocking);
    if (begun)
        front_submitted(connection, connection->caller.group, true);
    else
        connection_answer(connection, sequence, span_string("-OOM no memory left to hold the request\r\n"));
    return FRONT_DONE;
}

bool span_wait_adopt(struct connection *connection, struct span refusal)
{
    struct span command = shard_refusal_command(refusal);
    if (command_waits_by_option(command_by_op(connection_slot(connection, connection->head)->op))) {
        if (connection->held) {
            connection->patience = (struct patience){0};
            block_shorten_timeout(connection);
            connection->held = false;
        }
        return false;
    }
    if (!begin(connection, command.size > 0 ? command : buffer_span(&connection->blocking)))
        return false;
    node_follow_refusal(connection->front->node, refusal);
    reserve_release(connection, connection_slot(connection, connection->head));
    connection->pending++;
    return true;
}

void span_wait_free(struct connection *connection)
{
    struct span_wait *wait = block_client_of(connection)->span_wait;
    if (wait == NULL)
        return;
    unpark(connection, PARK_SPAN_WAIT);
    for_all_posts(wait, lookout_leave);
    span_words_free(&wait->words);
    heap_free(connection->front->heap, wait);
    block_client_of(connection)->span_wait = NULL;
}

/* Answers as the node would. The connection may be gone afterwards. */
static void finish(struct span_wait *wait, enum answer_kind kind, const char *text)
{
    struct connection *connection = wait->connection;
    struct front *front = connection->front;
    const struct answer answer = {
        .kind = kind, .bytes = span_string(text), .taken_ns = front->now_ns, .now_ns = front->now_ns};
    uint64_t cookie = connection_cookie(connection, wait->sequence);
    connection_slot(connection, wait->sequence)->awaits = false;
    span_wait_free(connection);
    front_answer_for_node(front, cookie, &answer);
}

static void time_out(struct span_wait *wait)
{
    finish(wait, ANSWER_VALUE, (wait->words.flags & KV_FLAG_RESP3) != 0 ? "_\r\n" : "*-1\r\n");
}

bool span_wait_unblock(struct connection *connection, bool error)
{
    if (block_client_of(connection)->span_wait->step == TAKING)
        return false;
    if (error)
        finish(block_client_of(connection)->span_wait, ANSWER_VALUE, KV_ANSWER_UNBLOCKED);
    else
        time_out(block_client_of(connection)->span_wait);
    return true;
}

/* ---- looking ---- */

/* NULL: the answer no longer counts. */
static struct span_wait *wait_of(const struct ask *ask)
{
    struct connection *connection = connection_of_cookie(ask->context, ask->waiter);
    struct span_wait *wait = connection != NULL ? block_client_of(connection)->span_wait : NULL;
    bool counts = wait != NULL && connection_cookie(connection, wait->sequence) == ask->waiter &&
                  ask->note >> 32 == wait->round;
    return counts ? wait : NULL;
}

static bool is_answer(const struct answer *answer, const char *value)
{
    return answer->kind == ANSWER_VALUE && span_equal(answer->bytes, span_string(value));
}

static bool is_null(const struct answer *answer)
{
    return is_answer(answer, "_\r\n") || is_answer(answer, "*-1\r\n") || is_answer(answer, "$-1\r\n");
}

/* Does the answer say that nothing has happened, for a reason that passes? */
static bool is_passing(const struct answer *answer)
{
    static const char *const words[] = {"TRYAGAIN", "CLUSTERDOWN", "LOADING", "ABORTED", "DEADLOCK"};
    struct span error = answer->bytes;
    if (answer->kind == ANSWER_VALUE && (error.size == 0 || *span_take(&error, 1) != '-'))
        return false;
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (error.size >= strlen(words[i]) && memcmp(error.data, words[i], strlen(words[i])) == 0)
            return true;
    return false;
}

/* For the first ready key of a pop, the earlier keys must have been empty after it was filled. So a look covers only
 * the keys before the one that was seen ready, and another follows if it finds one of them ready. */
static void end_look(struct span_wait *wait)
{
    struct span_words *words = &wait->words;
    uint32_t first = 0;
    while (first < wait->seen && !words->keys[first].ready)
        first++;
    bool found = first < words->key_count;
    bool again = first > 0 && first < wait->seen && !words->reads_streams;
    for (uint32_t i = 0; !words->reads_streams && i < words->key_count; i++)
        words->keys[i].ready = i == first;
    words->keys[0].ready |= !found; /* one key is enough to have the arguments checked */
    wait->checked |= !found && words->is_sound;
    wait->seen = again ? first : words->key_count;
    wait->failed = false;
    go_to(wait, again ? TO_LOOK : found || !wait->checked ? TO_TAKE : TO_WATCH);
}

/* As in Redis, a key that gets another type does not disturb a client that waits already. */
static void hear_of_look(const struct ask *ask, const struct answer *answer)
{
    struct span_wait *wait = wait_of(ask);
    if (wait == NULL)
        return;
    if (answer->kind != ANSWER_VALUE || is_passing(answer)) {
        look_again_later(wait);
        return;
    }
    struct awaited_key *key = &wait->words.keys[(uint32_t)ask->note];
    struct span newest = resp_bulk(answer->bytes);
    if (newest.size > 0 && newest.size <= sizeof key->newest)
        key->id = span_of(memcpy(key->newest, newest.data, newest.size), newest.size);
    key->ready = is_answer(answer, READY_OTHER_TYPE)
                     ? !wait->checked
                     : wait->words.claims || (newest.size == 0 && !is_answer(answer, READY_NO));
    if (--wait->unanswered == 0)
        end_look(wait);
}

static bool look_at(struct span_wait *wait, uint32_t place, struct buffer *command)
{
    struct front *front = wait->connection->front;
    const struct awaited_key *key = &wait->words.keys[place];
    buffer_clear(command);
    if (!span_words_ask(&wait->words, key, span_string(""), command))
        return false;
    const struct ask ask = {.group = front_group_of_key(front, key->name),
                            .read = true,
                            .command = buffer_span(command),
                            .done = hear_of_look,
                            .context = front,
                            .note = (uint64_t)wait->round << 32 | place,
                            .waiter = connection_cookie(wait->connection, wait->sequence)};
    return node_reach_group(front->node, ask.group) && ask_begin(&front->access, &ask);
}

/* ---- the steps ---- */

static void look(struct span_wait *wait)
{
    struct buffer command = {.heap = wait->connection->front->heap};
    if (wait->words.reads_streams) {
        for_all_posts(wait, lookout_leave); /* a look may change the ids, and so the questions */
        listen_note_keys(wait->connection, wait->sequence, buffer_span(&wait->words.bytes));
    }
    wait->step = LOOKING;
    wait->unanswered = wait->seen;
    if (wait->seen == 0)
        end_look(wait);
    for (uint32_t place = 0; wait->step == LOOKING && place < wait->seen; place++)
        if (!look_at(wait, place, &command))
            look_again_later(wait);
    buffer_free(&command);
}

static void watch(struct span_wait *wait)
{
    struct front *front = wait->connection->front;
    struct span_words *words = &wait->words;
    struct buffer question = {.heap = front->heap};
    char digits[NUMBER_INTEGER_SIZE_MAX];
    struct span timeout = span_of(digits, number_print_i64(digits, words->claims ? CLAIM_WATCH_MS : LOOKOUT_WATCH_MS));
    wait->step = WATCHING;
    wait->sleeper.sleeps = true;
    for_all_posts(wait, lookout_release);
    for (uint32_t place = 0; wait->step == WATCHING && place < words->key_count; place++) {
        struct awaited_key *key = &words->keys[place];
        if (key->post.lookout != NULL)
            continue;
        key->post = (struct post){.sleeper = &wait->sleeper, .key = place};
        buffer_clear(&question);
        if (!span_words_ask(words, key, timeout, &question) ||
            !lookout_join(front, &key->post, buffer_span(&question), words->reads_streams))
            look_again_later(wait);
    }
    buffer_free(&question);
}

static void take(struct span_wait *wait)
{
    struct connection *connection = wait->connection;
    struct buffer command = {.heap = connection->front->heap};
    reserve_promise(connection, connection_slot(connection, wait->sequence), reserve_share(connection));
    wait->step = TAKING;
    if (!wait->words.moves) /* that takes several steps, and a lookout would still find its element */
        for_all_posts(wait, lookout_release);
    bool encoded = span_words_encode(&wait->words, wait->tries_once, &command);
    if (encoded && !wait->words.reads_streams)
        listen_note_keys(connection, wait->sequence, buffer_span(&command));
    const char *error = encoded ? tx_span(connection, wait->sequence, buffer_span(&command)) : no_memory;
    buffer_free(&command);
    if (error != NULL)
        finish(wait, ANSWER_REFUSED, error);
}

bool span_wait_hears(struct connection *connection, const struct answer *answer)
{
    struct span_wait *wait = block_client_of(connection)->span_wait;
    struct slot *slot = connection_slot(connection, wait->sequence);
    bool would_wait = wait->tries_once ? is_null(answer) && wait->words.timeout_ns > 0
                                       : is_null(answer) || is_passing(answer);
    if (wait->words.malformed || !would_wait) {
        slot->awaits = false;
        span_wait_free(connection);
        return false;
    }
    reserve_release(connection, slot);
    connection->pending++;
    wait->checked |= is_null(answer);
    if (is_null(answer))
        go_to(wait, TO_WATCH);
    else
        look_again_later(wait);
    return true;
}

const char *span_wait_error_for(struct front *front, struct span encoded, const struct answer *answer)
{
    struct command command;
    struct span_words words;
    if (!is_null(answer) || !command_open(encoded, &command))
        return NULL;
    const struct command_spec *spec = command_of_service(command.op);
    if (spec == NULL || (spec->flags & CMD_BLOCKING) == 0 || !tx_command_spans(node_directory(front->node), encoded))
        return NULL;
    bool whole = span_words_read(&words, front->heap, encoded), would_wait = words.timeout_ns > 0;
    span_words_free(&words);
    return !whole ? no_memory : would_wait ? CANNOT_WAIT : NULL;
}

/* From now on the client counts as blocked. */
static void hold(struct span_wait *wait)
{
    struct connection *connection = wait->connection;
    connection->held = true;
    listener_release(connection);
    if (!connection->gone)
        connection_list_add(connection, LIST_RESUMED);
    if (connection->over)
        connection_end(connection);
}

/* Even with the shortest timeout, or from a client that has sent its last byte, the command is tried once. */
static bool has_tried(const struct span_wait *wait)
{
    return wait->checked || wait->failed;
}

/* The command that a handover asks again must have ids for "$" and "+", and only this wait knows them. If a shard has
 * not told one yet, the command is not asked again, and its client gets the refusal. */
static void withdraw(struct span_wait *wait)
{
    struct connection *connection = wait->connection;
    struct span_words *words = &wait->words;
    for (struct awaited_key *key = words->keys; words->reads_streams && key < words->keys + words->key_count; key++) {
        bool wants_last = span_equal(key->id, span_string("+"));
        if (wants_last && wait->checked) /* the stream was empty */
            key->id = span_string("0-0");
        else if (wants_last || span_equal(key->id, span_string("$")))
            return;
    }
    buffer_clear(&connection->blocking);
    if (span_words_encode(words, true, &connection->blocking))
        block_withdraw(connection);
    else
        connection_break(connection);
}

/* False: it has ended, or nothing can be done until an answer comes. */
static bool may_go_on(struct span_wait *wait)
{
    struct connection *connection = wait->connection;
    struct front *front = connection->front;
    if (wait->step == TAKING)
        return false;
    if (wait->tries_once && wait->checked) {
        finish(wait, ANSWER_VALUE, "-" CANNOT_WAIT "\r\n");
        return false;
    }
    if (!connection->held && !connection->broken && has_tried(wait))
        hold(wait);
    if (connection->broken || (connection->ending && has_tried(wait))) {
        finish(wait, ANSWER_REFUSED, NODE_TIE_ENDED);
    } else if (front->handover.leaves && has_tried(wait)) {
        withdraw(wait);
        finish(wait, ANSWER_REFUSED, "TRYAGAIN the node is being restarted; nothing was executed");
    } else if (wait->deadline_ns <= front->now_ns && has_tried(wait)) {
        time_out(wait);
    } else {
        return true;
    }
    return false;
}

static void resume(struct connection *connection)
{
    struct span_wait *wait = block_client_of(connection)->span_wait;
    park(connection, &waiting, PARK_FOR_EVER);
    if (!may_go_on(wait))
        return;
    if (has_tried(wait))
        park_hasten(connection, PARK_SPAN_WAIT, wait->deadline_ns);
    if (wait->step_ns > connection->front->now_ns)
        park_hasten(connection, PARK_SPAN_WAIT, wait->step_ns);
    else if (wait->step == TO_LOOK)
        look(wait);
    else if (wait->step == TO_WATCH)
        watch(wait);
    else if (wait->step == TO_TAKE)
        take(wait);
}
