/* Keys, their past versions and the history of changes (names_state.h).
 *
 * A version is stored once: in KEYS while it is the present one, and afterwards in PAST, under the change that ended
 * it. So the version before some change is the first one in PAST that ended with that change or later, or else the
 * present one, provided that it had been written by then. Deletions need no tombstones. */
#include "base/panic.h"
#include "contract/level.h"
#include "service/names/names_state.h"

enum {
    CHANGE_SIZE = 12,
    PAST_SUFFIX_SIZE = 2 + CHANGE_SIZE,
    RECORD_HEAD_MAX = 40,
    ITEM_EXTRA_MAX = 32, /* more than a row counts for an item beside its key and value */
    SWEEP_CHANGES = 512,
    KEY_WORK = 128, /* of a look at a key of KEYS, in the bytes by which a step is measured */
    PAST_KEY_WORK = 256,
};

static uint8_t *room_in(struct buffer *buffer, size_t size)
{
    buffer_clear(buffer);
    uint8_t *to = buffer_grow(buffer, size);
    invariant(to != NULL, "NAMES the heap has the room that the bound leaves (is ulimit -v too low?)");
    return to;
}

/* ---- records ---- */

static uint8_t *put_number(uint8_t *to, int64_t number)
{
    uint64_t rest = (uint64_t)number;
    for (; rest >= 0x80; rest >>= 7)
        *to++ = (uint8_t)(rest | 0x80);
    *to++ = (uint8_t)rest;
    return to;
}

static int64_t take_number(struct span *rest)
{
    uint64_t number = 0;
    const uint8_t *byte;
    for (unsigned shift = 0; shift < 64 && (byte = span_take(rest, 1)) != NULL; shift += 7) {
        number |= (uint64_t)(*byte & 0x7f) << shift;
        if (*byte < 0x80)
            break;
    }
    return (int64_t)number;
}

struct names_kv names_kv_of(struct span key, struct span record)
{
    struct names_kv kv = {.key = key};
    kv.create_revision = take_number(&record);
    kv.mod_revision = take_number(&record);
    kv.version = take_number(&record);
    kv.lease = take_number(&record);
    kv.value = record;
    return kv;
}

static struct span record_of(struct names *names, const struct names_kv *kv)
{
    uint8_t *start = room_in(&names->record, RECORD_HEAD_MAX + kv->value.size);
    uint8_t *to = put_number(put_number(start, kv->create_revision), kv->mod_revision);
    to = put_number(put_number(to, kv->version), kv->lease);
    if (kv->value.size > 0)
        memcpy(to, kv->value.data, kv->value.size);
    return span_of(start, (size_t)(to - start) + kv->value.size);
}

/* ---- keys of PAST ----
 *
 * A zero byte of the key is followed by a 1, and the key ends with two zeros. That keeps the order of keys, whatever
 * comes behind them. */

static size_t zeros_in(struct span key)
{
    size_t zeros = 0;
    if (key.size > 0 && memchr(key.data, 0, key.size) != NULL)
        for (size_t i = 0; i < key.size; i++)
            zeros += key.data[i] == 0;
    return zeros;
}

static struct item_key change_key(int64_t revision, uint32_t number)
{
    struct item_key key = names_number_key(revision);
    item_key_add(&key, number, 4);
    return key;
}

/* Valid until the next call. */
static struct item_key past_key(struct names *names, struct span key, int64_t revision, uint32_t number)
{
    size_t zeros = zeros_in(key);
    uint8_t *to = room_in(&names->sought, key.size + zeros + PAST_SUFFIX_SIZE);
    if (zeros == 0 && key.size > 0) {
        memcpy(to, key.data, key.size);
        to += key.size;
    }
    for (size_t i = 0; zeros > 0 && i < key.size; i++)
        if ((*to++ = key.data[i]) == 0)
            *to++ = 1;
    to[0] = to[1] = 0;
    const struct item_key change = change_key(revision, number);
    memcpy(to + 2, change.head, CHANGE_SIZE);
    return (struct item_key){.tail = buffer_span(&names->sought)};
}

static struct span escaped_part(struct span stored)
{
    return span_of(stored.data, stored.size > PAST_SUFFIX_SIZE ? stored.size - PAST_SUFFIX_SIZE : 0);
}

/* Valid until the next call. */
static struct span plain_key(struct names *names, struct span stored)
{
    struct span escaped = escaped_part(stored);
    if (zeros_in(escaped) == 0)
        return escaped;
    uint8_t *to = room_in(&names->plain_key, escaped.size);
    size_t size = 0;
    for (size_t i = 0; i < escaped.size; i += escaped.data[i] == 0 ? 2 : 1)
        to[size++] = escaped.data[i];
    return span_of(to, size);
}

/* ---- reading ---- */

static uint64_t rank_of(const struct items *row, struct item_key key)
{
    uint64_t rank;
    (void)items_search(row, &key, &rank, NULL);
    return rank;
}

static bool is_endless(struct span end)
{
    return end.size == 1 && end.data[0] == 0;
}

static struct ranks ranks_from(uint64_t first, uint64_t end)
{
    return (struct ranks){first, end > first ? end : first};
}

struct ranks names_ranks(struct names *names, struct span key, struct span end)
{
    const struct items *keys = names_row(names, ROW_KEYS);
    uint64_t first;
    bool found = items_search(keys, &(struct item_key){.tail = key}, &first, NULL);
    if (end.size == 0)
        return ranks_from(first, first + found);
    return ranks_from(first, is_endless(end) ? items_count(keys) : rank_of(keys, (struct item_key){.tail = end}));
}

static struct ranks past_ranks(struct names *names, struct span key, struct span end)
{
    const struct items *past = names_row(names, ROW_PAST);
    uint64_t first = rank_of(past, past_key(names, key, 0, 0));
    if (end.size == 0)
        return ranks_from(first, rank_of(past, past_key(names, key, -1, UINT32_MAX)));
    return ranks_from(first, is_endless(end) ? items_count(past) : rank_of(past, past_key(names, end, 0, 0)));
}

uint64_t names_history_rank(struct names *names, int64_t revision)
{
    return rank_of(names_row(names, ROW_HISTORY), names_number_key(revision > 0 ? revision : 0));
}

uint64_t names_change_rank(struct names *names, struct names_moment moment, struct span key)
{
    struct item_key sought = change_key(moment.revision, moment.number);
    sought.tail = key;
    return rank_of(names_row(names, ROW_HISTORY), sought);
}

struct names_change names_change_of(struct item item)
{
    const uint8_t *kind = span_take(&item.value, 1);
    bool is_shared = item.key.size > CHANGE_SIZE;
    return (struct names_change){
        .moment = {(int64_t)item_key_number(item.key, 0, 8), (uint32_t)item_key_number(item.key, 8, 4)},
        .kind = kind != NULL ? (enum change_kind)(*kind) : CHANGE_CREATED,
        .key = is_shared ? span_of(item.key.data + CHANGE_SIZE, item.key.size - CHANGE_SIZE) : item.value,
        .is_shared = is_shared};
}

/* The key may be dead. */
static bool get_stored(struct names *names, struct span key, uint64_t *rank, struct names_kv *out)
{
    struct item item;
    if (!items_search(names_row(names, ROW_KEYS), &(struct item_key){.tail = key}, rank, &item))
        return false;
    *out = names_kv_of(key, item.value);
    return true;
}

bool names_get(struct names *names, struct span key, struct names_kv *out)
{
    uint64_t rank;
    struct names_kv kv;
    if (!get_stored(names, key, &rank, &kv) ||
        names_count_dead(names, (struct ranks){rank, rank + 1}, names_present(names)) > 0)
        return false;
    *out = kv;
    return true;
}

/* The first version of the key that ended with that change or later. */
static bool find_past(struct names *names, struct span key, int64_t revision, uint32_t number, struct item *out)
{
    const struct items *past = names_row(names, ROW_PAST);
    struct item_key sought = past_key(names, key, revision, number);
    uint64_t rank;
    if (items_search(past, &sought, &rank, out))
        return true;
    if (rank == items_count(past))
        return false;
    *out = items_at(past, rank);
    return span_equal(escaped_part(out->key), escaped_part(sought.tail));
}

bool names_get_before(struct names *names, struct span key, int64_t revision, uint32_t number, struct names_kv *out)
{
    struct item item;
    uint64_t rank;
    if (find_past(names, key, revision, number, &item))
        *out = names_kv_of(key, item.value);
    else if (!get_stored(names, key, &rank, out))
        return false;
    return out->mod_revision < revision || (out->mod_revision == revision && number > 0);
}

static void pass_dead_runs(struct names_walk *walk)
{
    while (walk->keys.rank == walk->dead.first && walk->keys.rank < walk->keys_end) {
        walk->keys = items_from(names_row(walk->names, ROW_KEYS), walk->dead.end);
        walk->dead = names_first_dead(walk->names, (struct ranks){walk->dead.end, walk->keys_end}, walk->moment);
        walk->work += PAST_KEY_WORK;
    }
}

struct names_walk names_walk(struct names *names, struct span key, struct span end, struct names_moment moment)
{
    struct ranks ranks = names_ranks(names, key, end);
    struct names_moment death;
    int64_t lease = names_dead_lease(names, &death);
    struct names_walk walk = {.names = names,
                              .moment = moment,
                              .keys = items_from(names_row(names, ROW_KEYS), ranks.first),
                              .keys_end = ranks.end,
                              .dead = names_first_dead(names, ranks, moment),
                              .dead_lease = lease != 0 && names_is_before(death, moment) ? lease : 0};
    if (names_is_before(moment, names_present(names)))
        walk.past = past_ranks(names, key, end);
    pass_dead_runs(&walk);
    return walk;
}

struct span names_walk_key(const struct names_walk *walk)
{
    struct names *names = walk->names;
    if (walk->past.first >= walk->past.end)
        return items_at(names_row(names, ROW_KEYS), walk->keys.rank).key;
    struct span past = plain_key(names, items_at(names_row(names, ROW_PAST), walk->past.first).key);
    if (walk->keys.rank >= walk->keys_end)
        return past;
    struct span present = items_at(names_row(names, ROW_KEYS), walk->keys.rank).key;
    return span_compare(present, past) < 0 ? present : past;
}

/* Takes the lowest key of both rows, and finds the first of its versions that outlived the moment. False: none has. */
static bool take_lowest(struct names_walk *walk, struct names_found *out)
{
    struct names *names = walk->names;
    const struct items *past = names_row(names, ROW_PAST);
    struct items_cursor before = walk->keys;
    bool is_present = walk->keys.rank < walk->keys_end && items_next(&walk->keys, &out->item);
    out->is_past = false;
    if (walk->past.first >= walk->past.end)
        return is_present;
    struct span key = plain_key(names, items_at(past, walk->past.first).key);
    int order = is_present ? span_compare(out->item.key, key) : 1;
    if (order < 0)
        return true;
    if (order > 0)
        walk->keys = before;
    struct item version;
    walk->work += PAST_KEY_WORK;
    out->is_past = find_past(names, key, walk->moment.revision, walk->moment.number, &version);
    if (out->is_past)
        out->item = version;
    uint64_t behind = rank_of(past, past_key(names, key, -1, UINT32_MAX));
    walk->past.first = behind > walk->past.first ? behind : walk->past.first + 1;
    return out->is_past || order == 0;
}

/* For a version that was put in the very revision of the walk's moment. A revision puts a key once at most. */
static bool was_put_before(struct names_walk *walk, const struct names_found *found)
{
    struct names *names = walk->names;
    if (!names_is_before(walk->moment, names_present(names)))
        return true;
    const struct items *history = names_row(names, ROW_HISTORY);
    struct span key = names_found_kv(names, found).key;
    struct items_cursor cursor = items_from(history, names_history_rank(names, walk->moment.revision));
    for (struct item item; items_next(&cursor, &item); walk->work += NAMES_PASSED_BYTES) {
        struct names_change change = names_change_of(item);
        if (!names_is_before(change.moment, walk->moment))
            break;
        if (change.kind != CHANGE_DELETED && span_equal(change.key, key))
            return true;
        change.moment.number++;
        if (change.is_shared)
            cursor = items_from(history, names_change_rank(names, change.moment, (struct span){0}));
    }
    return false;
}

bool names_walk_step(struct names_walk *walk, struct names_found *out)
{
    bool taken = take_lowest(walk, out);
    walk->work += KEY_WORK;
    pass_dead_runs(walk);
    if (!taken)
        return false;
    const struct names_kv kv = names_kv_of(out->item.key, out->item.value);
    if (!out->is_past && walk->dead_lease != 0 && kv.lease == walk->dead_lease)
        return false;
    return kv.mod_revision < walk->moment.revision ||
           (kv.mod_revision == walk->moment.revision && walk->moment.number > 0 && was_put_before(walk, out));
}

bool names_walk_next(struct names_walk *walk, struct names_found *out)
{
    while (!names_walk_is_over(walk))
        if (names_walk_step(walk, out))
            return true;
    return false;
}

struct names_kv names_found_kv(struct names *names, const struct names_found *found)
{
    return names_kv_of(found->is_past ? plain_key(names, found->item.key) : found->item.key, found->item.value);
}

/* ---- writing ---- */

/* What the deletion of a key adds: the escapes and the suffix in PAST, and an item of HISTORY. */
static int64_t deletion_bytes(struct span key)
{
    return (int64_t)(key.size + zeros_in(key)) + PAST_SUFFIX_SIZE + CHANGE_SIZE + 1 + ITEM_EXTRA_MAX;
}

uint64_t names_put_bytes(struct span key, size_t value_size)
{
    uint64_t version = key.size + RECORD_HEAD_MAX + value_size + ITEM_EXTRA_MAX;
    uint64_t attachment = 8 + key.size + ITEM_EXTRA_MAX;
    return version + attachment + 2 * (uint64_t)deletion_bytes(key);
}

static void move_attachment(struct names *names, struct span key, int64_t from, int64_t to)
{
    struct items *attached = names_row(names, ROW_ATTACHED);
    struct item_key old = names_number_key(from), new = names_number_key(to);
    uint64_t rank;
    old.tail = new.tail = key;
    if (from != 0 && items_search(attached, &old, &rank, NULL))
        items_erase(attached, rank, 1);
    if (to != 0 && !items_search(attached, &new, &rank, NULL))
        items_insert(attached, rank, &new, (struct span){0});
}

/* `record` is that of the version that the change replaces or deletes. */
static void keep_past(struct names *names, struct names_moment change, struct span key, struct span record)
{
    struct items *past = names_row(names, ROW_PAST);
    struct item_key sought = past_key(names, key, change.revision, change.number);
    items_insert(past, rank_of(past, sought), &sought, record);
}

static void note_change(struct names *names, enum change_kind kind, struct span key, struct span ended)
{
    struct items *history = names_row(names, ROW_HISTORY);
    const struct names_moment moment = names_present(names);
    names->changes++;
    if (kind != CHANGE_CREATED)
        keep_past(names, moment, key, ended);
    struct item_key change = change_key(moment.revision, moment.number);
    uint8_t *to = room_in(&names->sought, 1 + key.size);
    to[0] = (uint8_t)kind;
    memcpy(to + 1, key.data, key.size);
    items_insert(history, items_count(history), &change, buffer_span(&names->sought));
}

/* The place of a key in KEYS, and what is there. */
struct spot {
    uint64_t rank;
    bool exists;
    struct span record;
    struct names_kv kv; /* all zero unless it exists */
};

/* For a key that is about to be stored or removed. */
static struct spot spot_of(struct names *names, struct span key)
{
    struct spot spot = {.rank = 0};
    struct item item;
    names_make_way(names, key);
    spot.exists = items_search(names_row(names, ROW_KEYS), &(struct item_key){.tail = key}, &spot.rank, &item);
    if (spot.exists) {
        spot.record = item.value;
        spot.kv = names_kv_of(key, item.value);
    }
    return spot;
}

static void store(struct names *names, const struct spot *spot, const struct names_kv *kv)
{
    struct items *keys = names_row(names, ROW_KEYS);
    if (kv->lease != spot->kv.lease)
        move_attachment(names, kv->key, spot->kv.lease, kv->lease);
    if (spot->exists) {
        items_assign(keys, spot->rank, record_of(names, kv));
    } else {
        items_insert(keys, spot->rank, &(struct item_key){.tail = kv->key}, record_of(names, kv));
        names->state.numbers.reserved += deletion_bytes(kv->key);
    }
}

/* For a key that is about to leave KEYS. */
static void release(struct names *names, const struct names_kv *kv)
{
    if (kv->lease != 0)
        move_attachment(names, kv->key, kv->lease, 0);
    names->state.numbers.reserved -= deletion_bytes(kv->key);
}

void names_put(struct names *names, const struct names_put *put)
{
    const struct spot spot = spot_of(names, put->key);
    int64_t revision = names->state.numbers.revision + 1;
    const struct names_kv kv = {.key = put->key,
                                .value = put->ignore_value ? spot.kv.value : put->value,
                                .create_revision = spot.exists ? spot.kv.create_revision : revision,
                                .mod_revision = revision,
                                .version = spot.kv.version + 1,
                                .lease = put->ignore_lease ? spot.kv.lease : put->lease};
    note_change(names, spot.exists ? CHANGE_REPLACED : CHANGE_CREATED, put->key, spot.record);
    store(names, &spot, &kv);
}

void names_delete_now(struct names *names, struct ranks ranks)
{
    struct items *keys = names_row(names, ROW_KEYS);
    struct items_cursor cursor = items_from(keys, ranks.first);
    for (struct item item; cursor.rank < ranks.end && items_next(&cursor, &item);) {
        const struct names_kv kv = names_kv_of(item.key, item.value);
        note_change(names, CHANGE_DELETED, item.key, item.value);
        release(names, &kv);
    }
    items_erase(keys, ranks.first, ranks.end - ranks.first);
}

void names_move_dead(struct names *names, struct ranks ranks, struct names_moment death)
{
    static const uint8_t kind = CHANGE_DELETED;
    struct items *keys = names_row(names, ROW_KEYS), *history = names_row(names, ROW_HISTORY);
    struct items_cursor cursor = items_from(keys, ranks.first);
    for (struct item item; cursor.rank < ranks.end && items_next(&cursor, &item);) {
        const struct names_kv kv = names_kv_of(item.key, item.value);
        struct item_key change = change_key(death.revision, death.number);
        change.tail = item.key;
        keep_past(names, death, item.key, item.value);
        items_insert(history, rank_of(history, change), &change, span_of(&kind, 1));
        release(names, &kv);
    }
    items_erase(keys, ranks.first, ranks.end - ranks.first);
}

void names_load_kv(struct names *names, const struct names_kv *kv)
{
    const struct spot spot = spot_of(names, kv->key);
    if (kv->version > 0) {
        store(names, &spot, kv);
    } else if (spot.exists) {
        release(names, &spot.kv);
        items_erase(names_row(names, ROW_KEYS), spot.rank, 1);
    }
}

void names_commit(struct names *names)
{
    names->state.numbers.revision = names_latest(names);
    names->changes = 0;
}

/* ---- compaction ----
 *
 * Versions that ended at or below the revision names_kept can no longer be read. The changes of that revision itself
 * stay in HISTORY, because a watch may begin there. Pending deletions come first, since they still insert into both
 * rows. */

/* A transaction can put a key and then delete it. A watch that begins at that revision needs the version, so the sweep
 * waits there for the next compaction. */
static bool ends_version_of(struct names *names, const struct names_change *change, int64_t kept)
{
    struct names_kv before;
    return change->moment.revision == kept && change->kind == CHANGE_DELETED &&
           (names->store.level == 0 || names->store.level >= LEVEL_BRIEF_VERSIONS) &&
           names_get_before(names, change->key, kept, change->moment.number, &before) && before.mod_revision == kept;
}

bool names_needs_sweep(struct names *names)
{
    const struct names_numbers *numbers = &names->state.numbers;
    const struct items *history = names_row(names, ROW_HISTORY);
    uint64_t count = items_count(history), swept = (uint64_t)numbers->swept;
    if (names_has_pending(names))
        return true;
    int64_t kept = count > 0 && numbers->compacted > 0 ? names_kept(names) : 0;
    if (kept <= 0)
        return false;
    int64_t oldest = (int64_t)item_key_number(items_at(history, 0).key, 0, 8);
    if (oldest != kept)
        return oldest < kept;
    if (swept >= count)
        return false;
    const struct names_change next = names_change_of(items_at(history, swept));
    return next.moment.revision == oldest && !ends_version_of(names, &next, kept);
}

void names_sweep(struct names *names)
{
    if (names_has_pending(names)) {
        names_pending_step(names);
        return;
    }
    struct names_numbers *numbers = &names->state.numbers;
    struct items *past = names_row(names, ROW_PAST), *history = names_row(names, ROW_HISTORY);
    int64_t kept = names_kept(names);
    uint64_t swept = (uint64_t)numbers->swept, end = names_history_rank(names, kept + 1), rank;
    end = end < swept + SWEEP_CHANGES ? end : swept + SWEEP_CHANGES;
    struct items_cursor cursor = items_from(history, swept);
    for (struct item item; swept < end && items_next(&cursor, &item); swept++) {
        const struct names_change change = names_change_of(item);
        if (change.kind == CHANGE_CREATED)
            continue;
        if (ends_version_of(names, &change, kept))
            break;
        struct item_key sought = past_key(names, change.key, change.moment.revision, change.moment.number);
        if (items_search(past, &sought, &rank, NULL))
            items_erase(past, rank, 1);
    }
    uint64_t gone = names_history_rank(names, kept);
    gone = gone < swept ? gone : swept;
    if (gone > 0)
        items_erase(history, 0, gone);
    numbers->swept = (int64_t)(swept - gone);
}
