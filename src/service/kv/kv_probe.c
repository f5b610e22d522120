/* Which cold values a command is likely to read (kv_probe.h).
 *
 * A string or a short row is one value. Of a long row, only the leaves are named that follow from the arguments alone:
 * those of a field or member, and those at the ends. What a command finds only on its way is read when it gets there.
 */
#include "service/kv/kv_probe.h"

#include "service/commands.h"
#include "service/directory/directory_keys.h"
#include "service/kv/store/kv_section.h"

enum need : uint8_t {
    SHORT_VALUES, /* and nothing that can be foreseen of a long row */
    NOTHING,
    FIRST_LEAF,
    LAST_LEAF,
    BOTH_ENDS,
    ONE_NAME,       /* the second argument is a field or member */
    ALL_NAMES,      /* and so are all behind it */
    NAMES_IN_PAIRS, /* each is followed by a value */
    LAST_NAME,
};

static enum need need_of(const struct command *command)
{
    /* clang-format off */
    switch (command->op) {
    case OP_COPY: case OP_DEL: case OP_EXISTS: case OP_EXPIRE: case OP_EXPIREAT: case OP_EXPIRETIME: case OP_LLEN:
    case OP_MOVE: case OP_MSET: case OP_MSETNX: case OP_PERSIST: case OP_PEXPIRE: case OP_PEXPIREAT:
    case OP_PEXPIRETIME: case OP_PSETEX: case OP_PTTL: case OP_RENAME: case OP_RENAMENX: case OP_SCARD: case OP_SETEX:
    case OP_SETNX: case OP_STRLEN: case OP_TOUCH: case OP_TTL: case OP_TYPE: case OP_UNLINK: case OP_WATCH:
    case OP_ZCARD: case OP_SET: /* though it has options that read the old value */
        return NOTHING;
    case OP_LPOP: case OP_LPUSH: case OP_LPUSHX: case OP_ZPOPMIN:
        return FIRST_LEAF;
    case OP_RPOP: case OP_RPUSH: case OP_RPUSHX:
        return LAST_LEAF;
    case OP_LMOVE: case OP_RPOPLPUSH: case OP_XADD:
        return BOTH_ENDS;
    case OP_HEXISTS: case OP_HGET: case OP_HINCRBY: case OP_HINCRBYFLOAT: case OP_HSETNX: case OP_HSTRLEN:
    case OP_SISMEMBER: case OP_ZRANK: case OP_ZREVRANK: case OP_ZSCORE:
        return ONE_NAME;
    case OP_HDEL: case OP_HMGET: case OP_SADD: case OP_SMISMEMBER: case OP_SREM: case OP_ZMSCORE: case OP_ZREM:
        return ALL_NAMES;
    case OP_HMSET: case OP_HSET:
        return NAMES_IN_PAIRS;
    case OP_ZADD: case OP_ZINCRBY:
        return LAST_NAME;
    default:
        return SHORT_VALUES;
    }
    /* clang-format on */
}

struct probe {
    const struct kv *kv;
    const struct command *command;
    enum need need;
};

static void want(const struct kv *kv, const struct cold_value *value)
{
    const struct cold_door *door = kv->memory.cache.door;
    if (value != nullptr && value->body == nullptr)
        door->want(door->context, value->place, value->size);
}

static void want_names(const struct probe *probe, const struct items *row)
{
    struct span arguments = probe->command->arguments, name;
    for (uint32_t place = 0; argument_next(&arguments, &name); place++) {
        bool is_name = probe->need == ONE_NAME         ? place == 1
                       : probe->need == NAMES_IN_PAIRS ? place % 2 == 1
                       : probe->need == LAST_NAME      ? arguments.size == 0
                                                       : place > 0;
        if (!is_name)
            continue;
        const struct item_key key = kv_named_key(probe->kv, name);
        want(probe->kv, items_cold_value_of(row, &key));
    }
}

/* Always false, so that all keys are visited. */
static bool probe_key(void *context, struct span key)
{
    const struct probe *probe = context;
    const struct entry *entry = kv_store_find(probe->kv, probe->command->flags & KV_FLAG_DATABASE, key).entry;
    if (entry == nullptr)
        return false;
    const struct items row = entry_items_view(probe->kv, entry);
    if (entry->type == TYPE_STRING)
        want(probe->kv, entry_cold_value(entry));
    else if (!items_is_tree(&row) || probe->need == FIRST_LEAF || probe->need == BOTH_ENDS)
        want(probe->kv, items_residence_at(&row, 0).value);
    if (items_is_tree(&row) && (probe->need == LAST_LEAF || probe->need == BOTH_ENDS))
        want(probe->kv, items_residence_at(&row, items_count(&row) - 1).value);
    if (items_is_tree(&row) && probe->need >= ONE_NAME && entry->encoding == ENCODING_INDEXED)
        want_names(probe, &row);
    return false;
}

void kv_probe(const void *self, const struct command *command)
{
    struct command inner = command_innermost(*command);
    struct probe probe = {self, &inner, need_of(&inner)};
    if (probe.need != NOTHING && probe.kv->memory.cache.places > 0 && !probe.kv->restore.running)
        (void)command_find_key(&inner, probe_key, &probe, &(struct span){});
}
