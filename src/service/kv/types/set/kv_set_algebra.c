/* Intersection, union and difference of sets. The result is a fresh set, which is answered or stored. */
#include "service/kv/limits/kv_meter.h"
#include "service/kv/types/set/kv_set.h"

struct operand {
    struct kv_value set;
    struct items_cursor near; /* kv_set_has_passed; a command asks each set about the members of only one other */
};

struct operands {
    struct operand *sets;
    size_t count;
};

/* Of the next `count` arguments; the caller frees out->sets. False after an answered error. */
static bool operands_find(struct kv_call *call, size_t count, struct operands *out)
{
    *out = (struct operands){heap_alloc(call->kv->heap, count * sizeof *out->sets), count};
    if (out->sets == NULL)
        return !kv_call_failed(call, KV_ERROR_MEMORY);
    for (struct operand *each = out->sets; each < out->sets + count; each++) {
        if (!kv_value_look(call, kv_call_next(call), TYPE_SET, &each->set))
            return false;
        each->near = items_from(&each->set.items, 0);
    }
    return true;
}

/* Takes the smallest to the front; returns the others. */
static struct operands behind_smallest(struct operands operands)
{
    for (size_t i = 1; i < operands.count; i++) {
        struct operand first = operands.sets[0];
        if (kv_set_count(&operands.sets[i].set) < kv_set_count(&first.set)) {
            operands.sets[0] = operands.sets[i];
            operands.sets[i] = first;
        }
    }
    return (struct operands){operands.sets + 1, operands.count - 1};
}

enum presence { IN_NONE, IN_ALL };

static bool lies(const struct kv_set_cursor *cursor, struct span member, enum presence presence, struct operands others)
{
    enum { STEPS_A_LOOK = 8 }; /* also where the set is absent, or its members are no items */
    for (size_t i = 0; i < others.count; i++) {
        kv_work(others.sets[i].set.kv, STEPS_A_LOOK);
        if (kv_set_has_passed(&others.sets[i].set, &others.sets[i].near, cursor, member) != (presence == IN_ALL))
            return false;
    }
    return true;
}

/* Adds those members of a set that lie in all or in none of some others. False after an answered error, as the three
 * operations below. */
static bool gather(struct kv_call *call, const struct kv_value *set, enum presence presence, struct operands others,
                   struct kv_draft *result)
{
    struct kv_set_cursor cursor = kv_set_from(set, 0);
    for (struct span member; kv_set_next(&cursor, &member);) {
        if (!kv_meter_allows_work(call, 0))
            return false;
        if (!lies(&cursor, member, presence, others))
            continue;
        if (!kv_call_room(call, member.size))
            return false;
        kv_set_draft(call, result, member, &cursor);
    }
    return true;
}

static bool intersect(struct kv_call *call, struct operands operands, struct kv_draft *result)
{
    struct operands others = behind_smallest(operands);
    return gather(call, &operands.sets[0].set, IN_ALL, others, result);
}

static bool unite(struct kv_call *call, struct operands operands, struct kv_draft *result)
{
    for (size_t i = 0; i < operands.count; i++)
        if (!gather(call, &operands.sets[i].set, IN_NONE, (struct operands){0}, result))
            return false;
    return true;
}

/* Many small sets are united first, so that a large one's members are not sought in each. */
static bool subtract(struct kv_call *call, struct operands operands, struct kv_draft *result)
{
    struct operands others = {operands.sets + 1, operands.count - 1};
    uint64_t total = 0;
    for (size_t i = 0; i < operands.count; i++)
        total += kv_set_count(&operands.sets[i].set);
    if (kv_set_count(&operands.sets[0].set) * others.count <= 2 * total)
        return gather(call, &operands.sets[0].set, IN_NONE, others, result);
    struct kv_draft all = kv_draft_begin(call->kv, TYPE_SET);
    bool done = unite(call, others, &all);
    kv_draft_lay(&all, NULL);
    struct operand united = {all.value, items_from(&all.value.items, 0)};
    done = done && gather(call, &operands.sets[0].set, IN_NONE, (struct operands){&united, 1}, result);
    kv_draft_free(&all);
    return done;
}

static void combine(struct kv_call *call, bool (*operation)(struct kv_call *, struct operands, struct kv_draft *))
{
    bool stores = call->spec->kind == COMMAND_UPDATE;
    struct span destination = stores ? kv_call_next(call) : (struct span){0};
    struct kv_draft result = kv_draft_begin(call->kv, TYPE_SET);
    struct operands operands;
    bool done = operands_find(call, call->argc - stores, &operands) && operation(call, operands, &result);
    heap_free(call->kv->heap, operands.sets);
    if (done)
        kv_draft_lay(&result, NULL);
    if (done && stores) {
        kv_call_count(call, (int64_t)kv_set_count(&result.value));
        kv_value_store(call, destination, &result.value, KV_NEVER, call->spec->name);
        return;
    }
    if (done)
        kv_set_answer(call, &result.value);
    kv_draft_free(&result);
}

void kv_sinter(struct kv_call *call)
{
    combine(call, intersect);
}

void kv_sinterstore(struct kv_call *call)
{
    combine(call, intersect);
}

void kv_sunion(struct kv_call *call)
{
    combine(call, unite);
}

void kv_sunionstore(struct kv_call *call)
{
    combine(call, unite);
}

void kv_sdiff(struct kv_call *call)
{
    combine(call, subtract);
}

void kv_sdiffstore(struct kv_call *call)
{
    combine(call, subtract);
}

/* Reads the options behind so many keys, and stays before these. */
static bool limit_read(struct kv_call *call, int64_t key_count, int64_t *out)
{
    struct span keys = call->rest;
    if (key_count >= call->argc)
        return !kv_call_failed(call, "ERR Number of keys can't be greater than number of args");
    while (key_count-- > 0)
        (void)kv_call_next(call);
    while (kv_call_more(call)) {
        if (!kv_argument_is(kv_call_next(call), "LIMIT") || !kv_call_more(call))
            return !kv_call_failed(call, KV_ERROR_SYNTAX);
        if (!kv_call_between(call, kv_call_next(call), 0, INT64_MAX, "ERR LIMIT can't be negative", out))
            return false;
    }
    call->rest = keys;
    return true;
}

void kv_sintercard(struct kv_call *call)
{
    int64_t key_count, limit = 0, found = 0;
    struct operands operands;
    if (!kv_call_between(call, kv_call_next(call), 1, INT64_MAX, "ERR numkeys should be greater than 0", &key_count) ||
        !limit_read(call, key_count, &limit))
        return;
    if (operands_find(call, (size_t)key_count, &operands)) {
        struct operands others = behind_smallest(operands);
        struct kv_set_cursor cursor = kv_set_from(&operands.sets[0].set, 0);
        bool allowed = true;
        for (struct span member; allowed && (limit == 0 || found < limit) && kv_set_next(&cursor, &member);) {
            found += lies(&cursor, member, IN_ALL, others);
            allowed = kv_meter_allows_work(call, 0);
        }
        if (allowed)
            kv_call_count(call, found);
    }
    heap_free(call->kv->heap, operands.sets);
}
