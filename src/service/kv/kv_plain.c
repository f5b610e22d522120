/* The short path of GET and SET (kv_plain.h). */
#include "service/kv/kv_plain.h"

#include "service/kv/limits/kv_meter.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/store/kv_snapshot.h"

/* Such a value fits the smallest room for an answer (kv_room.h), and such a command does not make its group busy. */
enum { KEY_SIZE_MAX = 1024, VALUE_SIZE_MAX = 4096 };
_Static_assert(KV_STEPS_A_KEY + KEY_SIZE_MAX / 8 + VALUE_SIZE_MAX / KV_BYTES_A_STEP < METER_CHEAP_STEPS / 2,
               "a plain command is cheap");

/* True when nothing would refuse, defer, meter or watch a cheap command. Waking a waiter is work for the meter. */
static bool is_quiet(const struct kv *kv, const struct delivery *delivery)
{
    int64_t busy_until_ns = delivery->read ? kv->meter.read_busy_until_ns : kv->meter.busy_until_ns;
    return (kv->watchers == 0 || (delivery->read && kv->watchers == WATCHER_WAITERS)) &&
           (delivery->level == 0 || delivery->level >= LEVEL_BOUNDS) && busy_until_ns <= delivery->time_ns;
}

static bool get(struct kv *kv, const struct spot *spot, struct buffer *reply)
{
    if (spot->entry == NULL) {
        kv->figures.misses += kv->asked_here;
        kv->figures.commands.reads++;
        (void)reply_null(reply);
        return true;
    }
    if (spot->entry->type != TYPE_STRING || entry_value_size(spot->entry) > VALUE_SIZE_MAX)
        return false;
    struct span value = entry_string(kv, spot->entry);
    kv->figures.hits += kv->asked_here;
    kv->figures.commands.reads++;
    kv_work(kv, 4 + value.size / KV_BYTES_A_STEP);
    (void)reply_bulk(reply, value);
    return true;
}

/* True when only the bytes of the value and the version change. */
static bool keeps_shape(const struct kv *kv, const struct spot *spot, size_t value_size)
{
    const struct entry *entry = spot->block;
    return entry != NULL && entry->encoding == 0 && entry_value_size(entry) == value_size && !entry_is_stub(entry) &&
           entry_deadline_ms(entry) == KV_NEVER && !checkpoint_wants(kv, spot);
}

static bool is_within_bound(const struct kv *kv, uint64_t bytes)
{
    const struct service_memory *memory = &kv->memory;
    if (memory->disk == 0)
        return bytes <= memory->bound;
    return bytes <= memory->disk && bytes - memory->coolable_bytes <= memory->bound;
}

static bool set(struct kv *kv, struct spot *spot, struct span value, bool admitted, struct buffer *reply)
{
    static const char ok[] = "+OK\r\n";
    uint64_t bytes_max = admitted ? kv->admitted_max : kv->bytes_max;
    uint64_t bytes = kv->bytes + entry_charge(spot->key.size, value.size, KV_NEVER);
    bool bounded = kv->memory.share != 0;
    if (value.size > VALUE_SIZE_MAX || (spot->block != NULL && spot->block->type != TYPE_STRING) ||
        bytes > kv->bytes_max || (bounded && !is_within_bound(kv, bytes)))
        return false;
    if (bounded && (kv->checkpoint.running || kv->garbage != NULL || kv->pool.garbage != NULL))
        kv_make_room(kv, 0);
    if (keeps_shape(kv, spot, value.size)) {
        kv_store_changed(kv, spot);
        kv_work(kv, value.size / KV_BYTES_A_STEP);
        memcpy(entry_string_bytes(kv, spot->block), value.data, value.size);
    } else if (kv_store_set(kv, spot, value, KV_NEVER, bytes_max) != NULL) {
        return false;
    }
    kv->figures.commands.updates++;
    uint8_t *answer = buffer_grow(reply, sizeof ok - 1);
    if (answer != NULL)
        memcpy(answer, ok, sizeof ok - 1);
    return true;
}

bool kv_plain_execute(struct kv *kv, const struct delivery *delivery, struct buffer *reply)
{
    const struct command *command = &delivery->command;
    struct span rest = command->arguments, key, value;
    bool is_plain = delivery->read ? command->op == OP_GET && command->argc == 1
                                   : command->op == OP_SET && command->argc == 2;
    if (!is_plain || !is_quiet(kv, delivery) || !argument_next(&rest, &key) || key.size > KEY_SIZE_MAX ||
        ((kv->shard.has_range || kv->shard.others.exist) && kv_shard_is_foreign(kv, key)))
        return false;
    kv->pool.usage = (struct item_usage){0};
    kv->change_counted = false;
    kv_work(kv, KV_STEPS_A_KEY + key.size / 8);
    struct spot spot = kv_store_find(kv, command->flags & KV_FLAG_DATABASE, key);
    if (delivery->read)
        return get(kv, &spot, reply);
    return argument_next(&rest, &value) && set(kv, &spot, value, delivery->admitted, reply);
}
