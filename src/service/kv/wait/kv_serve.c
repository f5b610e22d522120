/* Serving waiters (kv_wait.h).
 *
 * Keys that change while somebody waits for them are *stirred*, and served in that order when the delivery is over. A
 * waiter that is served may stir others, as BLMOVE does. What one stirs that goes on waiting is forgotten, so each
 * round of that takes a waiter away, and it ends. */
#include "base/panic.h"
#include "service/directory/directory_keys.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_room.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/tx/tx.h"
#include "service/kv/wait/kv_ready.h"
#include "service/kv/wait/kv_waiter.h"

static void stir_keys(struct kv *kv, const struct waiter *waiter)
{
    for (struct span rest = waiter->keys, key; argument_next(&rest, &key);) {
        struct spot spot = kv_store_find(kv, waiter->flags & KV_FLAG_DATABASE, key);
        kv_wait_stir(kv, &spot);
    }
}

static void stir_keys_of_databases(struct kv *kv)
{
    for (uint64_t rank = 0; kv->waiting.stirred_databases != 0 && rank < kv->waiting.count; rank++) {
        struct waiter waiter = kv_waiter_at(kv, rank);
        if ((kv->waiting.stirred_databases >> (waiter.flags & KV_FLAG_DATABASE) & 1) != 0)
            stir_keys(kv, &waiter);
    }
    kv->waiting.stirred_databases = 0;
}

static void unstir(struct kv_waiting *waiting, uint64_t place)
{
    uint64_t rank;
    (void)items_search(&waiting->marked, &(struct item_key){.tail = items_at(&waiting->stirred, place).key}, &rank,
                       NULL);
    items_erase(&waiting->marked, rank, 1);
    items_erase(&waiting->stirred, place, 1);
}

static void unstir_from(struct kv_waiting *waiting, uint64_t place)
{
    while (items_count(&waiting->stirred) > place)
        unstir(waiting, place);
}

static void release(struct kv *kv, const struct waiter *waiter, struct span answer)
{
    (void)kv->voice->reply(kv->voice->context, &waiter->ticket, answer);
    kv_waiter_remove(kv, waiter);
}

static void time_out(struct kv *kv, const struct waiter *waiter)
{
    release(kv, waiter, span_string((waiter->flags & KV_FLAG_RESP3) != 0 ? "_\r\n" : "*-1\r\n"));
}

/* A retry that comes too early does no harm, so it is only ever brought forward. */
static void retry_at(struct kv *kv, const struct waiter *waiter, int64_t retry_ns)
{
    if (retry_ns != 0 && retry_ns < (waiter->retry_ns != 0 ? waiter->retry_ns : waiter->deadline_ns))
        kv_waiter_set_retry(kv, waiter, retry_ns);
}

static void go_on_waiting(struct kv *kv, const struct waiter *waiter, uint64_t stirred)
{
    unstir_from(&kv->waiting, stirred);
    retry_at(kv, waiter, kv->waiting.retry_ns);
}

/* A waiter's room is below its client's limit, so a larger answer is deferred and its node asks again with more. XREAD
 * cannot be asked again, because "$" would then mean a later entry. But it takes nothing, so it gets the largest room,
 * and its node drops an answer that is over the limit. */
static void execute_with_room(struct kv_call *call, const struct command *command)
{
    bool reaches_limit = call->kv->level == 0 || call->kv->level >= LEVEL_WAITERS_ROOM;
    size_t spare_end = call->built_max;
    bool widens = reaches_limit && command->op == OP_XREAD && kv_room_of(command->flags) != 0;
    kv_answer_take_room(call, widens ? kv_room_flags(KV_ROOM_LARGEST) : command->flags);
    if (command->op == OP_XREAD) /* any number of waiters may get the same entries */
        call->built_max = spare_end;
    const struct service_commands counted = call->kv->figures.commands; /* it has counted when it began to wait */
    kv_execute(call, command);
    call->kv->figures.commands = counted;
    if (reaches_limit ? command->op != OP_XREAD : command->op == OP_XREADGROUP)
        (void)kv_answer_defer(call);
}

/* True: it has its answer. */
static bool execute_again(struct kv *kv, const struct waiter *waiter)
{
    uint64_t stirred = items_count(&kv->waiting.stirred);
    struct buffer reply = {.heap = kv->heap};
    struct kv_call call = kv_call_own(kv, 0);
    struct command command = {0};
    (void)command_open(waiter->command, &command);
    command.flags = waiter->flags;
    call.reply = &reply;
    call.transacts = true; /* what waits has been admitted */
    kv->audit.origin = waiter->ticket.asker.node;
    kv_answer_begin_held(&call, &waiter->ticket);
    kv->waiting.serving = true;
    kv->waiting.retry_ns = 0;
    execute_with_room(&call, &command);
    kv->waiting.serving = false;
    kv_answer_end_held(&call, &waiter->ticket);
    bool answered = reply.size > 0;
    if (answered)
        kv_waiter_remove(kv, waiter);
    else
        go_on_waiting(kv, waiter, stirred);
    buffer_free(&reply);
    return answered;
}

static bool meets_transaction(struct kv *kv, const struct waiter *waiter)
{
    struct command command;
    return kv->tx.parts > 0 && command_open(waiter->command, &command) && tx_stops_waiter(kv, &command);
}

static bool may_be_gone(struct kv *kv, const struct waiter *waiter)
{
    if (kv->voice->reaches(kv->voice->context, &waiter->ticket))
        return false;
    kv->waiting.stopped_index = kv->index;
    return true;
}

/* The line stands still at a waiter that may be gone, until news says whether it is; and at one that needs a key of a
 * transaction, until that ends. */
static void serve_line(struct kv *kv, struct spot spot, uint8_t line)
{
    struct waiter waiter = {0};
    uint64_t lookouts = 0; /* waiters for many clients that it has met (kv_ready.h) */
    while (kv_waiter_behind(kv, &spot, line, waiter.ticket.index, &waiter)) {
        spot = kv_store_find(kv, spot.db, spot.key);
        bool there = spot.entry != NULL && spot.entry->type == (line_is_of_queue(line) ? TYPE_QUEUE : waiter.type);
        if (there == (line == LINE_NEEDS_KEY) || may_be_gone(kv, &waiter) || meets_transaction(kv, &waiter))
            return;
        uint64_t elements = kv_ready_count(kv, &spot, waiter.command);
        if (elements > 0 && lookouts++ >= elements)
            retry_at(kv, &waiter, kv->now_ns + READY_GRACE_MS * NS_PER_MS);
        else if (!execute_again(kv, &waiter) && line_is_of_queue(line))
            return;
    }
}

/* The key is gone, so the lookouts that were passed over need no retry, which would cost an entry in the log. They
 * stand at the head of their line. */
static void end_grace(struct kv *kv, const struct spot *spot, uint8_t line)
{
    struct waiter waiter = {0};
    while (kv_waiter_behind(kv, spot, line, waiter.ticket.index, &waiter) && waiter.retry_ns != 0)
        kv_waiter_set_retry(kv, &waiter, 0);
}

static void serve_first_key(struct kv *kv)
{
    struct items kept = items_copy(&kv->waiting.stirred); /* the key must stay where it is while others are stirred */
    struct span name = items_at(&kept, 0).key;
    struct spot spot = kv_store_find(kv, name.data[0], kv_key_name(name, 1));
    bool is_queue = spot.entry != NULL && spot.entry->type == TYPE_QUEUE;
    if (spot.entry != NULL)
        serve_line(kv, spot, spot.entry->type);
    if (spot.entry == NULL && (kv->level == 0 || kv->level >= LEVEL_LOOKOUTS)) {
        end_grace(kv, &spot, TYPE_LIST);
        end_grace(kv, &spot, TYPE_ZSET);
    }
    if (is_queue)
        serve_line(kv, spot, LINE_DEAD_LETTERS);
    serve_line(kv, spot, LINE_NEEDS_KEY);
    if (kv_waiter_wants_name(kv, &spot))
        kv_lock_serve(kv, &spot);
    items_clear(&kept);
    unstir(&kv->waiting, 0);
}

void kv_wait_serve(struct kv *kv)
{
    for (struct waiter waiter; kv_waiter_overdue(kv, &waiter);) {
        if (waiter.deadline_ns <= kv->now_ns) {
            time_out(kv, &waiter);
        } else {
            stir_keys(kv, &waiter);
            kv_waiter_set_retry(kv, &waiter, 0);
        }
    }
    stir_keys_of_databases(kv);
    kv->waiting.work_before = kv->pool.usage.work;
    while (items_count(&kv->waiting.stirred) > 0)
        serve_first_key(kv);
    kv->memory.work += kv->pool.usage.work - kv->waiting.work_before;
}

static void hand_back(struct kv *kv, const struct waiter *waiter, struct span key)
{
    char text[SHARD_REFUSAL_SIZE];
    struct span refusal = kv_shard_refusal(kv, key, text);
    struct buffer longer = {.heap = kv->heap};
    struct command command;
    if (command_open(waiter->command, &command) && command.op == OP_XREAD) {
        invariant(buffer_append(&longer, refusal.data, refusal.size) && buffer_append(&longer, " ", 1) &&
                      buffer_append(&longer, waiter->command.data, waiter->command.size),
                  "KV-WAIT room for a waiter was seen to");
        refusal = buffer_span(&longer);
    }
    release(kv, waiter, refusal);
    buffer_free(&longer);
}

static bool is_of_heir(void *shard, struct span key)
{
    return !kv_shard_owns(shard, key);
}

/* All keys of the command count: BLMOVE waits only for its source, but also writes its destination. */
void kv_wait_hand_back(struct kv *kv)
{
    for (uint64_t rank = kv->waiting.count; rank-- > 0;) {
        struct waiter waiter = kv_waiter_at(kv, rank);
        struct command command;
        struct span key;
        if (command_open(waiter.command, &command) && command_find_key(&command, is_of_heir, &kv->shard, &key))
            hand_back(kv, &waiter, key);
    }
}

/* One command can end several connections. A line may have stopped at this one when the service heard of the first. */
static void leave(struct kv *kv, const struct waiter *waiter)
{
    if (kv->waiting.stopped_index == kv->index && (kv->level == 0 || kv->level >= LEVEL_SHARDS))
        stir_keys(kv, waiter);
    kv_waiter_remove(kv, waiter);
}

void kv_wait_hear(struct kv *kv, const struct news *news)
{
    struct waiter waiter;
    if (news->kind == NEWS_LEFT && kv_waiter_of(kv, news->left, &waiter))
        leave(kv, &waiter);
    if (news->kind == NEWS_VIEW && kv->waiting.count > 0)
        kv->waiting.stirred_databases = UINT32_MAX;
}

/* Arguments: node, connection, TIMEOUT or ERROR. Answers whether it waited. */
void kv_unblock(struct kv_call *call)
{
    int64_t node, connection;
    if (!kv_call_integer(call, kv_call_next(call), &node) || !kv_call_integer(call, kv_call_next(call), &connection))
        return;
    struct waiter waiter;
    bool waits = !call->nested &&
                 kv_waiter_of(call->kv, (struct asker_id){(uint32_t)node, (uint64_t)connection}, &waiter);
    if (waits && kv_argument_is(kv_call_next(call), "ERROR"))
        release(call->kv, &waiter, span_string(KV_ANSWER_UNBLOCKED));
    else if (waits)
        time_out(call->kv, &waiter);
    kv_call_count(call, waits);
}
