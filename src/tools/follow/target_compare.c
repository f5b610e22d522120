/* Compares the target with a state, key by key (target_internal.h).
 *
 * Both values are taken apart into the same parts, and the sums of their hashes are compared. So neither the order nor
 * the encoding matters. What Redis' commands cannot set exactly is left out: the times of a stream's consumers and
 * deliveries, a group's count of entries read, and the count that a HyperLogLog caches. */
#include "base/compare.h"
#include "base/hash.h"
#include "tools/common/remote.h"
#include "tools/follow/target_internal.h"

enum { SCAN_COUNT = 1000, BATCH_KEYS = 256, BATCH_BYTES = 4 << 20, EXPIRING_MS = 1000 };

/* ---- digests ---- */

struct digest {
    uint64_t sum, parts;
    int64_t horizon_ms; /* what expires until then is left out */
    uint64_t elements;
    struct buffer group, consumer; /* the last ones of a dump */
};

static uint64_t mix(uint64_t hash, struct span bytes)
{
    return hash_mix(hash, hash_keyed((const uint64_t[2]){}, bytes.data, bytes.size));
}

static uint64_t mix_id(uint64_t hash, struct stream_id id)
{
    return hash_mix(hash_mix(hash, id.ms), id.sequence);
}

static uint64_t hash_of(const struct edit *edit)
{
    const struct rdb_part *part = &edit->part;
    uint64_t hash = mix(mix(mix(part->kind, part->name), part->value), edit->group);
    double score = part->score == 0 ? 0 : part->score;
    switch (part->kind) {
    case PART_ELEMENT:
        return hash_mix(hash, edit->at);
    case PART_SCORED:
        return mix(hash, span_of(&score, sizeof score));
    case PART_FIELD:
        return hash_mix(hash, (uint64_t)earlier(part->deadline_ms, TARGET_FIELD_DEADLINE_MS_MAX));
    case PART_ENTRY:
        return mix_id(hash, part->id);
    case PART_HEAD:
        return mix_id(mix_id(hash_mix(hash, part->head.added), part->head.last), part->head.deleted_max);
    case PART_GROUP:
        return mix_id(hash, part->group.delivered);
    case PART_PENDING:
    case PART_RELEASED:
        return mix_id(hash_mix(hash, part->pending.deliveries), part->pending.id);
    default:
        return hash;
    }
}

static bool add_edit(void *context, const struct edit *edit)
{
    struct digest *digest = context;
    if (edit->part.kind != PART_FIELD || edit->part.deadline_ms > digest->horizon_ms) {
        digest->sum += hash_of(edit);
        digest->parts++;
    }
    return true;
}

static bool add_string(struct digest *digest, struct span string)
{
    enum { HLL_CACHE_AT = 8, HLL_HEAD_SIZE = 16 };
    struct edit edit = {.part = {PART_STRING, .name = string}};
    if (string.size >= HLL_HEAD_SIZE && span_begins_with(string, "HYLL"))
        edit.part = (struct rdb_part){PART_STRING, span_of(string.data, HLL_CACHE_AT),
                                      .value = span_of(string.data + HLL_HEAD_SIZE, string.size - HLL_HEAD_SIZE)};
    return add_edit(digest, &edit);
}

static void remember(struct buffer *buffer, struct span name)
{
    buffer->size = 0;
    moving_append(buffer, name);
}

static bool add_dumped(void *context, const struct rdb_part *part)
{
    struct digest *digest = context;
    struct edit edit = {*part, .at = digest->elements++};
    if (part->kind == PART_STRING)
        return add_string(digest, part->name);
    if (part->kind == PART_GROUP || part->kind == PART_CONSUMER)
        remember(part->kind == PART_GROUP ? &digest->group : &digest->consumer, part->name);
    if (part->kind == PART_CONSUMER || part->kind == PART_PENDING || part->kind == PART_RELEASED)
        edit.group = buffer_span(&digest->group);
    if (part->kind == PART_PENDING)
        edit.part.name = buffer_span(&digest->consumer);
    return part->kind == PART_IDMP || part->kind == PART_IID || add_edit(digest, &edit);
}

/* 0 for a key that is absent, or about to be. */
static uint64_t finish(const struct digest *digest, int64_t deadline_ms)
{
    return digest->parts == 0 || deadline_ms <= digest->horizon_ms ? 0
                                                                   : hash_mix(digest->sum, (uint64_t)deadline_ms) | 1;
}

static uint64_t digest_of_value(struct value value, int64_t horizon_ms)
{
    struct digest digest = {.horizon_ms = horizon_ms};
    if (value.entry == nullptr)
        return 0;
    if (value.entry->type == TYPE_STRING)
        (void)add_string(&digest, entry_string(value.kv, value.entry));
    else
        (void)value_edits((struct value){}, value, add_edit, &digest);
    (void)value_relieve(value);
    return finish(&digest, entry_deadline_ms(value.entry));
}

/* From the answers of DUMP and PEXPIRETIME. A value that lockstep cannot read equals none. */
static uint64_t digest_of_dump(const struct resp_value *dump, const struct resp_value *deadline, int64_t horizon_ms)
{
    enum { UNREADABLE = 2, STAYS = -1 };
    struct digest digest = {.horizon_ms = horizon_ms};
    struct rdb_reader reader;
    if (dump->text == nullptr)
        return 0;
    bool is_read = rdb_open_payload(answer_text(dump), &reader) &&
                   rdb_read_value(&reader, (unsigned)rdb_read_unsigned(&reader, 1),
                                  &(struct rdb_visitor){add_dumped, nullptr, &digest, moving_heap()});
    buffer_free(&digest.group);
    buffer_free(&digest.consumer);
    return is_read ? finish(&digest, deadline->integer == STAYS ? KV_NEVER : deadline->integer) : UNREADABLE;
}

/* ---- keys ---- */

struct comparing {
    struct target *target;
    struct state state;
    bool mends, is_empty;
    struct comparison result;
    struct key_change batch[BATCH_KEYS];
    uint32_t count;
    uint64_t bytes;
};

static void note_difference(struct comparing *comparing, const struct key_change *change, const char *how)
{
    struct target *target = comparing->target;
    if (comparing->result.differences++ == 0)
        (void)snprintf(comparing->result.first, sizeof comparing->result.first, "%s in database %" PRIu32 " %s",
                       moving_quoted(change->key), change->db, how);
    if (comparing->mends && change->new.entry != nullptr) {
        (void)target_write_key(target, change);
        (void)value_relieve(change->new);
    } else if (comparing->mends) {
        target_select(target, change->db);
        requests_add(&target->writes, "UNLINK %b", change->key);
        target_divide(target);
    }
}

/* NULL: they are the same. */
static const char *read_difference(struct target *target, const struct key_change *change)
{
    struct resp_value dump, deadline;
    if (target_read(target, &dump) && resp_value_is_error(&dump))
        moving_fail("%s refuses DUMP: %s", source_address(target->server), dump.text);
    if (target_read(target, &deadline) && resp_value_is_error(&deadline))
        moving_fail("%s refuses PEXPIRETIME: %s", source_address(target->server), deadline.text);
    int64_t horizon_ms = target_now_ms(target) + EXPIRING_MS;
    uint64_t theirs = digest_of_dump(&dump, &deadline, horizon_ms), ours = digest_of_value(change->new, horizon_ms);
    resp_value_free(&dump);
    resp_value_free(&deadline);
    return theirs == ours ? nullptr
           : theirs == 0  ? "is only in the cluster"
           : ours == 0    ? "is only in the target"
                          : "differs";
}

/* Its keys are of one database. */
static void compare_batch(struct comparing *comparing)
{
    struct target *target = comparing->target;
    const char *differences[BATCH_KEYS];
    uint32_t count = comparing->count;
    comparing->bytes = comparing->count = 0;
    if (count == 0)
        return;
    requests_add(&target->questions, "SELECT %d", (int64_t)comparing->batch->db);
    (void)target_ask(target, nullptr);
    for (uint32_t i = 0; i < count; i++) {
        requests_add(&target->questions, "DUMP %b", comparing->batch[i].key);
        requests_add(&target->questions, "PEXPIRETIME %b", comparing->batch[i].key);
    }
    (void)target_send(target, &target->questions);
    for (uint32_t i = 0; i < count; i++)
        differences[i] = target->client != nullptr ? read_difference(target, &comparing->batch[i]) : nullptr;
    for (uint32_t i = 0; i < count && target->client != nullptr; i++)
        if (differences[i] != nullptr)
            note_difference(comparing, &comparing->batch[i], differences[i]);
}

static void add_to_batch(struct comparing *comparing, const struct key_change *change)
{
    if (comparing->count == BATCH_KEYS || comparing->bytes >= BATCH_BYTES || change->db != comparing->batch->db)
        compare_batch(comparing);
    comparing->batch[comparing->count++] = *change;
    comparing->bytes += change->new.entry != nullptr ? kv_store_charge(change->new.kv, change->new.entry) : 0;
}

static void take_own_key(void *context, const struct key_change *change)
{
    struct comparing *comparing = context;
    if (comparing->target->client == nullptr || target_fit(comparing->target, change, true).entry == nullptr)
        return;
    comparing->result.keys++;
    if (comparing->is_empty)
        note_difference(comparing, change, "is only in the cluster");
    else
        add_to_batch(comparing, change);
}

static void take_their_keys(struct comparing *comparing, uint32_t db, const struct resp_value *keys)
{
    for (size_t i = 0; i < keys->count; i++) {
        struct key_change change = {.db = db, .key = answer_text(&keys->items[i])};
        change.old = state_find(comparing->state, db, change.key);
        if (target_fit(comparing->target, &change, false).entry == nullptr &&
            (db != 0 || !span_equal(change.key, span_string(TARGET_MARK))))
            add_to_batch(comparing, &(struct key_change){.db = db, .key = change.key});
    }
    compare_batch(comparing);
}

static void scan_database(struct comparing *comparing, uint32_t db)
{
    struct target *target = comparing->target;
    char cursor[32] = "0";
    uint64_t scanned = 0;
    do {
        struct resp_value answer;
        requests_add(&target->questions, "SELECT %d", (int64_t)db);
        requests_add(&target->questions, "SCAN %b COUNT %d", span_string(cursor), (int64_t)SCAN_COUNT);
        if (!target_ask(target, &answer))
            return;
        if (answer.count != 2 || answer.items[0].text == nullptr)
            moving_fail("%s does not answer SCAN as Redis does", source_address(target->server));
        (void)snprintf(cursor, sizeof cursor, "%s", answer.items[0].text);
        take_their_keys(comparing, db, &answer.items[1]);
        scanned += answer.items[1].count;
        resp_value_free(&answer);
        if (moving_progress_due())
            moving_say("reading the target's database %" PRIu32 ": %" PRIu64 " keys so far", db, scanned);
    } while (strcmp(cursor, "0") != 0);
}

/* ---- functions ---- */

uint64_t libraries_digest(struct state state)
{
    const struct items row = state_libraries(state);
    struct items_cursor cursor = items_from(&row, 0);
    uint64_t sum = 0;
    for (struct item library; items_next(&cursor, &library);)
        sum += mix(0, library.value);
    return sum;
}

static void compare_libraries(struct comparing *comparing)
{
    struct resp_value libraries;
    uint64_t sum = 0;
    requests_add(&comparing->target->questions, "FUNCTION LIST WITHCODE");
    (void)target_ask(comparing->target, &libraries);
    for (size_t i = 0; i < libraries.count; i++)
        for (size_t at = 0; at + 1 < libraries.items[i].count; at += 2)
            if (span_equal(answer_text(&libraries.items[i].items[at]), span_string("library_code")))
                sum += mix(0, answer_text(&libraries.items[i].items[at + 1]));
    resp_value_free(&libraries);
    if (sum == libraries_digest(comparing->state))
        return;
    if (comparing->result.differences++ == 0)
        (void)snprintf(comparing->result.first, sizeof comparing->result.first, "the libraries of functions differ");
    if (comparing->mends)
        target_write_libraries(comparing->target, comparing->state);
}

struct comparison target_compare(struct target *target, struct state state, bool mends)
{
    struct comparing comparing = {target, state, mends, .is_empty = target->known.is_empty};
    for (uint32_t db = 0; db < target->kind.databases && !comparing.is_empty; db++)
        scan_database(&comparing, db);
    state_changes((struct state){}, state,
                  &(struct change_visitor){nullptr, take_own_key, &comparing, mends ? "copying" : "comparing"});
    compare_batch(&comparing);
    compare_libraries(&comparing);
    return comparing.result;
}
