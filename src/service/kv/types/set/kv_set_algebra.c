/* Intersection, union and difference of sets. The result is a fresh set, which is answered or stored. */
#include "service/kv/limits/kv_meter.h"
#include "service/kv/types/bits/hll.h"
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

/* ---- counting ---- */

struct counting {
    struct operands operands;
    int64_t limit, found;
    bool estimates;
};

/* numkeys key... [LIMIT limit] [APPROX]; the caller frees the operands. False after an answered error. */
static bool counting_read(struct kv_call *call, struct counting *out)
{
    int64_t key_count;
    *out = (struct counting){0};
    if (!kv_call_between(call, kv_call_next(call), 1, INT64_MAX, "ERR numkeys should be greater than 0", &key_count))
        return false;
    if (key_count >= call->argc)
        return !kv_call_failed(call, "ERR Number of keys can't be greater than number of args");
    struct span keys = call->rest;
    for (int64_t i = 0; i < key_count; i++)
        (void)kv_call_next(call);
    while (kv_call_more(call)) {
        struct span word = kv_call_next(call);
        if (call->spec->op == OP_SUNIONCARD && kv_argument_is(word, "APPROX"))
            out->estimates = true;
        else if (!kv_argument_is(word, "LIMIT") || !kv_call_more(call))
            return !kv_call_failed(call, KV_ERROR_SYNTAX);
        else if (!kv_call_between(call, kv_call_next(call), 0, INT64_MAX, "ERR LIMIT can't be negative", &out->limit))
            return false;
    }
    if (out->limit == 0)
        out->limit = INT64_MAX;
    call->rest = keys;
    return operands_find(call, (size_t)key_count, &out->operands);
}

/* Counts on as `gather` adds. False after an answered error, as the functions below. */
static bool count_in(struct kv_call *call, struct counting *counting, const struct kv_value *set,
                     enum presence presence, struct operands others)
{
    struct kv_set_cursor cursor = kv_set_from(set, 0);
    for (struct span member; counting->found < counting->limit && kv_set_next(&cursor, &member);) {
        counting->found += lies(&cursor, member, presence, others);
        if (!kv_meter_allows_work(call, 0))
            return false;
    }
    return true;
}

static bool count_intersection(struct kv_call *call, struct counting *counting)
{
    struct operands others = behind_smallest(counting->operands);
    return count_in(call, counting, &counting->operands.sets[0].set, IN_ALL, others);
}

static bool count_difference(struct kv_call *call, struct counting *counting)
{
    struct operands all = counting->operands;
    return count_in(call, counting, &all.sets[0].set, IN_NONE, (struct operands){all.sets + 1, all.count - 1});
}

static bool estimate_union(struct kv_call *call, struct counting *counting)
{
    enum { STEPS_A_MEMBER = 4, BYTES_A_STEP = 16 };
    uint8_t registers[HLL_REGISTERS] = {0};
    for (size_t i = 0; i < counting->operands.count; i++) {
        struct kv_set_cursor cursor = kv_set_from(&counting->operands.sets[i].set, 0);
        for (struct span member; kv_set_next(&cursor, &member);) {
            struct hll_mark mark = hll_mark_of(member);
            if (registers[mark.place] < mark.value)
                registers[mark.place] = (uint8_t)mark.value;
            kv_work(call->kv, STEPS_A_MEMBER + member.size / BYTES_A_STEP);
            if (!kv_meter_allows_work(call, 0))
                return false;
        }
    }
    kv_work(call->kv, HLL_REGISTERS / BYTES_A_STEP);
    counting->found = hll_count_registers(registers);
    return true;
}

/* A set that reaches the limit alone saves the union. */
static bool count_union(struct kv_call *call, struct counting *counting)
{
    for (size_t i = 0; i < counting->operands.count; i++)
        if ((counting->found = (int64_t)kv_set_count(&counting->operands.sets[i].set)) >= counting->limit)
            return true;
    if (counting->estimates)
        return estimate_union(call, counting);
    struct kv_draft all = kv_draft_begin(call->kv, TYPE_SET);
    bool done = unite(call, counting->operands, &all);
    if (done)
        kv_draft_lay(&all, NULL);
    counting->found = (int64_t)kv_set_count(&all.value);
    kv_draft_free(&all);
    return done;
}

static void answer_count(struct kv_call *call, bool (*count)(struct kv_call *, struct counting *))
{
    struct counting counting;
    if (counting_read(call, &counting) && count(call, &counting))
        kv_call_count(call, counting.found < counting.limit ? counting.found : counting.limit);
    heap_free(call->kv->heap, counting.operands.sets);
}

void kv_sintercard(struct kv_call *call)
{
    answer_count(call, count_intersection);
}

void kv_sunioncard(struct kv_call *call)
{
    answer_count(call, count_union);
}

void kv_sdiffcard(struct kv_call *call)
{
    answer_count(call, count_difference);
}
