/* Clients run transactions over three groups, and what they saw must be strictly serializable (lib/check/txn/txn.h).
 *
 * A *deed* is a single command, a MULTI or an interactive transaction. It reads lists, and appends numbers that are
 * appended nowhere else. Deeds are put together from the requests and answers of each connection, and not from what the
 * client had in mind. So a plan from which the shrinker has taken requests is judged as what it is. A request that fits
 * no deed tears the history, and then nothing is judged.
 *
 *     SERIAL  the history is strictly serializable, and what failed or was aborted has had no effect
 *     ANSWER  each answer is of its kind, and a transaction that has met an error does not commit */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/time.h"
#include "lib/check/txn/txn.h"
#include "lab/world/workload/workload.h"

enum { GROUPS = WORKLOAD_GROUPS_MAX + 1, TOUCHES_MAX = 12, DEPTH_MAX = 4, KEYS_LAST_S = 4, AIM_ONE_IN = 3 };
static const char *const prefixes[GROUPS] = {"", "b:", "c:"};

struct touch {
    struct span key, appended; /* the latter is empty for a read */
    struct span answer;        /* in RESP */
    uint32_t depth;
    bool undone;
};

struct deed {
    int64_t asked_ns, answered_ns;
    enum record_outcome outcome;
    bool doomed; /* one of its requests has failed */
    uint32_t count, operation;
    struct touch touches[TOUCHES_MAX];
};

struct session {
    enum { OUTSIDE, QUEUES, INTERACTS, UNSURE /* whether TX.BEGIN has opened one */ } mode;
    uint32_t depth;
    struct deed deed;
};

struct transactions {
    struct session sessions[WORLD_CLIENTS_MAX];
    struct deed *deeds;
    uint32_t count, capacity;
    uint32_t created; /* groups beside the first */
};

/* ---- what clients ask ---- */

/* Keys change with the time, so that lists stay short. Some reads go to those of before. */
static void touch_key(struct world *world, struct client *client, uint32_t node, bool appends)
{
    struct random *random = &client->random;
    char text[WORKLOAD_TEXT_SIZE];
    const char *prefix = prefixes[random_below(random, GROUPS)];
    char letter = (char)('k' + random_below(random, (world->key_count + 1) / 2));
    unsigned long long era = (unsigned long long)(world->now_ns / (KEYS_LAST_S * NS_PER_S));
    if (appends || random_chance(random, 1, 2))
        snprintf(text, sizeof text, "RPUSH %s%c%llu %u.%s%llu", prefix, letter, era, client->number,
                 world->healed ? "h" : "", (unsigned long long)++client->value_number);
    else
        snprintf(text, sizeof text, "LRANGE %s%c%llu 0 -1", prefix, letter,
                 era - (era > 0 && random_chance(random, 1, 4)));
    workload_say(world, client, node, text);
}

static void touch_keys(struct world *world, struct client *client, uint32_t node, uint64_t most)
{
    for (uint64_t left = 1 + random_below(&client->random, most); left > 0; left--)
        touch_key(world, client, node, false);
}

/* Other faults seldom meet the few milliseconds of a commit, so the hunter is told of some coordinators. */
static void aim_at(struct world *world, struct client *client, uint32_t node)
{
    if (random_chance(&client->random, 1, AIM_ONE_IN))
        faults_hunt(world, node);
}

static void interact(struct world *world, struct client *client, uint32_t node, const struct session *session)
{
    struct random *random = &client->random;
    if (session->deed.count == 0 && !world->healed) {
        touch_keys(world, client, node, 3);
        if (random_chance(random, 1, 3)) {
            workload_say(world, client, node, "TX.BEGIN");
            touch_keys(world, client, node, 2);
            workload_say(world, client, node, random_chance(random, 1, 2) ? "TX.ABORT" : "TX.COMMIT");
        }
        if (random_chance(random, 1, 3))
            return; /* it thinks while it holds its keys */
    }
    workload_say(world, client, node, random_chance(random, 1, 6) ? "TX.ABORT" : "TX.COMMIT");
    aim_at(world, client, node);
}

static bool ask(struct world *world, struct client *client, uint32_t node)
{
    const struct transactions *self = world->clients_own;
    const struct session *session = &self->sessions[client->number];
    uint64_t drawn = random_below(&client->random, 10);
    bool owes_progress = world->healed && !client->wrote_after_heal;
    char text[WORKLOAD_TEXT_SIZE];
    if (session->mode == UNSURE) {
        world_do(world, &(struct plan_item){.kind = PLAN_LEAVE, .at_ns = world->now_ns, .client = client->number});
        return false;
    }
    if (session->mode == INTERACTS) {
        interact(world, client, node, session);
    } else if (self->created < GROUPS - 1) {
        const char *prefix = prefixes[self->created + 1];
        snprintf(text, sizeof text, "GROUP.CREATE %c PROTOCOL %s PREFIX %s", prefix[0], world->options.protocol->name,
                 prefix);
        workload_say(world, client, node, text);
    } else if (drawn < 5 || owes_progress) {
        workload_say(world, client, node, "MULTI");
        touch_key(world, client, node, true);
        touch_keys(world, client, node, 3);
        workload_say(world, client, node, "EXEC");
        aim_at(world, client, node);
    } else if (drawn < 7) {
        workload_say(world, client, node, "TX.BEGIN");
    } else {
        touch_key(world, client, node, false);
    }
    return true;
}

/* ---- deeds ---- */

static bool is_open(struct span answer)
{
    return answer.size == 0 || span_begins_with(answer, "-INDETERMINATE");
}

static bool is_value(struct span answer)
{
    return answer.size > 0 && answer.data[0] != '-';
}

static void end_deed(struct world *world, struct client *client, enum record_outcome outcome)
{
    struct transactions *self = world->clients_own;
    struct session *session = &self->sessions[client->number];
    struct deed *deed = &session->deed;
    deed->outcome = outcome;
    deed->answered_ns = world->now_ns;
    if (outcome == RECORD_OK && deed->doomed)
        world_fail(world, "ANSWER", "a transaction of client %u has met an error, and commits", client->number);
    client->wrote_after_heal |= outcome == RECORD_OK && deed->count > 1 && deed->asked_ns >= world->heal_at_ns;
    workload_need_room(array_append(world->heap, &self->deeds, &self->count, &self->capacity, *deed));
    *session = (struct session){0};
}

static enum record_outcome outcome_of(struct span answer)
{
    return is_value(answer) ? RECORD_OK : is_open(answer) ? RECORD_INFO : RECORD_FAIL;
}

/* Takes one line off the bytes. */
static struct span take_line(struct span *rest)
{
    const uint8_t *end = rest->size > 0 ? memchr(rest->data, '\n', rest->size) : NULL;
    struct span line = span_of(rest->data, end != NULL ? (size_t)(end - rest->data) + 1 : rest->size);
    *rest = span_of(rest->data + line.size, rest->size - line.size);
    return line;
}

/* Takes a command's answer off the bytes. No element of a list has a line end in it. */
static void take_answer(struct world *world, struct touch *touch, struct span *rest)
{
    struct span all = *rest, head = take_line(rest);
    int64_t count = 0;
    if (!workload_number(head, touch->appended.size > 0 ? ':' : '*', &count))
        world_fail(world, "ANSWER", "a command on the list %.*s has got an answer of another kind",
                   (int)touch->key.size, (const char *)touch->key.data);
    for (int64_t lines = touch->appended.size > 0 ? 0 : 2 * count; lines > 0; lines--)
        (void)take_line(rest);
    touch->answer = workload_keep(world, span_of(all.data, all.size - rest->size));
}

static void hear_touch(struct world *world, struct client *client, struct session *session, const struct words *words,
                       struct span answer)
{
    struct touch *touch = &session->deed.touches[session->deed.count++];
    *touch = (struct touch){.key = words->list[1], .depth = session->depth};
    touch->appended = words->count == 3 ? words->list[2] : (struct span){0};
    struct span rest = answer;
    if (session->mode != QUEUES && is_value(answer))
        take_answer(world, touch, &rest);
    if (session->mode == OUTSIDE)
        end_deed(world, client, outcome_of(answer));
}

/* Reads a key at once, while its group may not have heard of the commit yet. A plan has such reads as its items. */
static void read_back(struct world *world, struct client *client, const struct deed *deed)
{
    if (world->options.plan != NULL || world->healed || deed->count == 0 || !random_chance(&client->random, 1, 2))
        return;
    char text[WORKLOAD_TEXT_SIZE];
    struct span key = deed->touches[0].key;
    snprintf(text, sizeof text, "LRANGE %.*s 0 -1", (int)key.size, (const char *)key.data);
    world_do(world, &(struct plan_item){.kind = PLAN_REQUEST,
                                        .at_ns = world->now_ns + 1,
                                        .client = client->number,
                                        .node = 1 + (uint32_t)random_below(&client->random, world->node_count),
                                        .text = span_string(text)});
}

static void hear_exec(struct world *world, struct client *client, struct deed *deed, struct span answer)
{
    struct span rest = answer;
    if (is_value(answer)) {
        (void)take_line(&rest);
        read_back(world, client, deed);
    }
    for (uint32_t i = 0; is_value(answer) && i < deed->count; i++)
        take_answer(world, &deed->touches[i], &rest);
    end_deed(world, client, outcome_of(answer));
}

static void hear_end(struct world *world, struct client *client, struct session *session, bool commits,
                     struct span answer)
{
    struct deed *deed = &session->deed;
    if (--session->depth == 0) {
        end_deed(world, client, commits ? outcome_of(answer) : RECORD_FAIL);
        return;
    }
    for (struct touch *touch = deed->touches; touch < deed->touches + deed->count; touch++) {
        touch->undone |= touch->depth > session->depth && !commits;
        touch->depth -= touch->depth > session->depth;
    }
}

static bool is_touch(const struct words *words)
{
    return (word_is(words->list[0], "RPUSH") && words->count == 3) ||
           (word_is(words->list[0], "LRANGE") && words->count == 4 && word_is(words->list[2], "0") &&
            word_is(words->list[3], "-1"));
}

static void heard(struct world *world, struct client *client, const struct expected *expected, struct span answer)
{
    struct transactions *self = world->clients_own;
    struct session *session = &self->sessions[client->number];
    struct words words;
    (void)words_split(expected->request, &words);
    struct span name = words.list[0];
    bool commits = word_is(name, "TX.COMMIT"), ends = commits || word_is(name, "TX.ABORT");
    bool outside = session->mode == OUTSIDE, interacts = session->mode == INTERACTS;
    if (outside)
        session->deed = (struct deed){.asked_ns = expected->asked_ns};
    session->deed.doomed |= answer.size > 0 && !is_value(answer);
    if (is_touch(&words) && session->mode != UNSURE && session->deed.count < TOUCHES_MAX) {
        hear_touch(world, client, session, &words, answer);
    } else if (outside && word_is(name, "MULTI")) {
        session->mode = QUEUES;
    } else if (session->mode == QUEUES && word_is(name, "EXEC")) {
        hear_exec(world, client, &session->deed, answer);
    } else if (word_is(name, "TX.BEGIN") && (outside || interacts) && session->depth++ < DEPTH_MAX) {
        session->mode = interacts || is_value(answer) ? INTERACTS : UNSURE;
    } else if (interacts && ends) {
        hear_end(world, client, session, commits, answer);
    } else if (outside && word_is(name, "GROUP.CREATE") && words.count > 1) {
        bool next = self->created < GROUPS - 1 && words.list[1].size == 1 &&
                    words.list[1].data[0] == (uint8_t)prefixes[self->created + 1][0];
        self->created += next && (is_value(answer) || span_begins_with(answer, "-ERR"));
    } else if (!outside || !(ends || word_is(name, "EXEC"))) { /* those end nothing */
        world->history_torn = true;
    }
}

/* What was not asked to commit is aborted. */
static void left(struct world *world, struct client *client)
{
    const struct transactions *self = world->clients_own;
    if (self->sessions[client->number].mode != OUTSIDE)
        end_deed(world, client, RECORD_FAIL);
}

/* ---- the verdict ---- */

static uint32_t list_value(struct record *record, struct span answer)
{
    uint32_t *elements = NULL, count = 0, capacity = 0;
    for ((void)take_line(&answer); take_line(&answer).size > 0;) {
        struct span line = take_line(&answer);
        uint32_t element = record_text(record, span_of(line.data, line.size - 2));
        workload_need_room(array_append(record->heap, &elements, &count, &capacity, element));
    }
    uint32_t list = record_list(record, VALUE_LIST, elements, count);
    heap_free(record->heap, elements);
    return list;
}

/* What was undone stands nowhere, so who reads it has read what nobody appended. */
static uint32_t deed_value(struct record *record, const struct deed *deed, bool answered)
{
    uint32_t values[TOUCHES_MAX], count = 0;
    for (const struct touch *touch = deed->touches; touch < deed->touches + deed->count; touch++) {
        bool appends = touch->appended.size > 0;
        uint32_t parts[3];
        parts[0] = record_text(record, span_string(appends ? "append" : "r"));
        parts[1] = record_text(record, touch->key);
        parts[2] = appends    ? record_text(record, touch->appended)
                   : answered ? list_value(record, touch->answer)
                              : record_null(record);
        if (!touch->undone)
            values[count++] = record_list(record, VALUE_LIST, parts, 3);
    }
    return record_list(record, VALUE_LIST, values, count);
}

static int by_beginning(const void *a, const void *b)
{
    const struct deed *first = *(const struct deed *const *)a, *second = *(const struct deed *const *)b;
    if (first->asked_ns != second->asked_ns)
        return first->asked_ns < second->asked_ns ? -1 : 1;
    return (first > second) - (first < second);
}

/* Deeds are listed in the order of their ends. At one instant, beginnings come first. */
static void fill_record(struct world *world, struct record *record)
{
    const struct transactions *self = world->clients_own;
    struct deed **begun = heap_alloc(world->heap, (self->count + 1) * sizeof(struct deed *));
    workload_need_room(begun != NULL);
    for (uint32_t i = 0; i < self->count; i++)
        begun[i] = &self->deeds[i];
    qsort(begun, self->count, sizeof(struct deed *), by_beginning);
    uint32_t function = record_text(record, span_string("txn")), next = 0;
    for (struct deed *ended = self->deeds; ended < self->deeds + self->count; ended++) {
        for (; next < self->count && begun[next]->asked_ns <= ended->answered_ns; next++)
            begun[next]->operation = record_invoke(record, next, function, VALUE_NONE,
                                                   deed_value(record, begun[next], false), begun[next]->asked_ns);
        if (ended->outcome != RECORD_INFO)
            record_end(record, ended->operation, ended->outcome,
                       ended->outcome == RECORD_OK ? deed_value(record, ended, true) : VALUE_NONE, ended->answered_ns);
    }
    heap_free(world->heap, begun);
}

static void judge(struct world *world)
{
    struct verdict verdict;
    for (struct client *client = world->clients; client < world->clients + world->client_count; client++) {
        for (uint32_t i = client->waiting.first; i < client->waiting.count; i++)
            if (client->waiting.list[i].kind != EXPECTED_GREETING)
                heard(world, client, &client->waiting.list[i], (struct span){0});
        left(world, client);
    }
    if (world->history_torn || ((const struct transactions *)world->clients_own)->count == 0)
        return;
    struct record *record = record_create(world->heap);
    workload_need_room(record != NULL);
    fill_record(world, record);
    txn_check_list_append(record, TXN_STRICT_SERIALIZABLE, &(struct verdict_bounds){0}, world->heap, &verdict);
    if (verdict.kind != VERDICT_OK)
        world_violate(world, verdict.kind == VERDICT_ILLEGAL ? "SERIAL" : "UNDECIDED", verdict.reason);
}

static const struct dialogue dialogue = {
    .size = sizeof(struct transactions), .heard = heard, .left = left, .judge = judge};
const struct workload transactions_workload = {
    .service = "kv+groups", .speaks_resp = true, .ask = ask, .dialogue = &dialogue};
