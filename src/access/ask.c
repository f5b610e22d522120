/* Asks (ask.h). An open ask is either with the node, and has a place in the table, or waits in the queue. */
#include "access/ask.h"

#include "access/access.h"
#include "base/array.h"
#include "base/panic.h"
#include "contract/command.h"
#include "node/node_admission.h"
#include "node/node_shards.h"
#include "service/kv/limits/kv_room.h"
#include "service/kv/tx/tx_words.h"

struct open_ask {
    struct ask ask;
    struct open_ask *next; /* in the queue */
    struct patience patience;
    bool repeats;  /* it came by ask_begin, so it has a copy of its command */
    bool deferred; /* at least once: from then on it goes through the log, to wait at the group */
    uint8_t command[];
};

struct ask_place {
    struct open_ask *open; /* NULL: free */
    uint32_t next_free;
};

static const char no_memory[] = "OOM no memory left to hold the request";

/* ---- places and the queue ---- */

/* Returns the cookie, or 0 if the heap is full. */
static uint64_t place_take(struct access *access, struct open_ask *open)
{
    struct asks *asks = &access->asks;
    uint32_t number = asks->free_place;
    if (number != 0)
        asks->free_place = asks->places[number - 1].next_free;
    else if (array_reserve(access->heap, &asks->places, &asks->place_capacity, asks->place_count + 1))
        number = ++asks->place_count;
    else
        return 0;
    asks->places[number - 1].open = open;
    return access_door_bits(access) | number;
}

static struct ask_place *place_of(const struct asks *asks, uint64_t cookie)
{
    uint32_t index = (uint32_t)cookie - 1;
    return index < asks->place_count && asks->places[index].open != NULL ? &asks->places[index] : NULL;
}

static struct open_ask *place_release(struct asks *asks, uint64_t cookie)
{
    struct ask_place *place = place_of(asks, cookie);
    invariant(place != NULL, "the node answers each ask once");
    struct open_ask *open = place->open;
    *place = (struct ask_place){.next_free = asks->free_place};
    asks->free_place = (uint32_t)cookie;
    return open;
}

static void enqueue(struct asks *asks, struct open_ask *open)
{
    open->next = NULL;
    *(asks->first != NULL ? &asks->last->next : &asks->first) = open;
    asks->last = open;
}

/* ---- handing in ---- */

/* Returns NULL or an error. */
static const char *hand_in(struct access *access, struct open_ask *open, struct patience *patience)
{
    const struct ask *ask = &open->ask;
    uint64_t cookie = place_take(access, open);
    if (cookie == 0)
        return no_memory;
    const char *error = NULL;
    if (patience != NULL)
        error = await_hand_in(access, ask->group, ask->command, patience, 0, cookie);
    else if (!access_hand_in(access, ask->group, ask->read, ask->command, cookie))
        error = no_memory;
    if (error != NULL)
        (void)place_release(&access->asks, cookie);
    return error;
}

static bool has_room(const struct access *access, const struct open_ask *open)
{
    return node_request_room(access->node, open->ask.group, open->ask.read && !open->deferred);
}

static bool needs_admission(const struct ask *ask)
{
    return ask->is_wanted != NULL && !ask->read && ask->command.size > ADMISSION_EXEMPT_BYTES;
}

static bool is_admitted(const struct access *access, const struct ask *ask)
{
    return !needs_admission(ask) || node_admits_update(access->node, ask->group);
}

static int64_t timeout_ns_of(const struct access *access, const struct ask *ask)
{
    return ask->timeout_ns != 0 ? ask->timeout_ns : node_request_timeout_ns(access->node);
}

bool ask_begin(struct access *access, const struct ask *ask)
{
    struct open_ask *open = heap_alloc(access->heap, sizeof *open + ask->command.size);
    if (open == NULL)
        return false;
    int64_t timeout_ns = timeout_ns_of(access, ask);
    *open = (struct open_ask){.ask = *ask, .patience = await_begin(access, timeout_ns), .repeats = true};
    memcpy(open->command, ask->command.data, ask->command.size);
    open->ask.command.data = open->command;
    if (!node_reach_group(access->node, ask->group) || !has_room(access, open) || !is_admitted(access, ask)) {
        enqueue(&access->asks, open);
    } else if (hand_in(access, open, NULL) != NULL) {
        heap_free(access->heap, open);
        return false;
    }
    return true;
}

const char *ask_once(struct access *access, const struct ask *ask, struct patience *patience)
{
    struct open_ask *open = heap_alloc(access->heap, sizeof *open);
    if (open == NULL)
        return no_memory;
    *open = (struct open_ask){.ask = *ask};
    const char *error = hand_in(access, open, patience);
    open->ask.command = (struct span){0};
    if (error != NULL)
        heap_free(access->heap, open);
    return error;
}

/* ---- answers ---- */

static void finish(struct access *access, struct open_ask *open, const struct answer *answer)
{
    if (open->ask.done != NULL)
        open->ask.done(&open->ask, answer);
    heap_free(access->heap, open);
}

static void refuse(struct access *access, struct open_ask *open, const char *error)
{
    const struct answer answer = {
        .kind = ANSWER_REFUSED, .bytes = span_string(error), .taken_ns = access->now_ns, .now_ns = access->now_ns};
    finish(access, open, &answer);
}

/* The same command would only be deferred again. */
static bool lacks_room_for_answer(const struct ask *ask, struct span value)
{
    struct command command;
    return await_room_needed(value) > 0 && command_open(ask->command, &command) && kv_room_of(command.flags) != 0;
}

/* A step that names a key of another shard gets an error in the place of a refusal. */
static void follow_moved_keys(struct access *access, struct span answer)
{
    static const char strays[] = "-" TX_ERROR_STRAYS TX_STRAYS_IN_TRANSFER;
    uint32_t numbers[2] = {0}, place = 0;
    if (shard_is_refusal(answer))
        node_follow_refusal(access->node, answer);
    if (answer.size < sizeof strays || memcmp(answer.data, strays, strlen(strays)) != 0)
        return;
    for (size_t at = strlen(strays); at < answer.size; at++) {
        if (answer.data[at] >= '0' && answer.data[at] <= '9')
            numbers[place] = 10 * numbers[place] + (uint32_t)(answer.data[at] - '0');
        else
            place = 1;
    }
    node_follow_transfer(access->node, numbers[0], numbers[1]);
    node_directory_is_outdated(access->node);
}

void ask_answered(struct access *access, uint64_t cookie, const struct answer *answer)
{
    struct open_ask *open = place_release(&access->asks, cookie);
    if (answer->kind == ANSWER_VALUE)
        follow_moved_keys(access, answer->bytes);
    if (open->repeats)
        await_answered(access, &open->patience);
    const char *error = open->repeats && shard_is_refusal(answer->bytes)
                            ? await_refused(access, answer->bytes, &open->patience)
                            : NULL;
    if (error != NULL) {
        refuse(access, open, error);
    } else if (open->repeats && answer->kind == ANSWER_VALUE && await_is_deferred(answer->bytes) &&
               !lacks_room_for_answer(&open->ask, answer->bytes)) {
        open->deferred = true;
        enqueue(&access->asks, open);
    } else {
        finish(access, open, answer);
    }
}

uint64_t ask_served_cookie(const struct access *access, uint64_t cookie)
{
    const struct ask_place *place = place_of(&access->asks, cookie);
    return place != NULL ? place->open->ask.cookie : 0;
}

uint64_t ask_waiter_cookie(const struct access *access, uint64_t cookie)
{
    const struct ask_place *place = place_of(&access->asks, cookie);
    return place != NULL ? place->open->ask.waiter : 0;
}

/* ---- those that wait ---- */

/* A deferred command is handed in even after its deadline, since then the group answers it with the error that names
 * the transaction. */
static void go_on(struct access *access, struct open_ask *open)
{
    bool late = access->now_ns >= open->patience.until_ns;
    const char *error = NULL;
    if (open->deferred && directory_is_divided(node_directory(access->node)))
        (void)route_group_of_command(node_directory(access->node), open->ask.command, &open->ask.group);
    if (!node_reach_group(access->node, open->ask.group)) {
        error = "TRYAGAIN the group is no longer on this node; nothing was executed";
    } else if (needs_admission(&open->ask) && !open->ask.is_wanted(&open->ask)) {
        error = "ERR the client left while the request waited; nothing was executed";
    } else if (!open->deferred && !is_admitted(access, &open->ask)) {
        open->patience.until_ns = access->now_ns + timeout_ns_of(access, &open->ask);
        enqueue(&access->asks, open);
    } else if (open->patience.again_ns > access->now_ns) {
        enqueue(&access->asks, open);
    } else if (has_room(access, open)) {
        error = hand_in(access, open, open->deferred ? &open->patience : NULL);
    } else if (!late) {
        enqueue(&access->asks, open);
    } else {
        error = "TRYAGAIN the group had too many unanswered requests until the deadline; nothing was executed";
    }
    if (error != NULL)
        refuse(access, open, error);
}

void ask_turn(struct access *access)
{
    struct open_ask *open = access->asks.first;
    access->asks.first = NULL;
    for (struct open_ask *next; open != NULL; open = next) {
        next = open->next;
        go_on(access, open);
    }
}

/* Room and admission come with a turn of the node, so waiting for them needs no timer but the deadline. */
int64_t ask_next_ns(const struct access *access)
{
    int64_t next_ns = INT64_MAX;
    for (const struct open_ask *open = access->asks.first; open != NULL; open = open->next) {
        const struct patience *patience = &open->patience;
        int64_t due_ns = patience->again_ns > access->now_ns ? patience->again_ns : patience->until_ns;
        if (!node_reach_group(access->node, open->ask.group))
            return access->now_ns;
        next_ns = due_ns < next_ns ? due_ns : next_ns;
    }
    return next_ns < access->now_ns ? access->now_ns : next_ns;
}

void ask_free_all(struct access *access)
{
    struct asks *asks = &access->asks;
    for (uint32_t i = 0; i < asks->place_count; i++)
        heap_free(access->heap, asks->places[i].open);
    for (struct open_ask *open = asks->first, *next; open != NULL; open = next) {
        next = open->next;
        heap_free(access->heap, open);
    }
    heap_free(access->heap, asks->places);
    *asks = (struct asks){0};
}
