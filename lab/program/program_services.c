/* The services that nodes may ask (program_run.h). The weak ones are as weak as they may be, so that a solution that
 * needs more than they promise fails.
 *
 * A store maps the text of a key to its writes, the oldest first:
 *
 *     lin-kv   [0, value]                                       only the last
 *     seq-kv   [version, value]                                 versions count all writes of the store
 *     lww-kv   [timestamp, value, when each replica hears of it]  only those that some replica may still show */
#include <stdlib.h>

#include "base/panic.h"
#include "base/sorted.h"
#include "lab/program/program_run.h"

enum { REPLICAS = 5, GOSSIP_MS_MAX = 200, SKEW_MS = 10 };

const char *const service_names[SERVICE_KINDS] = {"lin-kv", "seq-kv", "lww-kv", "lin-tso"};

static json_t *refusal(int code, const char *text)
{
    return json_pack("{s:s,s:i,s:s}", "type", "error", "code", code, "text", text);
}

/* Returns the reply to a request that finds `value`, which may be NULL. `written` is the value that it leaves. */
static json_t *execute(const json_t *request, json_t *value, json_t **written)
{
    *written = value;
    if (json_has_type(request, "write")) {
        *written = json_object_get(request, "value");
        return json_pack("{s:s}", "type", "write_ok");
    }
    if (value == NULL &&
        (json_has_type(request, "read") || !json_is_true(json_object_get(request, "create_if_not_exists"))))
        return refusal(ERROR_NO_KEY, "the key does not exist");
    if (json_has_type(request, "read"))
        return json_pack("{s:s,s:O}", "type", "read_ok", "value", value);
    if (value != NULL && !json_equal(value, json_object_get(request, "from")))
        return refusal(ERROR_PRECONDITION, "the key has another value");
    *written = json_object_get(request, "to");
    return json_pack("{s:s}", "type", "cas_ok");
}

static json_int_t number_of(const json_t *writes, size_t place, size_t field)
{
    return json_integer_value(json_array_get(json_array_get(writes, place), field));
}

/* NULL before the first. */
static json_t *value_before(const json_t *writes, size_t place)
{
    return place > 0 ? json_array_get(json_array_get(writes, place - 1), 1) : NULL;
}

static json_t *answer_linearizably(json_t *writes, const json_t *request)
{
    json_t *value = value_before(writes, json_array_size(writes)), *written;
    json_t *reply = execute(request, value, &written);
    if (written != value) {
        json_array_clear(writes);
        json_array_append_new(writes, json_pack("[i,O]", 0, written));
    }
    return reply;
}

/* A request that changes nothing takes place at any version since its asker's last. */
static json_t *answer_sequentially(struct run *run, json_t *writes, const char *asker, const json_t *request)
{
    json_int_t seen = json_integer_at(run->views, asker);
    json_int_t version = seen + (json_int_t)random_below(&run->service_dice, (uint64_t)(run->version - seen + 1));
    size_t place = 0;
    sorted_search(place, json_array_size(writes), number_of(writes, middle, 0) <= version);
    json_t *value = value_before(writes, place), *written, *reply = execute(request, value, &written);
    if (written != value && !json_equal(written, value)) {
        json_decref(reply);
        value = value_before(writes, json_array_size(writes));
        reply = execute(request, value, &written);
        version = ++run->version;
        if (written != value)
            json_array_append_new(writes, json_pack("[I,O]", version, written));
    }
    json_object_set_new(run->views, asker, json_integer(version));
    return reply;
}

static bool is_known_everywhere(const struct run *run, const json_t *writes, size_t place)
{
    bool is_known = true;
    for (size_t replica = 0; replica < REPLICAS; replica++)
        is_known &= number_of(writes, place, 2 + replica) <= run->now_ns;
    return is_known;
}

/* Each request reaches any replica. Their clocks differ, so a later write can lose against an earlier one. */
static json_t *answer_eventually(struct run *run, json_t *writes, const json_t *request)
{
    while (json_array_size(writes) > 1 && is_known_everywhere(run, writes, 1))
        json_array_remove(writes, 0);
    size_t replica = random_below(&run->service_dice, REPLICAS), place = json_array_size(writes);
    while (place > 0 && number_of(writes, place - 1, 2 + replica) > run->now_ns)
        place--;
    json_t *value = value_before(writes, place), *written, *reply = execute(request, value, &written);
    if (written == value)
        return reply;
    json_int_t timestamp = run->now_ns + (json_int_t)replica * SKEW_MS * NS_PER_MS;
    json_t *write = json_pack("[I,O]", timestamp, written);
    for (size_t each = 0; each < REPLICAS; each++) {
        json_int_t delay_ns = each == replica ? 0
                                              : (json_int_t)random_below(&run->service_dice, GOSSIP_MS_MAX * NS_PER_MS);
        json_array_append_new(write, json_integer(run->now_ns + delay_ns));
    }
    place = 0;
    sorted_search(place, json_array_size(writes), number_of(writes, middle, 0) <= timestamp);
    json_array_insert_new(writes, place, write);
    return reply;
}

static json_t *writes_of(json_t *store, const json_t *key)
{
    char *name = json_dumps(key, JSON_COMPACT | JSON_ENCODE_ANY | JSON_SORT_KEYS);
    invariant(name != NULL, "PROGRAM there is memory for a key");
    if (json_object_get(store, name) == NULL)
        json_object_set_new(store, name, json_array());
    json_t *writes = json_object_get(store, name);
    free(name);
    return writes;
}

json_t *service_answer(struct run *run, enum service_kind kind, const char *asker, const json_t *request)
{
    if (kind == SERVICE_LIN_TSO)
        return json_has_type(request, "ts") ? json_pack("{s:s,s:I}", "type", "ts_ok", "ts", run->stamp++)
                                            : refusal(ERROR_NOT_SUPPORTED, "lin-tso takes only the type ts");
    bool writes = json_has_type(request, "write"), swaps = json_has_type(request, "cas");
    if (!writes && !swaps && !json_has_type(request, "read"))
        return refusal(ERROR_NOT_SUPPORTED, "a key-value service takes the types read, write and cas");
    if (json_object_get(request, "key") == NULL || (writes && json_object_get(request, "value") == NULL) ||
        (swaps && json_object_get(request, "to") == NULL))
        return refusal(ERROR_MALFORMED, "a read needs a key, a write also a value, and a cas also from and to");
    json_t *history = writes_of(run->stores[kind], json_object_get(request, "key"));
    return kind == SERVICE_LIN_KV   ? answer_linearizably(history, request)
           : kind == SERVICE_SEQ_KV ? answer_sequentially(run, history, asker, request)
                                    : answer_eventually(run, history, request);
}
