/* How much of its keys' values a command reads (kv_reach.h). Logs are executed again by these rules.
 *
 * A command that is not listed here is taken to read all of them, so a new one is safe until it is listed. */
#include "service/kv/limits/kv_reach.h"

#include "base/compare.h"
#include "service/kv/limits/kv_hold.h"

enum reach : uint8_t {
    WHOLE_VALUES,
    NOTHING,
    RENAMES, /* nothing either, but keys then stand for other values */
    STRINGS,
    ONE_PLACE, /* of the first key. A command that may read more, like those of the next kind, asks for it itself */
    FEW_PLACES,
    ONE_PLACE_A_NAME,
    ONE_PLACE_A_PAIR,
    TWO_PLACES_A_NAME,
    ALL_OF_THE_SMALLEST, /* whose members are looked for in the others */
    ALL_OF_THE_FIRST,
};

enum { FEW_LEAVES = 8 };

static enum reach reach_of_group(const struct command_spec *spec)
{
    if (spec->summary == nullptr || (spec->key_flags & KEY_NOT_KEY) != 0)
        return NOTHING;
    /* clang-format off */
    switch (spec->group) {
    case GROUP_STRING: case GROUP_BITMAP: case GROUP_HYPERLOGLOG:
        return STRINGS;
    case GROUP_STREAM: case GROUP_QUEUES:
        return FEW_PLACES;
    case GROUP_SCRIPTING: case GROUP_PUBSUB: case GROUP_LOCKS: case GROUP_TRANSACTIONS:
        return NOTHING;
    default:
        return command_wraps(spec->op) ? NOTHING : WHOLE_VALUES;
    }
    /* clang-format on */
}

static enum reach reach_of(const struct kv_call *call)
{
    /* clang-format off */
    switch (call->spec->op) {
    case OP_SET:
        return call->argc == 2 ? NOTHING : STRINGS;
    case OP_DEL: case OP_UNLINK: case OP_EXISTS: case OP_TOUCH: case OP_TYPE: case OP_WATCH: case OP_EXPIRE:
    case OP_EXPIREAT: case OP_EXPIRETIME: case OP_PEXPIRE: case OP_PEXPIREAT: case OP_PEXPIRETIME: case OP_PERSIST:
    case OP_TTL: case OP_PTTL: case OP_MSET: case OP_MSETNX: case OP_MSETEX: case OP_SETEX: case OP_PSETEX:
    case OP_SETNX: case OP_STRLEN: case OP_RESTORE: case OP_LLEN: case OP_ZCARD: case OP_MEMORY_USAGE:
    case OP_OBJECT_ENCODING: case OP_OBJECT_FREQ: case OP_OBJECT_IDLETIME: case OP_OBJECT_REFCOUNT:
    case OP_HIMPORT_SET:
        return NOTHING;
    case OP_COPY: case OP_MOVE: case OP_RENAME: case OP_RENAMENX: case OP_SWAPDB:
        return RENAMES;
    case OP_DELEX: case OP_DIGEST:
        return STRINGS;
    case OP_LPUSH: case OP_RPUSH: case OP_LPUSHX: case OP_RPUSHX: case OP_LPOP: case OP_RPOP: case OP_BLPOP:
    case OP_BRPOP: case OP_LMPOP: case OP_BLMPOP: case OP_LINDEX: case OP_LSET: case OP_LRANGE: case OP_LINSERT:
    case OP_LREM: case OP_LPOS: case OP_HLEN: case OP_HSCAN: case OP_HRANDFIELD: case OP_SCARD: case OP_SSCAN:
    case OP_SPOP: case OP_SRANDMEMBER: case OP_ZSCAN: case OP_ZRANDMEMBER: case OP_SORT: case OP_SORT_RO:
        return ONE_PLACE;
    case OP_LTRIM: case OP_LMOVE: case OP_BLMOVE: case OP_RPOPLPUSH: case OP_BRPOPLPUSH: case OP_SMOVE:
    case OP_ZRANK: case OP_ZREVRANK: case OP_ZCOUNT: case OP_ZLEXCOUNT: case OP_ZRANGE: case OP_ZREVRANGE:
    case OP_ZRANGEBYSCORE: case OP_ZREVRANGEBYSCORE: case OP_ZRANGEBYLEX: case OP_ZREVRANGEBYLEX: case OP_ZRANGESTORE:
    case OP_ZREMRANGEBYRANK: case OP_ZREMRANGEBYSCORE: case OP_ZREMRANGEBYLEX: case OP_ZPOPMIN: case OP_ZPOPMAX:
    case OP_BZPOPMIN: case OP_BZPOPMAX: case OP_ZMPOP: case OP_BZMPOP: case OP_GEOSEARCH: case OP_GEOSEARCHSTORE:
    case OP_GEORADIUS: case OP_GEORADIUS_RO: case OP_GEORADIUSBYMEMBER: case OP_GEORADIUSBYMEMBER_RO:
    case OP_LMOVEM: case OP_BLMOVEM:
        return FEW_PLACES;
    case OP_HGET: case OP_HMGET: case OP_HEXISTS: case OP_HSTRLEN: case OP_HDEL: case OP_HGETDEL: case OP_HTTL:
    case OP_HPTTL: case OP_HEXPIRETIME: case OP_HPEXPIRETIME: case OP_HSETEX: case OP_SADD: case OP_SREM:
    case OP_SISMEMBER: case OP_SMISMEMBER: case OP_ZSCORE: case OP_ZMSCORE: case OP_GEOADD: case OP_GEOPOS:
    case OP_GEOHASH: case OP_GEODIST: case OP_XDEL: case OP_XACK:
        return ONE_PLACE_A_NAME;
    case OP_HSET: case OP_HMSET: case OP_HSETNX: case OP_HINCRBY: case OP_HINCRBYFLOAT:
        return ONE_PLACE_A_PAIR;
    case OP_HEXPIRE: case OP_HPEXPIRE: case OP_HEXPIREAT: case OP_HPEXPIREAT: case OP_HPERSIST: case OP_HGETEX:
    case OP_ZADD: case OP_ZINCRBY: case OP_ZREM: case OP_XCLAIM: case OP_XNACK: case OP_XDELEX: case OP_XACKDEL:
        return TWO_PLACES_A_NAME;
    case OP_SINTER: case OP_SINTERCARD: case OP_SINTERSTORE: case OP_ZINTER: case OP_ZINTERCARD: case OP_ZINTERSTORE:
        return ALL_OF_THE_SMALLEST;
    case OP_SDIFF: case OP_SDIFFCARD: case OP_SDIFFSTORE: case OP_ZDIFF: case OP_ZDIFFSTORE:
        return ALL_OF_THE_FIRST;
    default:
        return reach_of_group(call->spec);
    }
    /* clang-format on */
}

/* Without a first key that is only replaced. */
static struct command_keys keys_read(const struct kv_call *call)
{
    struct command_keys keys = command_keys_of(call->spec, call->command);
    if ((call->spec->key_flags & (KEY_OW | KEYS_THEN_READ)) == (KEY_OW | KEYS_THEN_READ))
        (void)command_keys_next(&keys, &(struct span){});
    return keys;
}

static void count_values(const struct kv_call *call, bool only_strings)
{
    struct command_keys keys = keys_read(call);
    for (struct span key; command_keys_next(&keys, &key);) {
        const struct spot spot = kv_find(call->kv, call->db, key);
        if (spot.entry != nullptr && (!only_strings || spot.entry->type == TYPE_STRING))
            kv_hold_count_whole(call->kv, &spot);
    }
}

/* The other keys are not looked up, since a transaction would lock them although the command may never get there. */
static void count_places(const struct kv_call *call, uint64_t leaves, uint64_t items)
{
    struct command_keys keys = keys_read(call);
    struct span key;
    if (!command_keys_next(&keys, &key))
        return;
    const struct spot spot = kv_find(call->kv, call->db, key);
    kv_hold_count_places(call->kv, &spot, leaves, items);
    while (command_keys_next(&keys, &key))
        call->kv->meter.hold.read_bytes += HOLD_LEAF_BYTES;
}

/* At least as many as it has. The members of a set of integers are no items. */
static uint64_t members_of(const struct kv_call *call, struct span key)
{
    const struct entry *entry = kv_find(call->kv, call->db, key).entry;
    const struct items row = entry_items_view(call->kv, entry);
    return entry != nullptr && entry->encoding == ENCODING_INTEGERS ? items_bytes(&row) : items_count(&row);
}

/* A difference walks the other values instead where that is quicker, and a sorted set has two items for a member. */
static void count_look_ups(const struct kv_call *call, enum reach reach)
{
    uint64_t members = UINT64_MAX, key_count = 0;
    struct command_keys keys = keys_read(call);
    for (struct span key; command_keys_next(&keys, &key); key_count++)
        if (key_count == 0 || reach == ALL_OF_THE_SMALLEST)
            members = smaller(members, members_of(call, key));
    uint64_t places = members * (reach == ALL_OF_THE_FIRST ? key_count : 2);
    keys = keys_read(call);
    for (struct span key; command_keys_next(&keys, &key);) {
        const struct spot spot = kv_find(call->kv, call->db, key);
        kv_hold_count_places(call->kv, &spot, places, places);
    }
}

bool kv_reach_admits(struct kv_call *call)
{
    struct kv_hold *hold = &call->kv->meter.hold;
    uint64_t names = beyond(call->argc, 1);
    enum reach reach = reach_of(call);
    switch (reach) {
    case NOTHING:
        break;
    case RENAMES:
        memset(hold->values, 0, sizeof hold->values);
        break;
    case WHOLE_VALUES:
    case STRINGS:
        count_values(call, reach == STRINGS);
        break;
    case ONE_PLACE:
    case FEW_PLACES:
        count_places(call, reach == ONE_PLACE ? 1 : FEW_LEAVES, 1);
        break;
    case ONE_PLACE_A_NAME:
        count_places(call, names, names);
        break;
    case ONE_PLACE_A_PAIR:
        count_places(call, names / 2, names / 2);
        break;
    case TWO_PLACES_A_NAME:
        count_places(call, 2 * names, names);
        break;
    case ALL_OF_THE_SMALLEST:
    case ALL_OF_THE_FIRST:
        count_look_ups(call, reach);
        break;
    }
    if ((call->spec->flags & CMD_DENYOOM) != 0 && call->spec->summary != nullptr && !command_wraps(call->spec->op))
        hold->written_bytes += call->rest.size;
    return kv_hold_allows(call->kv, 0);
}
