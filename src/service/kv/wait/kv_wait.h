/* Commands that wait for a key, of any type.
 *
 * A waiter is its command. After a delivery (a whole transaction or script) that changed one of its keys and left it of
 * its type, it is executed again, in the order of arrival. If it calls kv_wait again it keeps its place and its
 * deadline; any other answer goes to its client. When its time is over, the answer is the null array.
 *
 *     if (nothing is there && !kv_wait(call, &(struct kv_wait){.keys = keys, .count = 1, .type = TYPE_LIST}))
 *         kv_call_null_array(call);
 *
 * Its line in the table has CMD_BLOCKING. kv_wait_test.h has clients for tests. */
#ifndef LOCKSTEP_SERVICE_KV_WAIT_H
#define LOCKSTEP_SERVICE_KV_WAIT_H

#include "service/kv/call/kv_value.h"

struct kv_wait {
    struct span keys; /* call->rest as it was before the first key */
    uint32_t count;
    enum kv_type type;
    int64_t timeout_ms;  /* 0: for ever */
    int64_t retry_at_ms; /* it is also executed again at this time, which is in the future; 0: at none */
    struct span command; /* to be executed again, encoded whole, with flags or without; empty: this one */
    bool needs_key;      /* it is also executed again when a key goes or gets another type */
};

/* False inside a transaction or a script: the caller answers as if the time were over. True: nothing more is to be
 * answered; it waits, or an error says why it cannot. */
bool kv_wait(struct kv_call *call, const struct kv_wait *wait);

/* kv_value_done for a change that cannot serve a waiter, such as XACK's: none is executed again for it. */
void kv_value_done_quietly(struct kv_value *value, const char *event);

/* --- arguments (kv_wait_arguments.c). False after an answered error. --- */

/* Seconds with a fraction; whole milliseconds. */
bool kv_wait_seconds(struct kv_call *call, struct span text, int64_t *timeout_ms);
bool kv_wait_milliseconds(struct kv_call *call, struct span text, int64_t *timeout_ms);

/* All the rest of LMPOP and ZMPOP: numkeys key... first|last [COUNT count]. */
struct kv_multipop {
    struct span keys; /* for argument_next, and for kv_wait */
    uint32_t key_count;
    bool last;
    int64_t count;
};
bool kv_multipop_read(struct kv_call *call, const char *first, const char *last, struct kv_multipop *out);

/* --- for the service itself --- */

/* From the store, while somebody waits: a key, or all of a database, may have changed. */
void kv_wait_stir(struct kv *kv, const struct spot *spot);
void kv_wait_stir_database(struct kv *kv, uint32_t db);
/* At the end of an update: answers those whose time is over, and those that can be served. */
void kv_wait_serve(struct kv *kv);
void kv_wait_hear(struct kv *kv, const struct news *news);
/* After a split: refuses the waiters whose commands have a key of the heir, so that their nodes ask there. */
void kv_wait_hand_back(struct kv *kv);
/* Fills kv.waiting from the state. */
void kv_wait_load(struct kv *kv);
/* These look at all waiters. */
void kv_wait_count_keys(const struct kv *kv, struct service_figures *out);
bool kv_wait_has_prefix(const struct kv *kv, struct span prefix);

#endif
