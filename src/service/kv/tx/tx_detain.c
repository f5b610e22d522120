/* Commands that wait for a transaction (TX_AWAIT in tx_words.h). They are tried again in the order of their arrival, in
 * the very delivery that releases keys, so no newcomer gets in between. Who cannot be held (a gateway's client) is
 * deferred, and asks again.
 *
 * Deadlocks. MULTI takes its groups in one order, and all keys of a group at once. A transaction that stays open takes
 * them as they come, so it yields: it is aborted when it holds keys and has waited TX_DEADLOCK_MS for a senior one
 * (wait-die with patience; Rosenkrantz, Stearns and Lewis, TODS 1978). Every cycle has such an edge. */
#include "base/panic.h"
#include "service/directory/directory_keys.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx_driven.h"
#include "service/kv/tx/tx_internal.h"
#include "service/kv/wait/kv_wait.h"

enum { DETAINED_HEAD_SIZE = 30 + TX_ID_SIZE, COPIES = 8 };

struct detained {
    struct ticket ticket;
    int64_t since_ms, until_ms; /* the first is what TX_DEADLOCK_MS counts from */
    bool admitted, bounded;     /* as in the kv_call that brought it */
    struct tx_hindrance hindrance;
    struct command command;
};

static struct detained detained_in(struct item item)
{
    const uint8_t *at = item.value.data;
    struct detained detained = {.ticket = {{load_u32(at), load_u64(at + 4)}, item_key_number(item.key, 0, 8)},
                                .since_ms = (int64_t)load_u64(at + 12),
                                .until_ms = (int64_t)load_u64(at + 20),
                                .admitted = (at[28] & 1) != 0,
                                .bounded = (at[28] & 2) != 0,
                                .hindrance = {at[29], tx_id_load(at + 30)}};
    struct span command = kv_key_name(item.value, DETAINED_HEAD_SIZE);
    (void)command_next(&command, &detained.command);
    return detained;
}

static void add(struct kv *kv, const struct detained *detained)
{
    size_t size = DETAINED_HEAD_SIZE + detained->command.whole.size;
    uint8_t *at = heap_alloc(kv->heap, size);
    invariant(at != NULL, "KV-TX room for a command that waits was seen to");
    store_u32(at, detained->ticket.asker.node);
    store_u64(at + 4, detained->ticket.asker.connection);
    store_u64(at + 12, (uint64_t)detained->since_ms);
    store_u64(at + 20, (uint64_t)detained->until_ms);
    at[28] = (uint8_t)(detained->admitted | detained->bounded << 1);
    at[29] = (uint8_t)detained->hindrance.kind;
    tx_id_store(at + 30, detained->hindrance.holder);
    memcpy(at + DETAINED_HEAD_SIZE, detained->command.whole.data, detained->command.whole.size);
    kv_row_put(kv, TX_DETAINED, tx_number_key(detained->ticket.index, 8), span_of(at, size));
    heap_free(kv->heap, at);
    kv->tx.wholes += detained->hindrance.kind == HINDERED_ANY;
    tx_count(kv);
}

static void take_out(struct kv *kv, const struct detained *detained)
{
    (void)kv_row_remove(kv, TX_DETAINED, tx_number_key(detained->ticket.index, 8));
    if (detained->hindrance.kind == HINDERED_ANY) {
        kv->tx.wholes--;
        kv->tx.released = true;
    }
    tx_count(kv);
}

uint64_t detained_count_wholes(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_DETAINED, (struct item_key){0});
    uint64_t count = 0;
    for (struct item item; kv_row_next(&walk, &item);)
        count += detained_in(item).hindrance.kind == HINDERED_ANY;
    return count;
}

void detained_list_holders(struct kv *kv, struct items *out)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_DETAINED, (struct item_key){0});
    for (struct item item; kv_row_next(&walk, &item);) {
        struct item_key holder = tx_key(detained_in(item).hindrance.holder);
        uint64_t rank;
        holder.tail = item.key;
        (void)items_search(out, &holder, &rank, NULL);
        items_insert(out, rank, &holder, (struct span){0});
    }
}

/* ---- giving up ---- */

static bool yields(const struct kv *kv, const struct detained *detained)
{
    struct tx_step step;
    struct tx_part holder;
    if (!step_open(&detained->command, &step))
        return false;
    if (driven_has_own_rules(&step))
        return driven_yields(kv, &step);
    if (kv->tx.hindrance.kind != HINDERED_KEY || kv->now_ms - detained->since_ms < TX_DEADLOCK_MS ||
        (step.head.flags & TX_HOLDS) == 0 || step.head.seniority == 0 ||
        !part_find(kv, kv->tx.hindrance.holder, &holder))
        return false;
    if (holder.seniority != step.head.seniority)
        return holder.seniority < step.head.seniority;
    return memcmp(tx_key(holder.id).head, tx_key(step.head.id).head, TX_ID_SIZE) < 0;
}

static void answer_about(struct kv_call *call, const char *head, const char *tail)
{
    char id[TX_ID_TEXT_SIZE];
    struct text text = text_begin(id, sizeof id);
    tx_id_print(&text, call->kv->tx.hindrance.holder);
    kv_call_error_with(call, head, span_string(id), tail);
}

/* Gateways compare the members' replies, and sessions keep them, so the words of older builds stay at their levels. */
static const char *deadlock_head(const struct kv *kv)
{
    if (kv->level != 0 && kv->level < LEVEL_DISTANCE)
        return "DEADLOCK the transaction holds keys and has waited 500 ms for one of the older transaction ";
    return "DEADLOCK the transaction holds keys and has waited 500 ms or more for one of the older transaction ";
}

/* Of one that is hindered. True after an answered error. */
static bool gives_up(struct kv_call *call, const struct detained *detained, bool overdue)
{
    const struct kv *kv = call->kv;
    if (yields(kv, detained))
        answer_about(call, deadlock_head(kv), ", which may wait for it; it is aborted: begin it again");
    else if (!overdue)
        return false;
    else if (driven_is_queued(call, &detained->command))
        return true;
    else if (kv->tx.hindrance.kind == HINDERED_KEY)
        answer_about(call, "TRYAGAIN a key is held by transaction ",
                     ", which has not ended within request-timeout; nothing was executed (see TX.LIST)");
    else if (kv->tx.hindrance.kind == HINDERED_MEMORY)
        kv_call_error(call, "OOM the nodes have not granted this group more memory within request-timeout; nothing "
                            "was executed");
    else if (kv->tx.hindrance.kind == HINDERED_TIME)
        kv_call_error(call, "TRYAGAIN the group has been busy with other expensive commands for all of "
                            "request-timeout; nothing was executed (see SLOWLOG)");
    else if (kv->tx.hindrance.kind == HINDERED_OUTSIDER)
        answer_about(call, "ABORTED an outside participant of transaction ",
                     " has not answered within request-timeout; nothing of it has taken effect");
    else
        kv_call_error(call, "TRYAGAIN the group has had open transactions for all of request-timeout, and this, or a "
                            "command before it, needs all keys; nothing was executed (see TX.LIST)");
    return true;
}

/* ---- trying ---- */

/* True when it must wait. `default` has not seen what is under TX_AWAIT, and may get groups meanwhile. */
static bool attempt(struct kv_call *call, const struct command *command)
{
    const struct directory *directory = call->kv->directory;
    if (kv_shard_checks_keys(call->kv) && kv_shard_refuses(call, command))
        return false;
    if (directory == NULL || directory_owner_of_command(directory, command) == NULL)
        return gate_attempt(call, command);
    kv_call_error(call, TX_ERROR_STRAYS);
    return false;
}

void detain_or_execute(struct kv_call *call, const struct command *await)
{
    struct kv *kv = call->kv;
    struct span rest = await->arguments, times, bytes;
    struct detained detained = {.admitted = call->admitted, .bounded = call->bounded};
    if (!argument_next(&rest, &times) || (times.size != 8 && (times.size != 12 || !call->bounded)) ||
        !argument_next(&rest, &bytes) || !command_open(bytes, &detained.command)) {
        kv_call_error(call, TX_ERROR_MALFORMED);
        return;
    }
    detained.since_ms = kv->now_ms - load_u32(times.data) + (times.size > 8 ? load_u32(times.data + 8) : 0);
    detained.until_ms = kv->now_ms + load_u32(times.data + 4);
    bool overdue = detained.until_ms == kv->now_ms, waits = attempt(call, &detained.command);
    if (!waits && overdue)
        driven_refuse_late_script(call);
    if (!waits || gives_up(call, &detained, overdue))
        return;
    detained.hindrance = kv->tx.hindrance;
    /* No transaction's end would release one that waits for memory or time, so its front asks again. */
    bool polls = detained.hindrance.kind == HINDERED_MEMORY || detained.hindrance.kind == HINDERED_TIME;
    if (!polls && !kv_call_room(call, COPIES * (uint64_t)bytes.size))
        return;
    if (polls || kv->voice == NULL || !kv->voice->hold(kv->voice->context, &detained.ticket)) {
        (void)reply_append(call->reply, span_string(SERVICE_DEFERRED));
        return;
    }
    add(kv, &detained);
    if ((kv->telling.wanted & WANTS_COMMANDS) != 0)
        kv_notice(kv, NOTICE_COMMAND, 0, bytes, (struct span){0});
}

/* Without an answer it has become a waiter, under the same ticket. */
static void try_again(struct kv *kv, struct detained detained)
{
    struct buffer reply = {.heap = kv->heap};
    struct kv_call call = kv_call_own(kv, 0);
    call.reply = &reply;
    call.reply_max = kv->answer_max;
    call.admitted = detained.admitted;
    call.operated = call.topical = call.transacts = true;
    call.bounded = detained.bounded;
    call.random = hash_mix(kv->index, detained.ticket.index);
    kv->audit.origin = detained.ticket.asker.node;
    kv->tx.ticket = &detained.ticket;
    kv->tx.hindrance = detained.hindrance;
    kv_answer_begin_held(&call, &detained.ticket);
    bool waits = !kv->voice->reaches(kv->voice->context, &detained.ticket) || attempt(&call, &detained.command);
    kv->tx.ticket = NULL;
    if (!waits || gives_up(&call, &detained, kv->now_ms + TX_SWEEP_MS > detained.until_ms)) {
        take_out(kv, &detained);
        (void)kv_answer_defer(&call);
        kv_answer_end_held(&call, &detained.ticket);
    } else if (kv->tx.sweeps && (detained.hindrance.kind != kv->tx.hindrance.kind ||
                                 !tx_id_equal(detained.hindrance.holder, kv->tx.hindrance.holder))) {
        kv->tx.wholes -= detained.hindrance.kind == HINDERED_ANY;
        detained.hindrance = kv->tx.hindrance;
        add(kv, &detained);
    }
    kv->tx.hindrance.kind = HINDERED_NOT;
    buffer_free(&reply);
}

/* As after a delivery of its own. */
static void serve_waiters(struct kv *kv)
{
    if (kv->waiting.count > 0)
        kv_wait_serve(kv);
}

void detained_serve(struct kv *kv)
{
    bool asked_here = kv->asked_here;
    const struct service_log *log = kv->log;
    kv->asked_here = false;
    kv->log = NULL; /* what has waited is a node's request, never a gateway's, and that node logs it */
    serve_waiters(kv);
    while (kv->tx.released) {
        struct kv_row_walk walk = kv_row_walk(kv, TX_DETAINED, (struct item_key){0});
        kv->tx.released = false;
        for (struct item item; kv_row_next(&walk, &item);) {
            try_again(kv, detained_in(item));
            serve_waiters(kv);
        }
    }
    kv->asked_here = asked_here;
    kv->log = log;
}
