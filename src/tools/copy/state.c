/* The keys of all groups as one state (state.h). */
#include "tools/copy/state.h"

#include "base/array.h"
#include "base/panic.h"
#include "service/kv/kv_import.h"
#include "service/kv/lock/kv_lock.h"
#include "service/kv/script/script_rows.h"
#include "tools/copy/copy_internal.h"
#include "tools/copy/difference.h"

/* ---- sets of keys ---- */

void key_set_init(struct key_set *set)
{
    *set = (struct key_set){};
    intern_init(&set->names, moving_heap());
}

void key_set_free(struct key_set *set)
{
    intern_free(&set->names);
    buffer_free(&set->scratch);
}

static struct span name_in(struct key_set *set, uint32_t db, struct span key)
{
    set->scratch.size = 0;
    moving_append(&set->scratch, span_of(&(uint8_t){(uint8_t)db}, 1));
    moving_append(&set->scratch, key);
    return buffer_span(&set->scratch);
}

uint32_t key_set_add(struct key_set *set, uint32_t db, struct span key)
{
    uint32_t id = intern_id(&set->names, name_in(set, db, key));
    moving_require_memory(id != INTERN_NONE);
    return id;
}

static uint32_t key_set_find(struct key_set *set, uint32_t db, struct span key)
{
    return set->names.count > 0 ? intern_find(&set->names, name_in(set, db, key)) : INTERN_NONE;
}

static struct key_change key_set_at(const struct key_set *set, uint32_t id)
{
    struct span name = intern_span(&set->names, id);
    invariant(name.size > 0, "COPY-3 the name of a key begins with its database");
    return (struct key_change){.db = name.data[0], .key = span_of(name.data + 1, name.size - 1)};
}

void state_note_key(void *copy, uint32_t db, struct span key)
{
    if ((((struct copy *)copy)->replaced >> db & 1) == 0)
        (void)key_set_add(&((struct copy *)copy)->changed, db, key);
}

void state_note_database(void *copy, uint32_t db)
{
    ((struct copy *)copy)->replaced |= 1u << db;
}

/* ---- one group ---- */

/* NULL: it is empty. */
static const struct database *database_of(const struct copied *group, enum side side, uint32_t db)
{
    const struct kv_checkpoint *checkpoint = &group->kv->checkpoint;
    if (side == SIDE_LIVE)
        return group->kv->databases[db];
    invariant(checkpoint->running && checkpoint->part == 0, "COPY-2 a held state is never given up");
    return db < checkpoint->part_count ? checkpoint->parts[db].database : nullptr;
}

static bool belongs(const struct copied *group, enum side side, const struct entry *entry)
{
    return entry != nullptr && (side == SIDE_LIVE || entry->version <= group->kv->checkpoint.index);
}

/* Whether or not the group owns it. */
static struct value stored_value(const struct copied *group, enum side side, uint32_t db, struct span key)
{
    const struct database *database = database_of(group, side, db);
    if (database == nullptr)
        return (struct value){};
    uint64_t hash = kv_table_hash(database->table, key);
    const struct entry *entry = kv_table_find(database->table, hash, key);
    if (!belongs(group, side, entry))
        entry = side == SIDE_HELD && database->saved != nullptr ? kv_table_find(database->saved->table, hash, key)
                                                                : nullptr;
    return (struct value){group->kv, entry};
}

struct stored_walk {
    const struct copied *group;
    enum side side;
    const struct table *table, *next_table;
    struct table_cursor cursor;
};

static void walk_table(struct stored_walk *walk, const struct table *table)
{
    walk->table = table;
    if (table != nullptr)
        kv_table_seek(table, 0, &walk->cursor);
}

static struct stored_walk stored_walk(const struct copied *group, enum side side, uint32_t db)
{
    const struct database *database = group->sides[side].is_in ? database_of(group, side, db) : nullptr;
    struct stored_walk walk = {.group = group, .side = side};
    if (database != nullptr && side == SIDE_HELD && database->saved != nullptr)
        walk.next_table = database->saved->table;
    walk_table(&walk, database != nullptr ? database->table : nullptr);
    return walk;
}

static const struct entry *stored_next(struct stored_walk *walk)
{
    while (walk->table != nullptr) {
        const struct entry *entry = kv_table_next(walk->table, &walk->cursor);
        if (entry != nullptr)
            kv_table_fetch_value_ahead(walk->table, &walk->cursor);
        if (belongs(walk->group, walk->side, entry))
            return entry;
        if (entry == nullptr) {
            walk_table(walk, walk->next_table);
            walk->next_table = nullptr;
        }
    }
    return nullptr;
}

/* ---- owners ---- */

static bool owns_by_slot(struct state state, const struct copied *group, struct span key, uint32_t slot)
{
    return group->sides[state.side].is_in && (group->number == 0 || group->kv->spec->is_shard) &&
           kv_shard_has(&group->sides[state.side].shard, key, slot);
}

/* A slice that its giver has given up is the receiver's, which has sealed it and has yet to hear of that. */
static const struct copied *owner_of(struct state state, struct span key)
{
    struct copy *copy = state.copy;
    const struct directory *directory = &copy->sides[state.side].directory;
    if (directory->count == 0)
        return copy->groups[0];
    const struct directory_group *listed = directory_owner(directory, key);
    if (listed != nullptr)
        return copy_group(copy, listed->number);
    uint32_t slot = slot_of_key(key);
    for (uint32_t tried = 0, place = copy->owners[slot] % copy->count; tried < copy->count; tried++) {
        if (owns_by_slot(state, copy->groups[place], key, slot))
            return copy->groups[copy->owners[slot] = (uint16_t)place];
        place = (place + 1) % copy->count;
    }
    for (uint32_t i = 0; i < copy->count; i++) {
        const struct kv_transfer *transfer = &copy->groups[i]->sides[state.side].shard.transfer;
        if (copy->groups[i]->sides[state.side].is_in && transfer->phase == SLICE_SEALED &&
            transfer_slice_has(transfer, key, slot))
            return copy->groups[i];
    }
    moving_fail("no shard owns the key %s; this is a fault of lockstep, so please report it", moving_quoted(key));
}

struct value state_find(struct state state, uint32_t db, struct span key)
{
    if (state.copy == nullptr)
        return (struct value){};
    struct copy_side *side = &state.copy->sides[state.side];
    uint32_t late = key_set_find(&side->late_keys, db, key);
    if (late != INTERN_NONE)
        return side->late_values[late];
    const struct copied *owner = owner_of(state, key);
    return owner != nullptr ? stored_value(owner, state.side, db, key) : (struct value){};
}

/* ---- transactions ---- */

/* It outlasts the transaction. */
static struct entry *entry_of(struct kv *kv, const struct tx_write *write)
{
    struct entry *entry = write->kind == TX_WRITE_ENTRY ? kv_detached_copy(kv, write->entry)
                                                        : kv_detached_string(kv, write->string, write->deadline_ms);
    moving_require_memory(entry != nullptr);
    return entry;
}

static void free_value(struct value value)
{
    if (value.entry != nullptr)
        entry_free(&value.kv->pool, (struct entry *)(uintptr_t)value.entry);
}

struct settling {
    struct copy_side *side;
    struct kv *kv;
};

static void take_late_write(void *context, const struct tx_write *write)
{
    const struct settling *settling = context;
    struct copy_side *side = settling->side;
    uint32_t count = side->late_keys.names.count, id = key_set_add(&side->late_keys, write->db, write->key);
    moving_require_memory(array_reserve(moving_heap(), &side->late_values, &side->late_capacity, id + 1));
    if (id < count)
        free_value(side->late_values[id]);
    side->late_values[id] = (struct value){settling->kv,
                                           write->kind != TX_WRITE_DELETES ? entry_of(settling->kv, write) : nullptr};
}

void state_drop_late_writes(struct copy_side *side)
{
    for (uint32_t id = 0; id < side->late_keys.names.count; id++)
        free_value(side->late_values[id]);
    intern_clear(&side->late_keys.names);
}

bool state_settle(struct copy *copy)
{
    struct copy_side *live = &copy->sides[SIDE_LIVE];
    struct buffer commits = {.heap = moving_heap()};
    bool is_whole = true;
    state_drop_late_writes(live);
    live->is_of_import = false;
    for (struct copied **group = copy->groups; group < copy->groups + copy->count; group++) {
        if (!(*group)->sides[SIDE_LIVE].is_in)
            continue;
        (*group)->sides[SIDE_LIVE].shard = (*group)->kv->shard;
        live->is_of_import |= kv_import_is_unfinished((*group)->kv);
        moving_require_memory(tx_list_commits((*group)->kv, &commits));
    }
    for (struct copied **group = copy->groups; commits.size > 0 && group < copy->groups + copy->count; group++)
        if ((*group)->sides[SIDE_LIVE].is_in)
            is_whole &= tx_list_writes((*group)->kv, buffer_span(&commits), take_late_write,
                                       &(struct settling){live, (*group)->kv});
    buffer_free(&commits);
    return is_whole;
}

/* ---- changes ---- */

struct comparing {
    struct state old, new;
    const struct change_visitor *visitor;
    uint64_t walked;
};

static void visit(struct comparing *comparing, const struct key_change *change)
{
    enum { PROGRESS_KEYS = 1024 };
    if (values_differ(change->old, change->new))
        comparing->visitor->key(comparing->visitor->context, change);
    (void)value_relieve(change->old);
    (void)value_relieve(change->new);
    if (++comparing->walked % PROGRESS_KEYS == 0 && moving_progress_due())
        moving_say("%s: %" PRIu64 " keys so far", comparing->visitor->doing, comparing->walked);
}

/* `value` is the key's in one of the two states. A key that both have is visited from the new one. */
static void visit_from(struct comparing *comparing, bool is_old, struct key_change change, struct value value)
{
    change.old = is_old ? value : state_find(comparing->old, change.db, change.key);
    change.new = is_old ? state_find(comparing->new, change.db, change.key) : value;
    if (value.entry != nullptr && (!is_old || change.new.entry == nullptr))
        visit(comparing, &change);
}

static void walk_database(struct comparing *comparing, bool is_old, uint32_t db)
{
    const struct state state = is_old ? comparing->old : comparing->new;
    if (state.copy == nullptr)
        return;
    struct copy_side *side = &state.copy->sides[state.side];
    for (struct copied **group = state.copy->groups; group < state.copy->groups + state.copy->count; group++) {
        struct stored_walk walk = stored_walk(*group, state.side, db);
        for (const struct entry *entry; (entry = stored_next(&walk)) != nullptr;) {
            const struct key_change change = {.db = db, .key = entry_key(entry)};
            if (owner_of(state, change.key) == *group && key_set_find(&side->late_keys, db, change.key) == INTERN_NONE)
                visit_from(comparing, is_old, change, (struct value){(*group)->kv, entry});
        }
    }
    for (uint32_t id = 0; id < side->late_keys.names.count; id++)
        if (key_set_at(&side->late_keys, id).db == db)
            visit_from(comparing, is_old, key_set_at(&side->late_keys, id), side->late_values[id]);
}

/* Has every group that had keys in it replaced that database? */
static bool is_flushed(const struct copy *copy, uint32_t db)
{
    bool had_keys = false;
    for (struct copied *const *group = copy->groups; group < copy->groups + copy->count; group++) {
        struct stored_walk walk = stored_walk(*group, SIDE_HELD, db);
        if (stored_next(&walk) == nullptr)
            continue;
        if (database_of(*group, SIDE_HELD, db) == database_of(*group, SIDE_LIVE, db))
            return false;
        had_keys = true;
    }
    return had_keys;
}

static void compare_database(struct comparing *comparing, uint32_t db)
{
    const struct state old = comparing->old;
    if (old.copy == comparing->new.copy && comparing->visitor->flush != nullptr &&is_flushed(old.copy, db)) {
        comparing->visitor->flush(comparing->visitor->context, db);
        comparing->old.copy = nullptr;
    }
    walk_database(comparing, true, db);
    walk_database(comparing, false, db);
    comparing->old = old;
}

/* A group that has come or gone has not told of all its changes. One with a prefix may also have hidden keys. */
static void note_untold_changes(struct copy *copy)
{
    const struct directory *held = &copy->sides[SIDE_HELD].directory, *live = &copy->sides[SIDE_LIVE].directory;
    for (const struct directory_group *group = held->groups; group < held->groups + held->count; group++)
        if (group->prefix_size > 0 && directory_find_number(live, group->number) == nullptr)
            copy->replaced = UINT32_MAX;
    for (struct copied **group = copy->groups; group < copy->groups + copy->count; group++) {
        enum side side = (*group)->sides[SIDE_HELD].is_in ? SIDE_HELD : SIDE_LIVE;
        for (uint32_t db = 0; db < KV_DATABASES && (*group)->sides[SIDE_HELD].is_in != (*group)->sides[SIDE_LIVE].is_in;
             db++) {
            struct stored_walk walk = stored_walk(*group, side, db);
            for (const struct entry *entry; (entry = stored_next(&walk)) != nullptr;)
                state_note_key(copy, db, entry_key(entry));
        }
    }
    for (struct copy_side *side = copy->sides; side < copy->sides + SIDE_COUNT; side++)
        for (uint32_t id = 0; id < side->late_keys.names.count; id++)
            state_note_key(copy, key_set_at(&side->late_keys, id).db, key_set_at(&side->late_keys, id).key);
}

/* A key that expires while it changes its shard may be deleted by the receiver before that owns it, and by the giver
 * afterwards. Neither is a change of the owner's, so the second stands for one. */
static struct value expired_in_transfer(const struct copy *copy, const struct key_change *change)
{
    for (struct copied *const *group = copy->groups; group < copy->groups + copy->count; group++) {
        if (!(*group)->sides[SIDE_HELD].is_in || !kv_shard_has_hidden_keys(&(*group)->sides[SIDE_HELD].shard))
            continue;
        const struct value value = stored_value(*group, SIDE_HELD, change->db, change->key);
        if (value.entry != nullptr && entry_deadline_ms(value.entry) != KV_NEVER)
            return value;
    }
    return (struct value){};
}

void state_changes(struct state old, struct state new, const struct change_visitor *visitor)
{
    struct comparing comparing = {old, new, .visitor = visitor};
    struct copy *copy = old.copy == new.copy ? new.copy : nullptr;
    if (copy != nullptr)
        note_untold_changes(copy);
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        if (copy == nullptr || (copy->replaced >> db & 1) != 0)
            compare_database(&comparing, db);
    for (uint32_t id = 0; copy != nullptr && id < copy->changed.names.count; id++) {
        struct key_change change = key_set_at(&copy->changed, id);
        if ((copy->replaced >> change.db & 1) != 0)
            continue;
        change.old = state_find(old, change.db, change.key);
        change.new = state_find(new, change.db, change.key);
        if (change.old.entry == nullptr && change.new.entry == nullptr)
            change.old = expired_in_transfer(copy, &change);
        visit(&comparing, &change);
    }
}

/* ---- the rest ---- */

struct position state_position(struct state state)
{
    return state.copy->sides[state.side].position;
}

int64_t state_time_ns(struct state state)
{
    return state.copy->sides[state.side].time_ns;
}

bool state_is_of_import(struct state state)
{
    return state.copy->sides[state.side].is_of_import;
}

struct items state_libraries(struct state state)
{
    const struct value row = stored_value(state.copy->groups[0], state.side, KV_OWN, span_string(SCRIPT_LIBRARIES));
    return entry_items_view(row.kv, row.entry);
}

bool state_find_lock(struct state state, struct span *name)
{
    for (struct copied **group = state.copy->groups; group < state.copy->groups + state.copy->count; group++) {
        if (!(*group)->sides[state.side].is_in || (*group)->kv->lease_due_ns == SERVICE_NO_TICK)
            continue;
        struct stored_walk walk = stored_walk(*group, state.side, KV_OWN);
        for (const struct entry *entry; (entry = stored_next(&walk)) != nullptr;)
            if (kv_lock_name_in(entry_key(entry), name))
                return true;
    }
    return false;
}

const char *state_next_lacking_group(struct state state, uint32_t *place)
{
    const struct directory *directory = &state.copy->sides[state.side].directory;
    while (*place < directory->count) {
        const struct directory_group *group = &directory->groups[(*place)++];
        if (group->prefix_size > 0 && copy_group(state.copy, group->number) == nullptr)
            return group->name;
    }
    return nullptr;
}
