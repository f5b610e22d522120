/* Steps that only delete, and name many keys. From LEVEL_MAXMEMORY on.
 *
 * In a workspace, the locks and drafts of such a step take more memory than most keys do, so a full group would refuse
 * the command that frees it. Here it is a blind part instead (tx_blind.c): its commands are kept as they came, and its
 * locks are a table of the keys' hashes. Both together are less than twice the size of the step, which the reserve of
 * the client's node has limited. A group has one such part at a time, and so need not ask its meter for that memory.
 *
 * The answers are counted when the keys are locked, since nobody can change those until the part ends. */
#include "base/panic.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/tx/tx_internal.h"

/* A step that names less fits into the least scratch memory that a node grants. */
enum { LARGE_STEP_BYTES = 8 << 10 };

/* ---- the commands ---- */

static bool next_deletion(struct span *commands, struct command *out)
{
    struct span bytes;
    return argument_next(commands, &bytes) && command_next(&bytes, out) && out->argc > 0 &&
           (out->op == OP_DEL || out->op == OP_UNLINK);
}

bool deletion_is_first_of(struct span commands)
{
    return next_deletion(&commands, &(struct command){0});
}

struct key_walk {
    struct span commands;
    struct command command;
};

static bool next_key(struct key_walk *walk, struct span *key)
{
    return argument_next(&walk->command.arguments, key) ||
           (next_deletion(&walk->commands, &walk->command) && argument_next(&walk->command.arguments, key));
}

static uint32_t count_keys(struct span commands)
{
    uint32_t count = 0;
    for (struct command command; next_deletion(&commands, &command);)
        count += command.argc;
    return count;
}

static void execute(struct kv *kv, struct span commands)
{
    struct key_walk walk = {.commands = commands};
    kv->change_counted = false;
    for (struct span key; next_key(&walk, &key);) {
        struct spot spot = kv_store_find(kv, walk.command.flags & KV_FLAG_DATABASE, key);
        kv_work(kv, KV_STEPS_A_KEY);
        if (spot.entry == NULL)
            continue;
        if (kv->checkpoint.running)
            kv_make_room(kv, 0);
        const char *error = kv_store_drop(kv, &spot);
        invariant(error == NULL, "KV-TX the heap has the room that the limit of the data leaves");
        kv_notify(kv, &spot, NOTIFY_GENERIC, "del");
    }
}

void deletion_list_writes(struct span commands, tx_write_visitor *visit, void *context)
{
    struct key_walk walk = {.commands = commands};
    for (struct span key; next_key(&walk, &key);)
        visit(context, &(struct tx_write){walk.command.flags & KV_FLAG_DATABASE, key, .kind = TX_WRITE_DELETES});
}

/* ---- the locks: open addressing with linear probes, at most two thirds full ---- */

static struct deletion_locks locks_make(struct kv *kv, struct tx_id holder, uint32_t keys)
{
    struct deletion_locks locks = {.holder = holder, .capacity = keys + keys / 2 + 1};
    locks.hashes = heap_alloc_zero(kv->heap, locks.capacity * sizeof *locks.hashes);
    invariant(locks.hashes != NULL, "KV-TX room for locks was seen to");
    return locks;
}

/* The place of that hash, or the free one where it belongs. */
static uint64_t *place_of(const struct deletion_locks *locks, uint64_t hash)
{
    uint32_t at = (uint32_t)((hash & UINT32_MAX) * locks->capacity >> 32);
    while (locks->hashes[at] != 0 && locks->hashes[at] != hash)
        at = at + 1 < locks->capacity ? at + 1 : 0;
    return &locks->hashes[at];
}

/* False: it was locked already. */
static bool lock(const struct kv *kv, struct deletion_locks *locks, struct span key)
{
    uint64_t hash = blind_hash(kv, key), *place = place_of(locks, hash);
    bool is_new = *place == 0;
    *place = hash;
    return is_new;
}

bool deletion_holder(const struct kv *kv, struct span key, struct tx_id *out)
{
    const struct deletion_locks *locks = &kv->tx.deletion;
    if (locks->hashes == NULL || *place_of(locks, blind_hash(kv, key)) == 0)
        return false;
    *out = locks->holder;
    return true;
}

void deletion_forget_locks(struct kv *kv)
{
    heap_free(kv->heap, kv->tx.deletion.hashes);
    kv->tx.deletion = (struct deletion_locks){0};
}

void deletion_load(struct kv *kv, struct tx_id id, struct span commands)
{
    struct key_walk walk = {.commands = commands};
    deletion_forget_locks(kv);
    kv->tx.deletion = locks_make(kv, id, count_keys(commands));
    for (struct span key; next_key(&walk, &key);)
        (void)lock(kv, &kv->tx.deletion, key);
}

bool deletion_find_key(struct span commands, struct span prefix, struct span *out)
{
    for (struct key_walk walk = {.commands = commands}; next_key(&walk, out);)
        if (prefix.size == 0 || (out->size >= prefix.size && span_equal(span_of(out->data, prefix.size), prefix)))
            return true;
    return false;
}

bool deletion_has_any(struct span commands, key_test *test, void *context)
{
    struct span key;
    for (struct key_walk walk = {.commands = commands}; next_key(&walk, &key);)
        if (test(context, key))
            return true;
    return false;
}

/* ---- the step ---- */

/* A lock does not tell databases apart, so it would count the same name in another one as a repetition. */
bool deletion_suits(const struct kv_call *call, const struct tx_step *step)
{
    const struct kv *kv = call->kv;
    if ((kv->level != 0 && kv->level < LEVEL_MAXMEMORY) || step->commands.size < LARGE_STEP_BYTES ||
        !blind_may_be(step) || part_find(kv, step->head.id, &(struct tx_part){0}))
        return false;
    uint32_t count = 0, databases = 0;
    struct span rest = step->commands;
    for (struct command command; next_deletion(&rest, &command); count++)
        databases |= 1u << (command.flags & KV_FLAG_DATABASE);
    return count == step->count && (databases & (databases - 1)) == 0;
}

/* Returns how many different keys the commands have. */
static uint32_t lock_and_answer(struct kv_call *call, const struct tx_step *step, struct deletion_locks *locks)
{
    uint32_t locked = 0;
    struct span rest = step->commands, key;
    kv_call_array(call, step->count + 1);
    for (struct command command; next_deletion(&rest, &command);) {
        int64_t found = 0;
        while (argument_next(&command.arguments, &key)) {
            bool is_new = lock(call->kv, locks, key);
            locked += is_new;
            found += is_new && kv_store_find(call->kv, command.flags & KV_FLAG_DATABASE, key).entry != NULL;
        }
        kv_call_count(call, found);
    }
    kv_call_bulk(call, (struct span){0});
    return locked;
}

bool deletion_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part)
{
    struct kv *kv = call->kv;
    bool decides = (step->head.flags & TX_DECIDE) != 0;
    if (!decides && kv->tx.deletion.hashes != NULL) {
        kv->tx.hindrance = (struct tx_hindrance){HINDERED_KEY, kv->tx.deletion.holder};
        return false;
    }
    uint32_t keys = count_keys(step->commands);
    uint64_t bytes = step->commands.size + 2 * sizeof(uint64_t) * (uint64_t)keys;
    if (!kv_meter_allows_work(call, 2 * KV_STEPS_A_KEY * (uint64_t)keys))
        return false;
    kv_make_room(kv, bytes);
    if (kv_call_failed(call, kv_store_has_room(kv, bytes + KV_ROOM_MIN) ? NULL : KV_ERROR_MEMORY))
        return false;
    struct deletion_locks locks = locks_make(kv, part->id, keys);
    uint32_t locked = lock_and_answer(call, step, &locks);
    bool fits = kv_answer_fits(call);
    if (!fits || decides)
        heap_free(kv->heap, locks.hashes);
    if (!fits)
        return false;
    part->blind = true;
    if (decides) {
        execute(kv, step->commands);
        return true;
    }
    kv_row_put(kv, TX_BLIND, tx_key(part->id), step->commands);
    kv->tx.deletion = locks;
    part->keys = locked;
    return true;
}

void deletion_end(struct kv *kv, struct span commands, bool commits)
{
    deletion_forget_locks(kv);
    if (commits)
        execute(kv, commands);
}
