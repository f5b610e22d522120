/* Union, intersection and difference of sorted sets and sets; a member of a set has the score 1. */
#include "service/kv/limits/kv_meter.h"
#include "service/kv/types/set/kv_set.h"
#include "service/kv/types/zset/kv_zset.h"

enum operation { UNION, INTERSECTION, DIFFERENCE };
enum purpose { TO_ANSWER, TO_STORE, TO_COUNT };
enum aggregate { SUM, LEAST, GREATEST };
enum { FOLLOWERS_MAX = 8 };

struct input {
    struct kv_value value;
    uint64_t count;
    double weight;
};

struct combination {
    enum operation operation;
    enum purpose purpose;
    enum aggregate aggregate;
    bool counts; /* AGGREGATE COUNT: a sum in which every member has the score 1 */
    bool with_scores;
    int64_t key_count, limit;
    struct span keys, weights; /* for argument_next */
    struct items inputs;       /* their values are struct input */
    uint64_t member_count;     /* of all inputs */
    int64_t found;             /* by an intersection */
    struct kv_draft result;
    /* While an input is walked in the order of SECTION_NAMED, cursors follow in the first few indexed ones. */
    struct item_key named;
    struct follower {
        struct input input;
        struct items_cursor cursor;
    } followers[FOLLOWERS_MAX];
    int64_t follower_count;
};

/* --- arguments. What returns false has answered with an error. --- */

static bool read_keys(struct kv_call *call, struct combination *all)
{
    if (!kv_call_integer(call, kv_call_next(call), &all->key_count))
        return false;
    if (all->key_count < 1) {
        kv_call_error_named(call, "ERR at least 1 input key is needed for '", "' command");
        return false;
    }
    if (all->key_count > (int64_t)call->argc - (all->purpose == TO_STORE ? 2 : 1))
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    all->keys = call->rest;
    for (int64_t i = 0; i < all->key_count; i++) {
        struct spot spot = kv_call_look(call);
        if (spot.entry != NULL && spot.entry->type != TYPE_SET && !kv_call_holds(call, &spot, TYPE_ZSET))
            return false;
    }
    return true;
}

static bool read_weights(struct kv_call *call, struct combination *all)
{
    const char *error = NULL;
    all->weights = call->rest;
    for (int64_t i = 0; i < all->key_count; i++) {
        double weight;
        if (!kv_call_more(call))
            error = KV_ERROR_SYNTAX;
        else if (!number_parse_double(kv_call_next(call), &weight))
            error = "ERR weight value is not a float";
    }
    return !kv_call_failed(call, error);
}

static bool read_option(struct kv_call *call, struct combination *all)
{
    struct span word = kv_call_next(call);
    bool weighs = all->operation != DIFFERENCE && all->purpose != TO_COUNT;
    if (weighs && kv_argument_is(word, "WEIGHTS"))
        return read_weights(call, all);
    if (weighs && kv_argument_is(word, "AGGREGATE")) {
        word = kv_call_next(call);
        all->aggregate = kv_argument_is(word, "MIN") ? LEAST : kv_argument_is(word, "MAX") ? GREATEST : SUM;
        all->counts = kv_has_redis_8(call->kv) && kv_argument_is(word, "COUNT");
        return all->aggregate != SUM || all->counts || kv_argument_is(word, "SUM") ||
               !kv_call_failed(call, KV_ERROR_SYNTAX);
    }
    if (all->purpose == TO_COUNT && kv_argument_is(word, "LIMIT") && kv_call_more(call))
        return kv_call_between(call, kv_call_next(call), 0, INT64_MAX, "ERR LIMIT can't be negative", &all->limit);
    all->with_scores = all->purpose == TO_ANSWER && kv_argument_is(word, "WITHSCORES");
    return all->with_scores || !kv_call_failed(call, KV_ERROR_SYNTAX);
}

/* --- inputs of either type --- */

/* The smallest first, but in a difference. That is also the order in which Redis adds scores, and so rounds. */
static void find_inputs(struct kv_call *call, struct combination *all)
{
    struct span name, weight;
    for (int64_t i = 0; i < all->key_count && argument_next(&all->keys, &name); i++) {
        struct spot spot = kv_call_find(call, name);
        bool set = spot.entry != NULL && spot.entry->type == TYPE_SET;
        struct input input = {.value = kv_value_at(call->kv, &spot, set ? TYPE_SET : TYPE_ZSET), .weight = 1};
        input.count = set ? kv_set_count(&input.value) : kv_zset_count(&input.value);
        if (argument_next(&all->weights, &weight))
            (void)number_parse_double(weight, &input.weight);
        struct item_key key = {0};
        uint64_t rank;
        item_key_add(&key, all->operation == DIFFERENCE ? 0 : input.count, 8);
        item_key_add(&key, (uint64_t)i, 4);
        (void)items_search(&all->inputs, &key, &rank, NULL);
        items_insert(&all->inputs, rank, &key, span_of(&input, sizeof input));
        all->member_count += input.count;
    }
}

static struct input input_at(const struct combination *all, int64_t place)
{
    struct input input;
    memcpy(&input, items_at(&all->inputs, (uint64_t)place).value.data, sizeof input);
    return input;
}

static double weighted(const struct combination *all, const struct input *input, double score)
{
    return all->counts ? input->weight : score * input->weight;
}

static double named_score(const struct input *input, struct item item)
{
    return input->value.type == TYPE_SET ? 1 : kv_zset_short_score(item.value);
}

/* The weighted score, which may be NaN; false when it is no member. */
static bool input_score(struct combination *all, int64_t place, struct span member, double *score)
{
    struct follower *follower = place < all->follower_count ? &all->followers[place] : NULL;
    if (follower != NULL && follower->input.value.encoding == ENCODING_INDEXED) {
        struct item item;
        if (!items_search_on(&follower->input.value.items, &follower->cursor, &all->named, &item))
            return false;
        *score = weighted(all, &follower->input, named_score(&follower->input, item));
        return true;
    }
    struct input input = input_at(all, place);
    *score = 1;
    bool has = input.value.type == TYPE_SET ? kv_set_has(&input.value, member)
                                            : kv_zset_score(&input.value, member, score);
    *score = weighted(all, &input, *score);
    return has;
}

static double or_zero(double score)
{
    return __builtin_isnan(score) ? 0 : score;
}

typedef bool taker(struct kv_call *call, struct combination *all, struct kv_scored scored);

static bool walk_by_names(struct kv_call *call, struct combination *all, const struct input *input, taker *take)
{
    all->follower_count = (int64_t)smaller((uint64_t)all->key_count, FOLLOWERS_MAX);
    for (int64_t i = 0; i < all->follower_count; i++) {
        all->followers[i].input = input_at(all, i);
        all->followers[i].cursor = items_from(&all->followers[i].input.value.items, 0);
    }
    struct items_cursor cursor = items_from(&input->value.items, items_count(&input->value.items) - input->count);
    for (struct item item; items_next(&cursor, &item);) {
        all->named.tail = item.key;
        struct kv_scored scored = {kv_key_name(item.key, NAMED_HEAD_SIZE),
                                   or_zero(weighted(all, input, named_score(input, item)))};
        if (!kv_meter_allows_work(call, 0) || !take(call, all, scored))
            return false;
    }
    return true;
}

/* Hands over the members of an input, with weighted scores, until that returns false; then so does this. */
static bool input_walk(struct kv_call *call, struct combination *all, int64_t place, taker *take)
{
    struct input input = input_at(all, place);
    if (all->operation != UNION && place == 0 && input.value.encoding == ENCODING_INDEXED && kv_works_in_bulk(call->kv))
        return walk_by_names(call, all, &input, take);
    struct kv_set_cursor cursor = kv_set_from(&input.value, 0);
    struct kv_scored scored = {.score = 1};
    while (input.value.type == TYPE_SET ? kv_set_next(&cursor, &scored.member)
                                        : kv_zset_next(&input.value, &cursor.at, &scored))
        if (!kv_meter_allows_work(call, 0) ||
            !take(call, all, (struct kv_scored){scored.member, or_zero(weighted(all, &input, scored.score))}))
            return false;
    return true;
}

/* --- what is done with a member --- */

static double aggregate(const void *context, double so_far, double score)
{
    const struct combination *all = context;
    if (all->aggregate == SUM)
        return or_zero(so_far + score);
    return (all->aggregate == LEAST ? score < so_far : score > so_far) ? score : so_far;
}

static bool merge(struct kv_call *call, struct combination *all, struct kv_scored scored)
{
    double so_far;
    if (kv_zset_pile(call, &all->result, scored))
        return true;
    if (!kv_zset_score(&all->result.value, scored.member, &so_far))
        return kv_zset_gather(call, &all->result, scored);
    (void)kv_zset_put(&all->result.value, scored.member, aggregate(all, so_far, scored.score));
    return true;
}

static bool strike(struct kv_call *call, struct combination *all, struct kv_scored scored)
{
    (void)call;
    kv_zset_settle(&all->result);
    (void)kv_zset_remove(&all->result.value, scored.member);
    return true;
}

static bool keep_if_in_all(struct kv_call *call, struct combination *all, struct kv_scored scored)
{
    for (int64_t i = 1; i < all->key_count; i++) {
        double score;
        if (!input_score(all, i, scored.member, &score))
            return true;
        scored.score = aggregate(all, scored.score, score);
    }
    return all->purpose == TO_COUNT ? ++all->found != all->limit : kv_zset_gather(call, &all->result, scored);
}

static bool keep_if_in_no_other(struct kv_call *call, struct combination *all, struct kv_scored scored)
{
    double score;
    for (int64_t i = 1; i < all->key_count; i++)
        if (input_score(all, i, scored.member, &score))
            return true;
    return kv_zset_gather(call, &all->result, scored);
}

/* False at the limit of a count, or after an answered error. */
static bool compute(struct kv_call *call, struct combination *all)
{
    if (all->operation == INTERSECTION)
        return input_walk(call, all, 0, keep_if_in_all);
    /* Asking every input about every member is dear where many small ones are taken from a large one. */
    if (all->operation == DIFFERENCE && input_at(all, 0).count / 4 <= all->member_count / (uint64_t)all->key_count)
        return input_walk(call, all, 0, keep_if_in_no_other);
    for (int64_t i = 0; i < all->key_count; i++)
        if (!input_walk(call, all, i, all->operation == UNION || i == 0 ? merge : strike))
            return false;
    return true;
}

static void combine(struct kv_call *call, enum operation operation, enum purpose purpose)
{
    struct combination all = {.operation = operation, .purpose = purpose, .inputs.pool = &call->kv->pool};
    struct span target = purpose == TO_STORE ? kv_call_next(call) : (struct span){0};
    if (!read_keys(call, &all))
        return;
    while (kv_call_more(call))
        if (!read_option(call, &all))
            return;
    if (!kv_call_room(call, 4 * sizeof(struct input) * (uint64_t)all.key_count))
        return;
    find_inputs(call, &all);
    all.result = kv_draft_begin(call->kv, TYPE_ZSET);
    all.result.merge = aggregate;
    all.result.context = &all;
    struct kv_value *result = &all.result.value;
    kv_zset_index(result);
    bool whole = compute(call, &all);
    items_clear(&all.inputs);
    if (whole)
        kv_zset_settle(&all.result);
    if (whole && purpose == TO_STORE) {
        kv_zset_pack(result);
        kv_zset_store(call, target, &all.result, call->spec->name);
        return;
    }
    if (purpose == TO_COUNT && call->kv->meter.end == METER_GOES_ON)
        kv_call_count(call, all.found);
    else if (whole)
        (void)kv_zset_answer_slice(call, result, (struct kv_zset_slice){.count = kv_zset_count(result)},
                                   kv_zset_shape(call, all.with_scores));
    kv_draft_free(&all.result);
}

void kv_zunion(struct kv_call *call)
{
    combine(call, UNION, TO_ANSWER);
}

void kv_zunionstore(struct kv_call *call)
{
    combine(call, UNION, TO_STORE);
}

void kv_zinter(struct kv_call *call)
{
    combine(call, INTERSECTION, TO_ANSWER);
}

void kv_zinterstore(struct kv_call *call)
{
    combine(call, INTERSECTION, TO_STORE);
}

void kv_zintercard(struct kv_call *call)
{
    combine(call, INTERSECTION, TO_COUNT);
}

void kv_zdiff(struct kv_call *call)
{
    combine(call, DIFFERENCE, TO_ANSWER);
}

void kv_zdiffstore(struct kv_call *call)
{
    combine(call, DIFFERENCE, TO_STORE);
}
