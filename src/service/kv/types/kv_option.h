/* Options of the commands that set values and expiries: EX, PX, EXAT, PXAT, KEEPTTL, PERSIST, NX, XX, GET, and the
 * comparisons of kv_condition.h. */
#ifndef LOCKSTEP_SERVICE_KV_OPTION_H
#define LOCKSTEP_SERVICE_KV_OPTION_H

#include "service/kv/types/string/kv_condition.h"

enum kv_unit { UNIT_SECONDS, UNIT_MILLISECONDS };

/* How a deadline is given. */
struct kv_expiry {
    bool given;
    bool relative; /* to now, else a time */
    enum kv_unit unit;
    struct span text; /* the number */
};

struct kv_options {
    enum kv_condition condition, field_condition;
    struct span expected; /* by a comparison */
    bool get;     /* answer the old value */
    bool keep;    /* keep the old deadline */
    bool persist; /* take the deadline away */
    struct kv_expiry expiry;
};

enum kv_options_of { OPTIONS_SET, OPTIONS_GETEX, OPTIONS_HSETEX, OPTIONS_MSETEX };

/* Reads the options of a command to the end of the arguments. Answers a syntax error when they are wrong. */
bool kv_options_read(struct kv_call *call, enum kv_options_of command, struct kv_options *out);

/* Reads an expiry, whose number is the next argument. False when `word` begins none, or one too many. */
bool kv_expiry_read(struct kv_call *call, struct span word, struct kv_expiry *out);

/* The deadline that an expiry gives: what is relative becomes absolute by the agreed time. Answers an error when it is
 * no number, not positive, or too large. */
bool kv_expiry_deadline(struct kv_call *call, const struct kv_expiry *expiry, int64_t *out_ms);

/* --- What EXPIRE and TTL share with their like for fields (kv_expire.c) --- */

enum expire_condition {
    ONLY_WITHOUT = 1 << 0, /* NX: if the key does not expire */
    ONLY_WITH = 1 << 1,    /* XX: if it does */
    ONLY_LATER = 1 << 2,   /* GT */
    ONLY_EARLIER = 1 << 3, /* LT */
};

/* Reads the conditions to the end of the arguments; false after an answered error. */
bool kv_expire_conditions_read(struct kv_call *call, unsigned *out);
bool kv_expire_conditions_hold(unsigned conditions, int64_t present_ms, int64_t wanted_ms);

/* Answers a deadline, or what is left until it, in units rounded to the nearest as Redis does; -1 for KV_NEVER. */
void kv_expire_answer(struct kv_call *call, int64_t at_ms, bool left, int64_t unit_ms);

#endif
