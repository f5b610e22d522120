/* Commands of sorted sets that name members, draw them or walk them. */
#include "service/kv/types/kv_draw.h"
#include "service/kv/types/zset/kv_zset.h"

uint32_t kv_zadd_options(struct kv_call *call, struct kv_zadd *add)
{
    for (uint32_t count = 0;; count++) {
        struct span rest = call->rest, word = kv_call_next(call);
        bool numeric = word.size > 0 && word.data[0] <= '9';
        bool *option = numeric                        ? NULL
                       : kv_argument_is(word, "NX")   ? &add->nx
                       : kv_argument_is(word, "XX")   ? &add->xx
                       : kv_argument_is(word, "GT")   ? &add->gt
                       : kv_argument_is(word, "LT")   ? &add->lt
                       : kv_argument_is(word, "CH")   ? &add->ch
                       : kv_argument_is(word, "INCR") ? &add->incr
                                                      : NULL;
        if (option == NULL) {
            call->rest = rest;
            return count;
        }
        *option = true;
    }
}

enum outcome { REFUSED, NO_NUMBER, KEPT, CHANGED, ADDED };

/* `score` becomes the sum under INCR. */
static enum outcome add_one(struct kv_value *zset, const struct kv_zadd *add, struct span member, double *score)
{
    double old;
    bool present = kv_zset_score(zset, member, &old);
    if (present ? add->nx : add->xx)
        return REFUSED;
    if (!present) {
        kv_zset_insert(zset, (struct kv_scored){member, *score});
        return ADDED;
    }
    if (add->incr)
        *score += old;
    if (__builtin_isnan(*score))
        return NO_NUMBER;
    if ((add->gt && *score <= old) || (add->lt && *score >= old))
        return REFUSED;
    if (*score == old)
        return KEPT;
    (void)kv_zset_put(zset, member, *score);
    return CHANGED;
}

void kv_zadd_all(struct kv_call *call, struct span key, const struct kv_zadd *add)
{
    struct span pairs = call->rest;
    double score = 0;
    for (; kv_call_more(call); (void)kv_call_next(call))
        if (!add->read_score(call, &score))
            return;
    struct kv_value zset;
    if (!kv_value_find(call, key, TYPE_ZSET, &zset))
        return;
    enum outcome outcome = REFUSED;
    int64_t count = 0;
    for (call->rest = pairs; kv_call_more(call) && add->read_score(call, &score);) {
        outcome = add_one(&zset, add, kv_call_next(call), &score);
        count += outcome == ADDED || (outcome == CHANGED && add->ch);
    }
    kv_value_done(&zset, add->incr ? "zincr" : "zadd");
    if (!add->incr)
        kv_call_count(call, count);
    else if (outcome == NO_NUMBER)
        kv_call_error(call, "ERR resulting score is not a number (NaN)");
    else if (outcome == REFUSED)
        kv_call_null(call);
    else
        (void)reply_double(call->reply, score);
}

static bool read_score(struct kv_call *call, double *score)
{
    return kv_call_double(call, kv_call_next(call), score);
}

static void add_scored(struct kv_call *call, bool incr)
{
    struct span key = kv_call_next(call);
    struct kv_zadd add = {.incr = incr, .read_score = read_score};
    uint32_t left = call->argc - 1 - kv_zadd_options(call, &add);
    if (left == 0 || left % 2 != 0)
        kv_call_error(call, KV_ERROR_SYNTAX);
    else if (add.nx && add.xx)
        kv_call_error(call, "ERR XX and NX options at the same time are not compatible");
    else if (add.nx + add.gt + add.lt > 1)
        kv_call_error(call, "ERR GT, LT, and/or NX options at the same time are not compatible");
    else if (add.incr && left > 2)
        kv_call_error(call, "ERR INCR option supports a single increment-element pair");
    else
        kv_zadd_all(call, key, &add);
}

void kv_zadd(struct kv_call *call)
{
    add_scored(call, false);
}

void kv_zincrby(struct kv_call *call)
{
    add_scored(call, true);
}

void kv_zrem(struct kv_call *call)
{
    struct kv_value zset;
    if (!kv_value_find(call, kv_call_next(call), TYPE_ZSET, &zset))
        return;
    int64_t count = 0;
    while (kv_call_more(call))
        count += kv_zset_remove(&zset, kv_call_next(call));
    kv_value_done(&zset, "zrem");
    kv_call_count(call, count);
}

void kv_zcard(struct kv_call *call)
{
    struct kv_value zset;
    if (kv_value_look(call, kv_call_next(call), TYPE_ZSET, &zset))
        kv_call_count(call, (int64_t)kv_zset_count(&zset));
}

void kv_zscore(struct kv_call *call)
{
    struct kv_value zset;
    if (!kv_value_look(call, kv_call_next(call), TYPE_ZSET, &zset))
        return;
    while (kv_call_more(call)) {
        double score;
        if (kv_zset_score(&zset, kv_call_next(call), &score))
            (void)reply_double(call->reply, score);
        else
            kv_call_null(call);
    }
}

void kv_zmscore(struct kv_call *call)
{
    kv_call_array(call, call->argc - 1);
    kv_zscore(call);
}

static void answer_rank(struct kv_call *call, bool reverse)
{
    struct span key = kv_call_next(call);
    struct kv_scored scored = {.member = kv_call_next(call)};
    bool with_score = kv_call_more(call);
    struct kv_value zset;
    if (call->argc > 3) {
        kv_call_error_arity(call);
        return;
    }
    if (with_score && !kv_argument_is(kv_call_next(call), "WITHSCORE")) {
        kv_call_error(call, KV_ERROR_SYNTAX);
        return;
    }
    if (!kv_value_look(call, key, TYPE_ZSET, &zset))
        return;
    if (!kv_zset_score(&zset, scored.member, &scored.score)) {
        (with_score ? kv_call_null_array : kv_call_null)(call);
        return;
    }
    uint64_t rank = kv_zset_rank(&zset, scored);
    if (with_score)
        kv_call_array(call, 2);
    kv_call_count(call, (int64_t)(reverse ? kv_zset_count(&zset) - 1 - rank : rank));
    if (with_score)
        (void)reply_double(call->reply, scored.score);
}

void kv_zrank(struct kv_call *call)
{
    answer_rank(call, false);
}

void kv_zrevrank(struct kv_call *call)
{
    answer_rank(call, true);
}

static unsigned answer_scanned(struct kv_call *call, const struct kv_value *zset, struct span member, struct item item,
                               bool bare)
{
    (void)zset;
    char text[NUMBER_DOUBLE_SIZE_MAX];
    kv_call_bulk(call, member);
    if (!bare)
        kv_call_bulk(call, span_of(text, number_print_score(text, kv_zset_short_score(item.value))));
    return bare ? 1 : 2;
}

void kv_zscan(struct kv_call *call)
{
    kv_value_scan(call, &(struct kv_scanner){.type = TYPE_ZSET, .bare = "NOSCORES", .answer = answer_scanned});
}

static bool answer_drawn(struct kv_call *call, const struct kv_value *zset, uint64_t rank, bool paired)
{
    kv_zset_answer(call, kv_zset_at(zset, rank), paired ? ZSET_FLAT : ZSET_BARE);
    return true;
}

void kv_zrandmember(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct kv_draw draw;
    struct kv_value zset;
    if (kv_draw_read(call, "WITHSCORES", &draw) && kv_value_look(call, key, TYPE_ZSET, &zset))
        kv_draw_answer(call, &draw,
                       &(struct kv_urn){.value = &zset, .count = kv_zset_count(&zset), .answer = answer_drawn});
}
