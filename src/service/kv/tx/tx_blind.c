/* Steps that have only *blind writes*: commands such as a plain SET, whose answer and effect do not depend on what the
 * key holds. Pipelines and MSET are mostly made of them.
 *
 * Such a step needs no workspace and no drafts. If it prepares, its commands are kept as they came, in one item, and
 * are executed at the commit. Their keys are locked as any others, but those locks are no rows: they are a hash table
 * that follows from the commands. The table has the keys' hashes and not the keys. Two keys with the same 64 bits
 * would only wait for each other, and would do so on every member. */
#include "base/number.h"
#include "base/panic.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/tx/tx_internal.h"

enum { KEY_ROOM = 512 }; /* for the entry of a key and for its lock, beside the bytes of its command */

/* ---- the commands ---- */

struct write {
    uint32_t db;
    struct span key, value;
    int64_t life_ms; /* 0: it does not expire */
    bool is_part;    /* of an MSET */
};

static bool read_life(struct span text, int64_t unit_ms, struct write *out)
{
    int64_t number;
    if (!number_parse_i64(text, &number) || number <= 0 || number > UINT32_MAX)
        return false;
    out->life_ms = number * unit_ms;
    return true;
}

/* Takes the next of a step's commands. False: there is none, or it is no blind write. */
static bool next_write(struct span *commands, struct write *out)
{
    struct span bytes, words[4] = {0};
    struct command command;
    if (!argument_next(commands, &bytes) || !command_next(&bytes, &command))
        return false;
    for (size_t i = 0; i < 4 && argument_next(&command.arguments, &words[i]); i++)
        ;
    *out = (struct write){.db = command.flags & KV_FLAG_DATABASE, .key = words[0], .value = words[1]};
    out->is_part = command.op == OP_MSET;
    if (command.argc == 2)
        return command.op == OP_SET || command.op == OP_MSET;
    if (command.argc == 3 && (command.op == OP_SETEX || command.op == OP_PSETEX)) {
        out->value = words[2];
        return read_life(words[1], command.op == OP_SETEX ? 1000 : 1, out);
    }
    if (command.argc != 4 || command.op != OP_SET)
        return false;
    return kv_argument_is(words[2], "EX") ? read_life(words[3], 1000, out)
                                          : kv_argument_is(words[2], "PX") && read_life(words[3], 1, out);
}

/* Times to live count from `began_ms`. */
static void execute(struct kv *kv, struct span commands, int64_t began_ms)
{
    struct kv_call call = kv_call_own(kv, 0);
    bool was_part = false;
    for (struct write write; next_write(&commands, &write); was_part = write.is_part) {
        kv->figures.commands.updates += !(write.is_part && was_part);
        struct spot spot = kv_store_find(kv, write.db, write.key);
        kv->change_counted = false;
        const char *error = kv_call_put(&call, &spot, write.value,
                                        write.life_ms > 0 ? began_ms + write.life_ms : KV_NEVER);
        invariant(error == NULL, "KV-TX the heap has the room that the limit of the data leaves");
        kv_notify(kv, &spot, NOTIFY_STRING, "set");
        if (write.life_ms > 0)
            kv_notify(kv, &spot, NOTIFY_GENERIC, "expire");
    }
}

static struct span commands_of(const struct kv *kv, struct tx_id id)
{
    struct span commands;
    return kv_row_get(kv, TX_BLIND, tx_key(id), &commands) ? commands : (struct span){0};
}

void blind_list_writes(const struct kv *kv, const struct tx_part *part, tx_write_visitor *visit, void *context)
{
    struct span commands = commands_of(kv, part->id);
    deletion_list_writes(commands, visit, context);
    for (struct write write; next_write(&commands, &write);)
        visit(context,
              &(struct tx_write){write.db, write.key, TX_WRITE_STRING, .string = write.value,
                                 .deadline_ms = write.life_ms > 0 ? part->began_ms + write.life_ms : KV_NEVER});
}

/* ---- the locks: open addressing with linear probes, at most half full ---- */

struct blind_lock {
    uint64_t hash; /* 0: the place is free */
    struct tx_id holder;
};

uint64_t blind_hash(const struct kv *kv, struct span key)
{
    return hash_keyed(kv->spec->hash_key, key.data, key.size) | UINT64_C(1) << 63;
}

/* The place of that hash, or the free one where it belongs. */
static uint32_t place_of(const struct blind_locks *locks, uint64_t hash)
{
    uint32_t mask = locks->capacity - 1, at = (uint32_t)hash & mask;
    while (locks->places[at].hash != 0 && locks->places[at].hash != hash)
        at = (at + 1) & mask;
    return at;
}

static void reserve(struct kv *kv, uint32_t more)
{
    struct blind_locks *locks = &kv->tx.blind, old = *locks;
    while (locks->capacity < 2 * ((uint64_t)locks->count + more))
        locks->capacity = locks->capacity > 0 ? 2 * locks->capacity : 2;
    if (locks->capacity == old.capacity)
        return;
    locks->places = heap_alloc_zero(kv->heap, locks->capacity * sizeof *locks->places);
    invariant(locks->places != NULL, "KV-TX room for locks was seen to");
    for (uint32_t at = 0; at < old.capacity; at++)
        if (old.places[at].hash != 0)
            locks->places[place_of(locks, old.places[at].hash)] = old.places[at];
    heap_free(kv->heap, old.places);
}

/* Returns how many different keys the commands have. */
static uint32_t lock_all(struct kv *kv, struct tx_id id, struct span commands, uint32_t keys_max)
{
    struct blind_locks *locks = &kv->tx.blind;
    uint32_t before = locks->count;
    reserve(kv, keys_max + 1);
    invariant(locks->places != NULL, "KV-TX the table of locks has at least one place");
    for (struct write write; next_write(&commands, &write);) {
        uint64_t hash = blind_hash(kv, write.key);
        struct blind_lock *lock = &locks->places[place_of(locks, hash)];
        locks->count += lock->hash == 0;
        *lock = (struct blind_lock){hash, id};
    }
    locks->parts++;
    return locks->count - before;
}

/* Later locks that have probed past the freed place move up (Knuth, TAOCP 6.4, algorithm R). */
static void unlock(struct blind_locks *locks, uint64_t hash)
{
    uint32_t mask = locks->capacity - 1, gap = place_of(locks, hash);
    if (locks->places[gap].hash == 0)
        return;
    for (uint32_t at = (gap + 1) & mask; locks->places[at].hash != 0; at = (at + 1) & mask) {
        if (((at - (uint32_t)locks->places[at].hash) & mask) >= ((at - gap) & mask)) {
            locks->places[gap] = locks->places[at];
            gap = at;
        }
    }
    locks->places[gap].hash = 0;
    locks->count--;
}

static void forget_locks(struct kv *kv)
{
    heap_free(kv->heap, kv->tx.blind.places);
    kv->tx.blind = (struct blind_locks){0};
}

bool blind_holder(const struct kv *kv, struct span key, struct tx_id *out)
{
    const struct blind_locks *locks = &kv->tx.blind;
    if (deletion_holder(kv, key, out))
        return true;
    if (locks->count == 0)
        return false;
    const struct blind_lock *lock = &locks->places[place_of(locks, blind_hash(kv, key))];
    if (lock->hash != 0)
        *out = lock->holder;
    return lock->hash != 0;
}

void blind_load(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, TX_BLIND, (struct item_key){0});
    struct tx_part part;
    forget_locks(kv);
    deletion_forget_locks(kv);
    for (struct item item; kv_row_next(&walk, &item);) {
        if (!part_find(kv, tx_id_load(item.key.data), &part))
            continue;
        if (deletion_is_first_of(item.value))
            deletion_load(kv, part.id, item.value);
        else
            (void)lock_all(kv, part.id, item.value, part.keys);
    }
}

bool blind_holds_prefix(const struct kv *kv, struct span prefix)
{
    const struct items row = kv_row_items(kv, TX_BLIND);
    struct items_cursor cursor = items_from(&row, 0);
    for (struct item item; items_next(&cursor, &item);) {
        if (deletion_find_key(item.value, prefix, &(struct span){0}))
            return true;
        for (struct write write; next_write(&item.value, &write);)
            if (write.key.size >= prefix.size && span_equal(span_of(write.key.data, prefix.size), prefix))
                return true;
    }
    return false;
}

bool blind_holds_any(const struct kv *kv, struct tx_id id, key_test *test, void *context)
{
    struct span commands = commands_of(kv, id);
    if (deletion_has_any(commands, test, context))
        return true;
    for (struct write write; next_write(&commands, &write);)
        if (test(context, write.key))
            return true;
    return false;
}

struct span blind_first_key(const struct kv *kv, struct tx_id id)
{
    struct span commands = commands_of(kv, id);
    struct write write;
    if (deletion_find_key(commands, (struct span){0}, &write.key))
        return write.key;
    return next_write(&commands, &write) ? write.key : (struct span){0};
}

/* ---- the step ---- */

static uint64_t room_for(const struct tx_step *step)
{
    return 2 * (uint64_t)step->commands.size + KEY_ROOM * (uint64_t)step->count;
}

bool blind_may_be(const struct tx_step *step)
{
    uint32_t flags = step->head.flags & ~(uint32_t)(TX_HOLDS | TX_PIECES | TX_QUEUES);
    return (flags == (TX_FIRST | TX_PREPARE) || flags == (TX_FIRST | TX_DECIDE)) &&
           step->watched.size + step->parcel.size == 0;
}

/* Near a limit of memory the workspace finds out which of the commands still fit. */
bool blind_suits(const struct kv_call *call, const struct tx_step *step)
{
    const struct kv *kv = call->kv;
    uint32_t count = 0;
    bool has_level = kv->shard.has_range || kv->level == 0 || kv->level >= LEVEL_SHARDS;
    if (!has_level || !blind_may_be(step) || !kv_meter_has_room(kv, room_for(step)) ||
        kv->bytes + room_for(step) > kv_call_data_max(call))
        return false;
    struct span rest = step->commands;
    for (struct write write; next_write(&rest, &write) && write.value.size <= ENTRY_VALUE_SIZE_MAX;)
        count++;
    return count > 0 && count == step->count && !part_find(kv, step->head.id, &(struct tx_part){0});
}

bool blind_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part)
{
    struct kv *kv = call->kv;
    if (!kv_call_room(call, room_for(step)))
        return false;
    kv_call_array(call, step->count + 1);
    for (uint32_t i = 0; i < step->count; i++)
        kv_call_ok(call);
    kv_call_bulk(call, (struct span){0});
    if (!kv_answer_fits(call))
        return false;
    part->blind = true;
    if ((step->head.flags & TX_DECIDE) != 0) {
        execute(kv, step->commands, part->began_ms);
        return true;
    }
    kv_row_put(kv, TX_BLIND, tx_key(part->id), step->commands);
    part->keys = lock_all(kv, part->id, step->commands, step->count);
    return true;
}

void blind_end(struct kv *kv, const struct tx_part *part, bool commits)
{
    struct span commands = commands_of(kv, part->id);
    if (deletion_is_first_of(commands)) {
        deletion_end(kv, commands, commits);
        (void)kv_row_remove(kv, TX_BLIND, tx_key(part->id));
        return;
    }
    if (commits)
        execute(kv, commands, part->began_ms);
    if (--kv->tx.blind.parts == 0)
        forget_locks(kv);
    for (struct write write; kv->tx.blind.count > 0 && next_write(&commands, &write);)
        unlock(&kv->tx.blind, blind_hash(kv, write.key));
    (void)kv_row_remove(kv, TX_BLIND, tx_key(part->id));
}
