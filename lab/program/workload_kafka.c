/* The workload kafka (program_run.h): logs of messages with offsets, which may have gaps.
 *
 * Each message is a number that is sent once. A client polls some logs from where it has got to, commits that now and
 * then, and sometimes begins anew from the committed offsets. Nothing says how soon a poll must show a message.
 *
 * A client's memory has "next", the offset of each key that it polls next, and "sent", the last that it was given. */
#include <stdlib.h>

#include "base/compare.h"
#include "base/panic.h"
#include "base/sort.h"
#include "base/sorted.h"
#include "lab/program/program_run.h"

/* The object, or the array, under that name; it is made if it is not there. */
static json_t *part_of(json_t *object, const char *name, json_t *(*make)(void))
{
    if (json_object_get(object, name) == NULL)
        json_object_set_new(object, name, make());
    return json_object_get(object, name);
}

/* ---- requests ---- */

/* Keys give way to new ones as those of transactions do. */
static void draw_key(struct run *run, bool sends, char key[2 * NAME_SIZE])
{
    const struct program_options *options = run->options;
    json_int_t slot = (json_int_t)run_draw(run, options->key_count);
    snprintf(key, 2 * NAME_SIZE, "%lld", slot);
    json_int_t round = (sends ? run_count_up(run, key) : json_integer_at(run->memory, key)) / options->key_writes_max;
    round -= !sends && round > 0 && run_draw(run, 3) == 0;
    snprintf(key, 2 * NAME_SIZE, "%lld", round * options->key_count + slot);
}

static json_t *ask(struct run *run, uint32_t client)
{
    json_t *next = part_of(run->clients[client].memory, "next", json_object);
    uint64_t kind = run_draw(run, 10);
    char key[2 * NAME_SIZE];
    draw_key(run, kind < 4, key);
    if (kind < 4)
        return json_pack("{s:s,s:s}", "type", "send", "key", key);
    if (kind == 4)
        return json_pack("{s:s,s:[s]}", "type", "list_committed_offsets", "keys", key);
    if (kind == 5 && json_integer_at(next, key) > 0)
        return json_pack("{s:s,s:{s:I}}", "type", "commit_offsets", "offsets", key, json_integer_at(next, key) - 1);
    json_t *offsets = json_pack("{s:I}", key, json_integer_at(next, key));
    draw_key(run, false, key);
    json_object_set_new(offsets, key, json_integer(json_integer_at(next, key)));
    return json_pack("{s:s,s:o}", "type", "poll", "offsets", offsets);
}

static const char *complete(struct run *run, uint32_t, json_t *request)
{
    if (json_has_type(request, "send"))
        json_object_set_new(request, "msg", json_integer(run_count_up(run, "messages")));
    return NULL;
}

/* ---- replies ---- */

static bool is_offset(const json_t *offset)
{
    return json_is_integer(offset) && json_integer_value(offset) >= 0 && json_integer_value(offset) < INT64_MAX;
}

static const char *hear_poll(struct run *run, const struct operation *operation)
{
    static const char shape[] =
        "an object `msgs` with pairs [offset, message] for some of the keys that were asked for";
    json_t *logs = json_object_get(operation->reply, "msgs"), *pairs, *pair;
    const char *key;
    size_t place;
    json_object_foreach (logs, key, pairs) {
        json_t *asked = json_object_get(json_object_get(operation->request, "offsets"), key);
        json_int_t next = json_integer_value(asked);
        if (asked == NULL || !(json_is_array(pairs) || json_is_null(pairs)))
            return shape;
        json_array_foreach (pairs, place, pair) {
            if (json_array_size(pair) != 2 || !is_offset(json_array_get(pair, 0)))
                return shape;
            json_int_t offset = json_integer_value(json_array_get(pair, 0));
            if (offset < next)
                run_blame(run, operation,
                          "A poll of key %s is nonmonotonic: it has offset %lld where %lld or more is due.", key,
                          offset, next);
            next = offset + 1;
        }
        json_object_set_new(part_of(run->clients[operation->client].memory, "next", json_object), key,
                            json_integer(next));
    }
    return json_is_object(logs) ? NULL : shape;
}

static const char *hear_send(struct run *run, const struct operation *operation)
{
    json_t *sent = part_of(run->clients[operation->client].memory, "sent", json_object);
    json_t *offset = json_object_get(operation->reply, "offset");
    const char *key = json_string_value(json_object_get(operation->request, "key"));
    if (!is_offset(offset))
        return "an `offset` that is an integer from 0 on";
    if (json_object_get(sent, key) != NULL && json_integer_value(offset) <= json_integer_at(sent, key))
        run_blame(run, operation, "A send is nonmonotonic: this client's last one to key %s got the offset %lld.", key,
                  json_integer_at(sent, key));
    json_object_set(sent, key, offset);
    return NULL;
}

/* The next consumer begins at that offset, and so would miss what lies between it and the highest commit. */
static const char *hear_committed(struct run *run, const struct operation *operation)
{
    json_t *offsets = json_object_get(operation->reply, "offsets"), *offset;
    const char *key;
    json_object_foreach (offsets, key, offset) {
        json_int_t highest = -1;
        if (!is_offset(offset))
            return "an object `offsets` of integers from 0 on";
        for (const struct operation *each = run->operations + run->operation_count;
             each-- > run->operations && highest + 1 < json_integer_value(offset);) {
            json_t *commit = json_object_get(json_object_get(each->request, "offsets"), key);
            if (commit != NULL && json_has_type(each->request, "commit_offsets") && each->outcome != OUTCOME_FAILED)
                highest = later(highest, json_integer_value(commit));
        }
        if (highest + 1 < json_integer_value(offset))
            run_blame(run, operation, "No client has committed key %s that far, so a consumer would miss messages.",
                      key);
        json_object_set(part_of(run->clients[operation->client].memory, "next", json_object), key, offset);
    }
    return json_is_object(offsets) ? NULL : "an object `offsets`";
}

static const char *hear(struct run *run, const struct operation *operation)
{
    return json_has_type(operation->request, "poll")             ? hear_poll(run, operation)
           : json_has_type(operation->request, "send")           ? hear_send(run, operation)
           : json_has_type(operation->request, "commit_offsets") ? NULL
                                                                 : hear_committed(run, operation);
}

/* ---- judging ---- */

struct logs {
    struct run *run;
    const struct operation **sends; /* of each message */
    json_int_t *offsets;            /* of each message; -1: it is not known */
    json_t *entries;                /* for each key, its pairs [offset, message] in their order */
    uint64_t polled;
};

/* That of the first entry which is not before the offset. */
static size_t place_of(const json_t *entries, json_int_t offset)
{
    size_t place = 0;
    sorted_search(place, json_array_size(entries),
                  json_integer_value(json_array_get(json_array_get(entries, middle), 0)) < offset);
    return place;
}

static void learn(struct logs *logs, const struct operation *operation, const char *key, json_int_t offset,
                  json_t *message)
{
    struct run *run = logs->run;
    json_int_t number = json_is_integer(message) ? json_integer_value(message) : -1;
    const struct operation *send = number >= 0 && number < json_integer_at(run->memory, "messages")
                                       ? logs->sends[number]
                                       : NULL;
    if (send == NULL || send->outcome == OUTCOME_FAILED ||
        strcmp(json_string_value(json_object_get(send->request, "key")), key) != 0) {
        run_blame(run, operation, "Key %s has the message %s, which nobody has sent to it, or only in vain.", key,
                  json_text(message));
        return;
    }
    if (logs->offsets[number] >= 0 && logs->offsets[number] != offset)
        run_blame(run, operation, "The message %lld is a duplicate: it has the offsets %lld and %lld in key %s.",
                  number, logs->offsets[number], offset, key);
    logs->offsets[number] = offset;
    json_t *entries = part_of(logs->entries, key, json_array),
           *there = json_array_get(entries, place_of(entries, offset));
    if (there == NULL || json_integer_value(json_array_get(there, 0)) != offset)
        json_array_insert_new(entries, place_of(entries, offset), json_pack("[I,O]", offset, message));
    else if (!json_equal(json_array_get(there, 1), message))
        run_blame(run, operation, "The offsets are inconsistent: offset %lld of key %s has the messages %s and %lld.",
                  offset, key, json_text(json_array_get(there, 1)), number);
}

/* With `all_are_known`, it looks for entries that the poll has passed over. */
static void walk_poll(struct logs *logs, const struct operation *poll, bool all_are_known)
{
    json_t *pairs, *pair;
    const char *key;
    size_t place;
    json_object_foreach (json_object_get(poll->reply, "msgs"), key, pairs) {
        json_t *entries = json_object_get(logs->entries, key);
        size_t first = place_of(entries, json_integer_at(json_object_get(poll->request, "offsets"), key));
        json_array_foreach (pairs, place, pair) {
            logs->polled++;
            if (!all_are_known)
                learn(logs, poll, key, json_integer_value(json_array_get(pair, 0)), json_array_get(pair, 1));
            else if (!json_equal(pair, json_array_get(entries, first + place)))
                run_blame(logs->run, poll, "A poll of key %s skips %s, so that message is lost to its client.", key,
                          json_text(json_array_get(entries, first + place)));
        }
    }
}

static void judge(struct run *run)
{
    enum { ENOUGH = 20 };
    size_t count = (size_t)json_integer_at(run->memory, "messages"), acknowledged = 0;
    struct logs logs = {run, heap_alloc(run->heap, (count + 1) * sizeof *logs.sends),
                        heap_alloc(run->heap, (count + 1) * sizeof *logs.offsets), json_object(), 0};
    invariant(logs.sends != NULL && logs.offsets != NULL, "PROGRAM there is memory for the messages");
    FOR_OPERATIONS (each, run) {
        if (!json_has_type(each->request, "send"))
            continue;
        logs.sends[json_integer_at(each->request, "msg")] = each;
        logs.offsets[json_integer_at(each->request, "msg")] = -1;
        acknowledged += each->outcome == OUTCOME_OK;
        if (each->outcome == OUTCOME_OK)
            learn(&logs, each, json_string_value(json_object_get(each->request, "key")),
                  json_integer_at(each->reply, "offset"), json_object_get(each->request, "msg"));
    }
    for (int walk = 0; walk < 2; walk++)
        FOR_OPERATIONS (each, run)
            if (each->outcome == OUTCOME_OK && json_has_type(each->request, "poll"))
                walk_poll(&logs, each, walk == 1);
    if (logs.polled == 0 && acknowledged >= ENOUGH && !run->is_directed)
        run_fail(run, NOBODY, "No poll has returned any of the %zu messages that were acknowledged.", acknowledged);
    json_decref(logs.entries);
}

const struct workload kafka_workload = {
    "[{'type':'send','key':'a'},{'type':'poll','offsets':{'a':0}},"
    "{'type':'commit_offsets','offsets':{'a':0}},{'type':'list_committed_offsets','keys':['a']}]",
    complete, .ask = ask, .hear = hear, .judge = judge};
