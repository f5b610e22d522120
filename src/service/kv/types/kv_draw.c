/* Drawing ranks (kv_draw.h): Fisher and Yates' shuffle, stopped early, on an array that is never made. A map holds the
 * places that differ from their own number. */
#include "service/kv/types/kv_draw.h"

#include "base/map.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_hold.h"

enum { REPEATS_MAX = 1000000, STEPS_A_DRAW = 50 };
#define ERROR_REPEATS "ERR value is out of range, a negative count draws at most 1000000 members and 512 MiB"

bool kv_draw_read(struct kv_call *call, const char *option, struct kv_draw *out)
{
    int64_t count = 1;
    *out = (struct kv_draw){.counted = kv_call_more(call)};
    struct span number = kv_call_next(call);
    if (option == NULL && kv_call_more(call))
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    if (out->counted && !kv_call_between(call, number, -INT64_MAX, INT64_MAX, NULL, &count))
        return false;
    out->repeats = count < 0;
    out->count = (uint64_t)(count < 0 ? -count : count);
    out->paired = kv_call_more(call);
    if (out->paired && (!kv_argument_is(kv_call_next(call), option) || kv_call_more(call)))
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    return !out->paired || out->count <= INT64_MAX / 2 || !kv_call_failed(call, "ERR value is out of range");
}

/* False for a blank. */
static bool answer_one(struct kv_call *call, const struct kv_draw *draw, const struct kv_urn *urn, uint64_t rank)
{
    size_t begin = kv_answer_position(call);
    if (draw->paired && call->resp3)
        kv_call_array(call, 2);
    if (urn->answer(call, urn->value, urn->first + rank, draw->paired))
        return true;
    kv_answer_cut(call, begin);
    return false;
}

static uint32_t rank_at(const struct map *moved, uint32_t place)
{
    uint32_t rank = map_get(moved, place);
    return rank == MAP_NONE ? place : rank;
}

/* A blank never goes back into the urn, so each is met once at most. Returns an error, or NULL. */
static const char *answer_some(struct kv_call *call, const struct kv_draw *draw, const struct kv_urn *urn,
                               struct map *moved)
{
    uint32_t left = urn->count + urn->blanks < MAP_NONE ? (uint32_t)(urn->count + urn->blanks) : MAP_NONE;
    for (uint64_t missing = draw->count; missing > 0 && left > 0;) {
        uint32_t place = (uint32_t)kv_call_random(call, left);
        bool member = answer_one(call, draw, urn, rank_at(moved, place));
        missing -= member;
        kv_work(call->kv, STEPS_A_DRAW);
        if (draw->repeats && kv_answer_position(call) - call->reply_begin > ENTRY_VALUE_SIZE_MAX)
            return ERROR_REPEATS;
        if (member && (draw->repeats || missing == 0))
            continue;
        uint32_t last = rank_at(moved, --left), *slot = map_at(moved, place);
        if (slot == NULL)
            return KV_ERROR_MEMORY;
        *slot = last;
    }
    return NULL;
}

void kv_draw_answer(struct kv_call *call, const struct kv_draw *draw, const struct kv_urn *urn)
{
    bool all = urn->count == 0 || (!draw->repeats && draw->count >= urn->count);
    uint64_t count = all ? urn->count : draw->count;
    if (draw->repeats && count > REPEATS_MAX) {
        kv_call_error(call, ERROR_REPEATS);
        return;
    }
    if (count > 1 && !kv_may_hold_places(call, urn->value, all ? UINT64_MAX : count + count * urn->blanks / urn->count))
        return;
    if (draw->counted)
        kv_call_array(call, draw->paired && !call->resp3 ? 2 * count : count);
    else if (count == 0)
        kv_call_null(call);
    if (all) {
        for (uint64_t rank = 0; count > 0 && rank < urn->count + urn->blanks; rank++)
            count -= answer_one(call, draw, urn, rank);
        return;
    }
    struct map moved;
    map_init(&moved, call->kv->heap);
    (void)kv_call_failed(call, answer_some(call, draw, urn, &moved));
    map_free(&moved);
}
