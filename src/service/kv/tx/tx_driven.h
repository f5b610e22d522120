/* Transactions whose scripts a front drives (script/script_driven.h), from LEVEL_DRIVEN_SCRIPTS on.
 *
 * A script that needs a key of another shard is undone, together with its EXEC or its step, and is deferred with
 * TX_SCRIPT_STRAYS. If an EXEC has watched keys, their versions follow (u64 each), since undoing may have changed them.
 *
 * The steps of the transaction that the front then begins are *driven*. Their heads are followed by a u8 manner and an
 * i64 time in ms, which is 0 as long as the front knows none. A driven step differs from others in four ways:
 *
 * - A script command is not run, but is answered with the script's description.
 * - Its commands see the transaction's time, and so a key that was there when it was locked does not expire for them.
 *   The shard keeps such keys, and their other readers wait. From LEVEL_DEADLINES on, a key that has expired between
 *   that time and its locking fails the step like a conflict, so that the front repeats the transaction at a later time.
 * - If a script has called its commands, its answer may have one more element after the parcel: the steps of work that they
 *   have taken beyond the usual, for the script's budget.
 * - It takes keys out of the order of groups, so it never waits for them, and fails with DEADLOCK at once. The front
 *   then repeats the transaction, and first takes the keys that it now knows, in order and waiting.
 *
 * A driven transaction that stalls loses its lease. So a script whose time is over while it waits for such transactions
 * is in a queue that moves. It gets TX_ERROR_QUEUED, or TX_SCRIPT_STRAYS if it is not driven yet, and may wait again.
 */
#ifndef LOCKSTEP_SERVICE_KV_TX_DRIVEN_H
#define LOCKSTEP_SERVICE_KV_TX_DRIVEN_H

#include "contract/command.h"
#include "contract/service.h"

#define TX_SCRIPT_STRAYS SERVICE_DEFERRED " script "
#define TX_ERROR_QUEUED                                                                                                \
    "TRYAGAIN other scripts over several shards have held its keys for too long; nothing was executed"

enum tx_manner {
    TX_DRIVEN = 1 << 0,
    TX_DRIVEN_LOCKS = 1 << 1, /* it only locks the keys that its parcel names, and may wait for them */
    TX_DRIVEN_CALL = 1 << 2,  /* a script has called its commands, so their errors do not end the transaction */
    TX_DRIVEN_OPEN = 1 << 3,  /* of a transaction from TX.BEGIN, which keeps its own rules for time and waiting */
};
enum { TX_DRIVEN_SIZE = 9 };

static inline bool tx_script_strays(struct span answer)
{
    return answer.size >= strlen(TX_SCRIPT_STRAYS) &&
           memcmp(answer.data, TX_SCRIPT_STRAYS, strlen(TX_SCRIPT_STRAYS)) == 0;
}

/* ---- in the service ---- */

struct kv;
struct kv_call;
struct tx_step;
struct tx_part;

/* Can the script that runs be left to its front? */
bool driven_may_take_script(const struct kv_call *call);
/* Then this stops the delivered command. */
void driven_take_script(struct kv *kv);
/* For a delivered command that the meter has turned away. True: it was for that, and the deferral is answered. */
bool driven_defers(struct kv_call *call, const struct command *command);

/* Of the step that runs. 0: there is none, or it is not driven. */
unsigned driven_manner(const struct kv *kv);
/* Keys and fields with a later deadline must not be reclaimed yet. */
int64_t driven_oldest_ms(const struct kv *kv);

/* For a part that the step begins, before the step runs and after it has succeeded. */
void driven_begin_part(const struct tx_step *step, struct tx_part *part);
void driven_keep_part(struct kv *kv, const struct tx_part *part);
void driven_end_part(struct kv *kv, const struct tx_part *part);
/* Runs a driven step, with `run` for its commands. */
bool driven_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part,
                bool (*run)(struct kv_call *call, const struct tx_step *step, struct tx_part *part));
/* The first begins the answer to any step, and the second follows its parcel. */
void driven_begin_answer(struct kv_call *call, const struct tx_step *step);
void driven_answer_work(struct kv_call *call, const struct tx_step *step, uint64_t steps);
/* After an attempt under TX_AWAIT that came with no time left. A gateway of an older build does not know
 * TX_SCRIPT_STRAYS and would ask for ever, so that answer becomes an error. */
void driven_refuse_late_script(struct kv_call *call);
/* Has the key expired, although the part that holds it may still see it? */
bool driven_outlives(const struct kv *kv, const struct tx_part *part, uint32_t db, struct span key);
/* Does this decide whether the step waits? Must it then give up, for the present hindrance? */
bool driven_has_own_rules(const struct tx_step *step);
bool driven_yields(const struct kv *kv, const struct tx_step *step);
/* For a command whose time is over. True: it is a script in such a queue, and has been answered. */
bool driven_is_queued(struct kv_call *call, const struct command *command);

#endif
