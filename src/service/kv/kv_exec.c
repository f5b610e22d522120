/* Transactions: EXEC and WATCH as ops of the service.
 *
 * The front collects the commands after MULTI. WATCH asks the service, as a read, for the versions of its keys: the
 * index of each one's last modification. An absent key gets the present index and a mark, and counts as changed if it
 * has existed since (kv_gone.h). Below LEVEL_WATCH_ABSENT it gets 0. EXEC then brings those back:
 *
 *   EXEC   first argument: watched keys, each u64 version, u32 size, key; then one argument a command, encoded whole
 *          answer: null when a watched key has another version now, else an array of the commands' answers
 *   WATCH  arguments: keys; answer: an array of versions
 *
 * From LEVEL_BOUNDS on, a transaction that passes the bound of memory or its budget of work is undone whole
 * (kv_meter.h). So is one in which a command of queues fails, and from LEVEL_WHOLE_EXEC on one in which a command
 * meets any other limit of memory.
 *
 * Transactions do not nest. */
#include "service/kv/kv_exec.h"

#include "service/kv/call/kv_answer.h"
#include "service/kv/kv_watchers.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/tx/tx_driven.h"

enum { DATABASE_SHIFT = 59, EPOCH_SHIFT = 51, ABSENT_SHIFT = KV_WATCHED_ABSENT_SHIFT };

/* A key may come to another group, whose log must not be taken for the one that was watched. */
static uint64_t mask_of_group(const struct kv *kv)
{
    return hash_mix(1, kv->shard.group) >> (64 - ABSENT_SHIFT);
}

/* Above the index it names the database, which may be another by the time of EXEC. It also has the low
 * bits of the shard's epoch, so that a WATCH from before a split fails its EXEC. */
static uint64_t version_head(const struct kv *kv, uint32_t db)
{
    uint64_t epoch = rule_is_off(kv->spec, SHARD_WATCH_KEPT) ? 0 : kv->shard.epoch;
    return (uint64_t)db << DATABASE_SHIFT | (epoch & 0xff) << EPOCH_SHIFT;
}

static uint64_t version_at(const struct kv *kv, uint32_t db, uint64_t index)
{
    return version_head(kv, db) | (kv->shard.transfer.number != 0 ? index ^ mask_of_group(kv) : index);
}

static bool watches_absence(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_WATCH_ABSENT;
}

/* The version of an absent key is this, exclusive-or the index. */
static uint64_t absence_mask(const struct kv *kv, uint32_t db)
{
    return version_head(kv, db) | UINT64_C(1) << ABSENT_SHIFT | mask_of_group(kv);
}

static uint64_t watch_version(const struct kv *kv, uint32_t db, struct span key)
{
    uint64_t index = kv_store_version(kv, db, key);
    return index == 0 && watches_absence(kv) ? absence_mask(kv, db) ^ kv->index : version_at(kv, db, index);
}

static bool is_unchanged(const struct kv *kv, uint32_t db, struct span key, uint64_t version)
{
    if ((version >> ABSENT_SHIFT & 1) == 0 || !watches_absence(kv))
        return version_at(kv, db, kv_store_version(kv, db, key)) == version;
    struct spot spot = kv_store_find(kv, db, key);
    uint64_t index = version ^ absence_mask(kv, db);
    return spot.entry == NULL && index <= kv->index && !kv_gone_existed_after(kv, &spot, index);
}

uint32_t kv_watched_database(uint64_t version)
{
    return version >> DATABASE_SHIFT & KV_FLAG_DATABASE;
}

bool kv_watched_next(struct span *rest, uint64_t *version, struct span *key)
{
    if (rest->size < KV_WATCHED_HEAD_SIZE)
        return false;
    size_t size = load_u32(rest->data + 8);
    if (size > rest->size - KV_WATCHED_HEAD_SIZE)
        return false;
    *version = load_u64(rest->data);
    *key = span_of(rest->data + KV_WATCHED_HEAD_SIZE, size);
    rest->data += KV_WATCHED_HEAD_SIZE + size;
    rest->size -= KV_WATCHED_HEAD_SIZE + size;
    return true;
}

bool kv_exec_is_whole(struct span watched, struct span rest)
{
    uint64_t version;
    struct span part;
    while (kv_watched_next(&watched, &version, &part))
        ;
    if (watched.size != 0)
        return false;
    struct command command;
    while (argument_next(&rest, &part))
        if (!command_open(part, &command))
            return false;
    return true;
}

bool kv_watched_are_unchanged(const struct kv *kv, struct span watched)
{
    uint64_t version;
    struct span key;
    while (kv_watched_next(&watched, &version, &key))
        if (!is_unchanged(kv, kv->typed ? kv_watched_database(version) : 0, key, version))
            return false;
    return true;
}

void kv_watched_append_versions(const struct kv *kv, struct span watched, struct buffer *out)
{
    struct span key;
    uint8_t bytes[8];
    for (uint64_t version; kv_watched_next(&watched, &version, &key);) {
        store_u64(bytes, watch_version(kv, kv_watched_database(version), key));
        (void)buffer_append(out, bytes, sizeof bytes);
    }
}

/* A message must not be acknowledged unless its copy was put, nor the other way round. And Redis refuses for lack of
 * memory only whole transactions, although a script may return such an error as its result. */
static bool fails_whole(const struct kv_call *call, struct span error)
{
    const struct kv *kv = call->kv;
    if (call->spec->group == GROUP_QUEUES)
        return kv->level == 0 || kv->level >= LEVEL_SHARDS;
    return kv_keeps_exec_whole(kv) && call->spec->group != GROUP_SCRIPTING && span_begins_with(error, "-OOM ");
}

static void stop_if_failed(const struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct span answer = kv_answer_since(call, call->reply_begin); /* an error is always built */
    if (call->spec == NULL || answer.data == NULL || answer.data[0] != '-' || !fails_whole(call, answer) ||
        (driven_manner(kv) & TX_DRIVEN_CALL) != 0)
        return;
    char error[sizeof kv->meter.error] = "";
    size_t size = answer.size - strlen("-\r\n");
    memcpy(error, answer.data + 1, size < sizeof error ? size : sizeof error - 1);
    kv_meter_stop(kv, error);
}

void kv_exec_commands(struct kv_call *call, struct span commands)
{
    struct span bytes;
    struct command command;
    uint64_t longest = 0;
    for (uint32_t place = 1; argument_next(&commands, &bytes) && command_next(&bytes, &command); place++) {
        if (!kv_meter_goes_on(call->kv))
            return;
        uint64_t work_before = call->kv->pool.usage.work;
        struct kv_call inner = *call;
        inner.nested = true;
        inner.room_end = SIZE_MAX; /* the answer is judged as a whole */
        inner.random = hash_mix(call->random, place);
        kv_execute(&inner, &command);
        stop_if_failed(&inner);
        kv_meter_forgive(&inner, work_before, &longest);
        (void)kv_answer_skips(call, 0); /* many short values add up too */
    }
}

/* Its work, the memory that it takes and its answer are all small multiples of its own size. */
static bool is_plain(const struct kv *kv, const struct command *command)
{
    switch (command->op) {
    case OP_SET:
        for (struct span rest = command->arguments, word; command->argc > 2 && argument_next(&rest, &word);)
            if (kv_argument_is(word, "GET") ||
                (kv_has_redis_8(kv) && (kv_argument_is(word, "IFDEQ") || kv_argument_is(word, "IFDNE"))))
                return false;
        return true;
        // clang-format off
    case OP_SETEX: case OP_PSETEX: case OP_SETNX: case OP_MSET: case OP_INCR: case OP_INCRBY: case OP_DECR:
    case OP_DECRBY: case OP_DEL: case OP_UNLINK: case OP_EXISTS: case OP_EXPIRE: case OP_PEXPIRE: case OP_EXPIREAT:
    case OP_PEXPIREAT: case OP_HSET: case OP_HMSET: case OP_HINCRBY: case OP_HDEL: case OP_LPUSH: case OP_RPUSH:
    case OP_LTRIM: case OP_SADD: case OP_SREM: case OP_ZADD: case OP_ZINCRBY: case OP_ZREM:
        // clang-format on
        return true;
    default:
        return false;
    }
}

/* Most transactions cannot pass any limit, and those are spared the cost of noting how to undo them. */
static bool may_be_stopped(const struct kv_call *call, struct span commands)
{
    const struct kv *kv = call->kv;
    enum { GROWTH = 16 }; /* of the bytes of a plain command when they become data, at most */
    uint64_t growth = 0;
    struct command command;
    for (struct span bytes; argument_next(&commands, &bytes) && command_next(&bytes, &command);) {
        if (!is_plain(kv, &command))
            return true;
        growth += (command_of_service(command.op)->flags & CMD_DENYOOM) != 0 ? GROWTH * command.whole.size : 0;
    }
    return !kv_meter_has_room(kv, growth) ||
           (kv_keeps_exec_whole(kv) && growth > 0 && kv->bytes + growth > kv_call_data_max(call));
}

static bool has_script(struct span commands)
{
    struct command command;
    for (struct span bytes; argument_next(&commands, &bytes) && command_next(&bytes, &command);) {
        const struct command_spec *spec = command_by_op(command.op);
        if (spec != NULL && spec->group == GROUP_SCRIPTING)
            return true;
    }
    return false;
}

void kv_exec(struct kv_call *call)
{
    struct span watched = kv_call_next(call);
    if (call->argc == 0 || !kv_exec_is_whole(watched, call->rest)) {
        kv_call_error(call, "ERR malformed transaction");
        return;
    }
    if (!kv_watched_are_unchanged(call->kv, watched)) {
        (void)reply_null(call->reply);
        return;
    }
    struct kv *kv = call->kv;
    bool undoable = kv->meter.running && (kv_hold_counts(kv) || may_be_stopped(call, call->rest));
    if (undoable)
        kv_undo_begin(kv);
    else
        kv_meter_stand_down(kv);
    if (undoable && has_script(call->rest))
        kv_meter_begin_scripts(kv);
    if (undoable && kv->answer.awaited && call->built_max > call->room_end)
        call->built_max = call->room_end; /* a longer answer is refused below */
    (void)reply_array(call->reply, call->argc - 1);
    kv_exec_commands(call, call->rest);
    if (!undoable)
        return;
    bool stopped = kv->meter.end != METER_GOES_ON;
    bool kept = !stopped && kv_answer_fits(call);
    kv_undo_end(kv, kept);
    kv->change_counted &= kept;
    if (stopped)
        (void)kv_call_failed(call, kv->meter.error);
}

/* An index since which the key has not existed, or at which it got the deadline that has passed. */
static uint64_t absent_since(const struct kv *kv, const struct spot *spot)
{
    uint64_t index = kv->removals.by_hash[spot->hash % KV_REMOVAL_PLACES];
    if (spot->block != NULL && spot->block->version > index)
        index = spot->block->version;
    return kv->removals.any > index ? kv->removals.any : index;
}

void kv_watch(struct kv_call *call)
{
    bool tells_absence = call->read && (call->command->flags & KV_FLAG_ABSENCE) != 0;
    (void)reply_array(call->reply, call->argc);
    for (uint32_t i = 0; i < call->argc; i++) {
        struct spot spot = kv_store_find(call->kv, call->db, kv_call_next(call));
        uint64_t version = watch_version(call->kv, call->db, spot.key);
        if (tells_absence && spot.entry == NULL)
            version = version_at(call->kv, call->db, UINT64_C(1) << ABSENT_SHIFT | absent_since(call->kv, &spot));
        kv_call_count(call, (int64_t)version);
    }
}
