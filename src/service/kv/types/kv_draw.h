/* Members of a value drawn at random, by their ranks: HRANDFIELD, SRANDMEMBER, ZRANDMEMBER.
 *
 *     struct span key = kv_call_next(call);
 *     if (kv_draw_read(call, "WITHSCORES", &draw) && kv_value_look(call, key, TYPE_ZSET, &zset))
 *         kv_draw_answer(call, &draw, &(struct kv_urn){.value = &zset, .count = count, .answer = answer_rank});
 *
 * All members are equally likely, and the cost follows the number of draws. */
#ifndef LOCKSTEP_SERVICE_KV_DRAW_H
#define LOCKSTEP_SERVICE_KV_DRAW_H

#include "service/kv/call/kv_value.h"

struct kv_draw {
    uint64_t count;
    bool counted; /* the answer is an array */
    bool repeats; /* the count was negative: a member may come more than once */
    bool paired;  /* the option was given */
};

/* Reads "[count [option]]" to the end of the arguments; `option` may be NULL. False after an answered error. */
bool kv_draw_read(struct kv_call *call, const char *option, struct kv_draw *out);

/* What is drawn from: the ranks from `first` on, `count` of members and `blanks` of none, in any order. */
struct kv_urn {
    const struct kv_value *value;
    uint64_t first, count, blanks;
    /* Appends the member of a rank, and if `paired` its value or score. False for a blank. */
    bool (*answer)(struct kv_call *call, const struct kv_value *value, uint64_t rank, bool paired);
};

/* The whole answer. With repeats it is an error beyond a million members or 512 MiB. */
void kv_draw_answer(struct kv_call *call, const struct kv_draw *draw, const struct kv_urn *urn);

#endif
