/* The workspace of a step. Commands do not know of it: empty databases stand in for the real ones, and a key is copied
 * there when it is first looked for. So a step that meets a lock half-way has changed nothing.
 *
 * A command over keys of several groups runs in one of them, whose workspace has the others' values as *guests*. Those
 * travel as DUMP writes them, or between shards as loans (tx_loan.h). */
#include "base/panic.h"
#include "service/directory/directory.h"
#include "service/kv/dump/kv_dump.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/kv_exec.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/shard/kv_claims.h"
#include "service/kv/tx/tx_ablation.h"
#include "service/kv/tx/tx_driven.h"
#include "service/kv/tx/tx_excerpt.h"
#include "service/kv/tx/tx_loan.h"

enum {
    COPIES = 4,      /* of a string: here, as a draft, as the value, and for a checkpoint; of a name, in rows */
    KEY_ROOM = 256,  /* beside those */
    NAMES_SHARE = 8, /* of the limit of the data: SORT and scripts can make up any number of names */
    LONG_QUEUE_BYTES = 16 << 10,
};

static const char TOO_MUCH_TRAVELS[] = "ERR the values that must travel between groups are larger than the limit "
                                       "command_bytes_max; nothing was executed";

struct workspace {
    const struct tx_step *step;
    struct database *real[KV_DATABASES]; /* NULL: it is in its place */
    struct items touched;                /* database (1), key  ->  u8 it was there */
    struct items guests;                 /* key */
    struct buffer wanted;                /* a parcel of keys that must be borrowed too */
    struct buffer executed;              /* for monitors, each an argument: u8 by a script, and a whole command */
    struct excerpts excerpts;            /* among the guests */
    struct loans loans;
    struct meter_step meter;
    uint64_t steps; /* of work, that its commands have taken */
    const char *error;
    bool monitored, lost_executed;
    bool receiving; /* guests */
    bool deleting;  /* the key that is being looked for is about to be deleted */
    bool keys_only; /* no command of the step needs the bytes of a string */
};

static struct item_key touched_key(uint32_t db, struct span key)
{
    struct item_key touched = {.tail = key};
    item_key_add(&touched, db, 1);
    return touched;
}

static const struct entry *committed_entry(struct kv *kv, uint32_t db, struct span key)
{
    struct database *present = kv->databases[db], *real = kv->tx.workspace->real[db];
    kv->databases[db] = real != NULL ? real : present;
    const struct entry *entry = kv_store_find(kv, db, key).entry;
    kv->databases[db] = present;
    return exclusive_has_flushed(kv, db) ? NULL : entry;
}

static void stand_in(struct kv *kv, uint32_t db)
{
    invariant(db < KV_DATABASES, "KV-TX the service's own database has no copies");
    if (kv->tx.spares[db] == NULL)
        kv->tx.spares[db] = kv_database_create(kv);
    invariant(kv->tx.spares[db] != NULL, "KV-TX room for empty databases was seen to");
    invariant(kv->tx.spares[db]->table->count == 0, "KV-TX a workspace begins empty");
    kv->tx.spares[db]->has_copies = true;
    kv->tx.workspace->real[db] = kv->databases[db];
    kv->databases[db] = kv->tx.spares[db];
}

const struct tx_step *workspace_step(const struct kv *kv)
{
    return kv->tx.workspace->step;
}

static void count_copy(struct kv *kv, const struct entry *copy)
{
    struct meter_step *meter = &kv->tx.workspace->meter;
    const struct items row = entry_items(kv, copy);
    meter->rows += items_bytes(&row);
    meter->beside_rows += kv_store_charge(kv, copy) - items_bytes(&row);
}

/* Nobody is told, and no script's undoing takes it back. */
static void copy_in(struct kv *kv, struct spot *spot, const struct entry *source)
{
    bool undoes = kv->undo.running;
    uint8_t wanted = kv->telling.wanted;
    bool is_empty = (kv->tx.workspace->deleting || kv->tx.workspace->keys_only) && source->type == TYPE_STRING;
    uint64_t value_size = is_empty ? 0 : entry_value_size(source);
    int64_t deadline_ms = entry_deadline_ms(source);
    kv->undo.running = false;
    kv->telling.wanted = 0;
    if (!kv_meter_allows(kv, kv->bytes, 0, value_size) ||
        !kv_store_has_room(kv, COPIES * (source->key_size + value_size)) ||
        (is_empty ? kv_store_set(kv, spot, (struct span){0}, deadline_ms, UINT64_MAX)
                  : kv_store_assign(kv, spot, source, deadline_ms, UINT64_MAX)) != NULL)
        kv->tx.workspace->error = KV_ERROR_MEMORY;
    else
        count_copy(kv, spot->block);
    kv->undo.running = undoes;
    kv->telling.wanted = wanted;
}

/* No change gives a key this version. */
static uint8_t mark_unchanged(const struct spot *spot)
{
    if (spot->entry != NULL)
        spot->entry->version = 0;
    return spot->entry != NULL;
}

/* Its front has taken it for one of this group. Steps without guests are looked through before they run. */
static bool strays(const struct kv *kv, struct span key)
{
    if ((kv->tx.workspace->step->head.flags & TX_HOST) == 0)
        return false;
    return (kv_key_is_claimed(kv, key) || !kv_shard_owns(&kv->shard, key)) && !tx_is_guest(kv, key);
}

/* It must not wait for a key, since it holds keys of later groups. The next attempt takes that key in its turn. */
static bool wants_own_key(struct kv *kv, const struct spot *spot)
{
    const struct tx_head *head = &kv->tx.workspace->step->head;
    struct tx_id holder;
    return (head->flags & (TX_HOST | TX_KEEPS)) == (TX_HOST | TX_KEEPS) && part_holder(kv, spot->key, &holder) &&
           !tx_id_equal(holder, head->id) && tx_step_wants(kv, spot->db, spot->key);
}

static void fetch(struct kv *kv, struct spot *spot)
{
    struct workspace *space = kv->tx.workspace;
    struct tx_id id = space->step->head.id;
    uint32_t db = exclusive_place(kv, spot->db);
    struct draft draft;
    if (tx_is_guest(kv, spot->key)) {
        if (!tx_step_wants(kv, spot->db, spot->key))
            space->error = "CROSSGROUP a key of another group was named in another database; nothing was executed";
    } else if (strays(kv, spot->key)) {
        space->error = TX_ERROR_STRAYS;
    } else if (!wants_own_key(kv, spot) && !gate_is_taken(kv, spot->key, id)) {
        const struct entry *source = draft_find(kv, id, db, spot->key, &draft)
                                         ? draft_value(kv, id, db, spot->key, draft.epoch)
                                         : committed_entry(kv, db, spot->key);
        if (source != NULL)
            copy_in(kv, spot, source);
    }
}

struct spot tx_workspace_find(struct kv *kv, uint32_t db, struct span key)
{
    struct workspace *space = kv->tx.workspace;
    struct item_key touched = touched_key(db, key);
    uint64_t rank;
    if (db == KV_OWN || items_search(&space->touched, &touched, &rank, NULL)) {
        struct spot spot = kv_store_find(kv, db, key);
        excerpts_note_use(&space->excerpts, kv, &spot);
        return spot;
    }
    if (space->real[db] == NULL)
        stand_in(kv, db);
    struct spot spot = kv_store_find(kv, db, key);
    if (items_bytes(&space->touched) + key.size > kv->admitted_max / NAMES_SHARE) {
        space->error = KV_ERROR_MEMORY;
        return spot;
    }
    if (!space->receiving)
        fetch(kv, &spot);
    uint8_t there = mark_unchanged(&spot);
    items_insert(&space->touched, rank, &touched, span_of(&there, 1));
    return spot;
}

/* Undoing a script brings a deleted string back into the workspace, so a script needs its bytes. */
struct spot tx_step_find_to_delete(struct kv_call *call, struct span key)
{
    struct kv *kv = call->kv;
    kv->tx.workspace->deleting = !kv->undo.running && (kv->level == 0 || kv->level >= LEVEL_SHARDS);
    struct spot spot = kv_call_find(call, key);
    kv->tx.workspace->deleting = false;
    return spot;
}

struct spot workspace_find_bare(struct kv *kv, uint32_t db, struct span key)
{
    kv->tx.workspace->deleting = true;
    struct spot spot = tx_workspace_find(kv, db, key);
    kv->tx.workspace->deleting = false;
    return spot;
}

static struct spot spot_of(struct kv *kv, struct item touched)
{
    return kv_store_find(kv, touched.key.data[0], kv_key_name(touched.key, 1));
}

static bool has_changed(const struct spot *spot, struct item touched)
{
    return spot->entry != NULL ? spot->entry->version != 0 : touched.value.data[0] != 0;
}

/* ---- values that travel ---- */

bool tx_is_guest(const struct kv *kv, struct span key)
{
    uint64_t rank;
    return kv->tx.workspace != NULL &&
           items_search(&kv->tx.workspace->guests, &(struct item_key){.tail = key}, &rank, NULL);
}

bool tx_step_wants(struct kv *kv, uint32_t db, struct span key)
{
    struct workspace *space = kv->tx.workspace;
    if (space == NULL || (space->step->head.flags & TX_MAY_WANT) == 0)
        return false;
    if (space->wanted.size + key.size > kv->command_max)
        space->error = TOO_MUCH_TRAVELS;
    else if (!tx_parcel_add(&space->wanted, (struct tx_parcelled){db, key, {0}}))
        space->error = KV_ERROR_MEMORY;
    return true;
}

static bool has_loans(const struct workspace *space)
{
    return (space->step->head.flags & TX_LOANS) != 0;
}

static void note_error(struct workspace *space, const char *error)
{
    if (error != NULL)
        space->error = error;
}

/* Takes over the value. */
static void pack_value(struct kv *kv, struct buffer *parcel, const struct spot *spot, struct buffer *value)
{
    struct span bytes = span_of(value->data, value->size > 8 ? value->size : 0);
    if (!tx_parcel_add(parcel, (struct tx_parcelled){spot->db, spot->key, bytes}))
        kv->tx.workspace->error = KV_ERROR_MEMORY;
    buffer_free(value);
}

static void pack(struct kv *kv, struct buffer *parcel, const struct spot *spot)
{
    struct workspace *space = kv->tx.workspace;
    struct buffer value = {.heap = kv->heap};
    uint8_t deadline[8];
    store_u64(deadline, (uint64_t)spot_deadline_ms(spot));
    if (parcel->size + kv_store_charge(kv, spot->entry) > kv->command_max)
        space->error = TOO_MUCH_TRAVELS;
    else if (!excerpts_label(&space->excerpts, spot, &value) || !buffer_append(&value, deadline, sizeof deadline) ||
             !kv_dump_append(kv, spot, &value))
        space->error = KV_ERROR_MEMORY;
    pack_value(kv, parcel, spot, &value);
}

static void lend(struct kv *kv, struct buffer *parcel, const struct spot *spot)
{
    struct workspace *space = kv->tx.workspace;
    struct buffer excerpt = {.heap = kv->heap};
    uint32_t flags = space->step->head.flags;
    bool is_long = spot->entry != NULL && spot->entry->type == TYPE_QUEUE &&
                   kv_store_charge(kv, spot->entry) > LONG_QUEUE_BYTES;
    if (is_long && (flags & TX_MAY_WANT) != 0 && !excerpt_lend(kv, space->step->parcel, spot, &excerpt))
        space->error = KV_ERROR_MEMORY;
    else if (excerpt.size > 0 && parcel->size + excerpt.size <= kv->command_max)
        pack_value(kv, parcel, spot, &excerpt);
    else if (is_long && (flags & TX_MAY_KEEP) != 0)
        space->error = TX_ERROR_KEEPS;
    else
        pack(kv, parcel, spot);
    buffer_free(&excerpt);
}

static const char *unpack_dump(struct kv_call *call, struct tx_parcelled item)
{
    struct workspace *space = call->kv->tx.workspace;
    struct spot spot = tx_workspace_find(call->kv, item.db, item.key);
    struct span wish = excerpt_take_label(&item.value);
    const uint8_t *deadline = span_take(&item.value, 8);
    const char *error;
    if (deadline == NULL)
        error = kv_call_delete(call, &spot) ? NULL : KV_ERROR_MEMORY;
    else if (wish.size > 0 && !space->receiving)
        error = excerpt_take_back(call, item.key, wish, item.value, (int64_t)load_u64(deadline));
    else
        error = kv_dump_restore(call, item.key, item.value, (int64_t)load_u64(deadline));
    if (wish.size > 0 && space->receiving)
        excerpts_add(&space->excerpts, item.db, item.key, wish);
    return error;
}

static void unpack(struct kv_call *call, struct tx_parcelled item)
{
    struct workspace *space = call->kv->tx.workspace;
    struct kv_call inner = *call;
    inner.db = item.db;
    inner.bytes_max = call->kv->admitted_max;
    note_error(space, has_loans(space) ? loans_unpack(&space->loans, &inner, item) : unpack_dump(&inner, item));
}

static void receive(struct kv_call *call, struct tx_parcelled item)
{
    struct kv *kv = call->kv;
    struct workspace *space = kv->tx.workspace;
    struct item_key name = {.tail = item.key}, touched = touched_key(item.db, item.key);
    uint64_t rank;
    if (!items_search(&space->guests, &name, &rank, NULL))
        items_insert(&space->guests, rank, &name, (struct span){0});
    space->receiving = true;
    unpack(call, item);
    space->receiving = false;
    buffer_clear(&kv->notices);
    struct spot spot = kv_store_find(kv, item.db, item.key);
    uint8_t there = mark_unchanged(&spot);
    if (items_search(&space->touched, &touched, &rank, NULL))
        items_assign(&space->touched, rank, span_of(&there, 1));
}

static void open_parcel(struct kv_call *call, struct buffer *answer)
{
    struct workspace *space = call->kv->tx.workspace;
    uint32_t flags = space->step->head.flags;
    struct span rest = space->step->parcel;
    for (struct tx_parcelled item; space->error == NULL && tx_parcel_next(&rest, &item);) {
        if (has_loans(space) && loan_is_need(item.value)) {
            loans_note_need(&space->loans, item);
        } else if (has_loans(space) && loan_word_of(item.value) == LOAN_EVENT) {
            note_error(space, loans_unpack_event(call->kv, item.value));
        } else if ((flags & TX_HOST) != 0) {
            receive(call, item);
        } else if ((flags & TX_RETURN) != 0) {
            unpack(call, item);
            buffer_clear(&call->kv->notices); /* the host has the events of the commands */
        } else {
            uint64_t known = items_count(&space->touched);
            struct spot spot = tx_workspace_find(call->kv, item.db, item.key);
            if (items_count(&space->touched) > known && (flags & TX_KEEPS) == 0)
                lend(call->kv, answer, &spot);
        }
    }
}

static void pack_guests(struct kv *kv, struct buffer *answer)
{
    struct workspace *space = kv->tx.workspace;
    struct items_cursor cursor = items_from(&space->touched, 0);
    for (struct item touched; items_count(&space->guests) > 0 && items_next(&cursor, &touched);) {
        struct spot spot = spot_of(kv, touched);
        if (!tx_is_guest(kv, spot.key) || !has_changed(&spot, touched))
            continue;
        if (has_loans(space))
            note_error(space, loans_pack_guest(&space->loans, kv, &spot, answer));
        else
            pack(kv, answer, &spot);
    }
    if (has_loans(space))
        note_error(space, loans_pack_events(&space->loans, kv, answer));
}

/* ---- running ---- */

/* The front has turned some commands into internal ones. Below LEVEL_SHARDS, members of an older build must give the
 * same reply. */
static struct span name_for_clients(const struct kv_call *call)
{
    uint16_t op = call->spec->op;
    if (call->kv->level == 0 || call->kv->level >= LEVEL_SHARDS)
        op = op == OP_USERS_SET ? OP_ACL_SETUSER : op == OP_USERS_DELETE ? OP_ACL_DELUSER : op;
    return span_string(op == call->spec->op ? call->spec->name : command_by_op(op)->name);
}

static bool admits(struct kv_call *call)
{
    const struct command_spec *spec = call->spec;
    uint32_t flags = call->kv->tx.workspace->step->head.flags;
    /* A token must hold when readers begin to wait. */
    bool admitted = spec->op == OP_GUARD ? (flags & (TX_PREPARE | TX_DECIDE)) != 0 : tx_may_step(spec);
    /* A script would fail at such a key as at any error, and keep what it has done before. */
    struct command_keys keys = command_keys_of(spec, call->command);
    for (struct span key; (flags & TX_HOST) != 0 && command_keys_next(&keys, &key);)
        if (strays(call->kv, key))
            call->kv->tx.workspace->error = TX_ERROR_STRAYS;
    /* Until it has shed them, a shard has outdated copies of its heir's leases. */
    struct span arguments = call->command->arguments, lock;
    if ((spec->op == OP_GUARD || spec->op == OP_GUARD_CHECK) && argument_next(&arguments, &lock) &&
        !kv_shard_owns(&call->kv->shard, lock))
        call->kv->tx.workspace->error = TX_ERROR_STRAYS;
    if (!admitted)
        kv_call_error_with(call, "ERR '", name_for_clients(call),
                           "' cannot be part of a transaction that stays open or spans groups");
    return admitted && excerpts_admit(&call->kv->tx.workspace->excerpts, call);
}

static void note_failure(const struct kv_call *call, const char *error)
{
    struct workspace *space = call->kv->tx.workspace;
    uint16_t op = call->command != NULL ? call->command->op : 0;
    if ((space->step->head.flags & TX_PIECES) != 0 && (op == OP_MSET || op == OP_DEL || op == OP_UNLINK))
        space->error = error;
}

/* The step's notices are replicated, so these are kept apart. */
static void note_executed(struct kv *kv, struct span command, bool scripted)
{
    enum { HEAP_SHARE = 16 };
    struct workspace *space = kv->tx.workspace;
    if (!space->monitored || space->lost_executed)
        return;
    bool fits = space->executed.size + command.size <= heap_size(kv->heap) / HEAP_SHARE;
    uint8_t *at = fits ? buffer_grow(&space->executed, ARGUMENT_HEADER_SIZE + 1 + command.size) : NULL;
    space->lost_executed = at == NULL;
    if (at == NULL)
        return;
    store_u32(at, (uint32_t)(1 + command.size));
    at[ARGUMENT_HEADER_SIZE] = scripted;
    memcpy(at + ARGUMENT_HEADER_SIZE + 1, command.data, command.size);
}

static const struct kv_overlay OVERLAY = {tx_workspace_find, admits, note_failure, note_executed};

static void tell_executed(struct kv *kv, const struct workspace *space)
{
    kv->telling.missed |= space->lost_executed;
    for (struct span rest = buffer_span(&space->executed), noted; argument_next(&rest, &noted);)
        monitor_tell(kv, space->step, kv_key_name(noted, 1), noted.data[0] != 0);
}

/* Of messages alone, and at every member: they are kept for the commit. */
static struct buffer run_for_notices(struct kv_call *call, struct buffer *parcel)
{
    struct kv *kv = call->kv;
    const struct tx_step *step = kv->tx.workspace->step;
    struct buffer outer = kv->notices, notices;
    kv->notices = (struct buffer){.heap = kv->heap};
    kv->telling = (struct kv_telling){.wanted = WANTS_MESSAGES};
    open_parcel(call, parcel);
    uint64_t work_before = kv->pool.usage.work;
    if (kv->tx.workspace->error == NULL)
        kv_exec_commands(call, step->commands);
    kv->tx.workspace->steps = kv->pool.usage.work - work_before;
    if (kv->meter.end != METER_GOES_ON)
        kv->tx.workspace->error = kv->meter.error;
    else if (kv->telling.missed || kv->notices.size > kv->admitted_max / 8)
        kv->tx.workspace->error = KV_ERROR_MEMORY;
    kv->telling.wanted = 0;
    if (has_loans(kv->tx.workspace) && kv->tx.workspace->error == NULL)
        note_error(kv->tx.workspace, loans_lend(&kv->tx.workspace->loans, kv, parcel));
    pack_guests(kv, parcel);
    notices = kv->notices;
    kv->notices = outer;
    return notices;
}

/* Locks take memory too, and no command has asked for that. False after an answered error. */
static bool has_room_to_keep(struct kv_call *call, uint64_t bytes_before)
{
    struct items_cursor cursor = items_from(&call->kv->tx.workspace->touched, 0);
    uint64_t bytes = 0;
    for (struct item touched; items_next(&cursor, &touched);) {
        struct spot spot = spot_of(call->kv, touched);
        bytes += KEY_ROOM + COPIES * spot.key.size;
        if (spot.entry != NULL && has_changed(&spot, touched))
            bytes += entry_value_size(spot.entry);
    }
    return bytes == 0 || (!kv_call_failed(call, bytes_before > call->bytes_max ? KV_ERROR_MEMORY : NULL) &&
                          kv_call_room(call, bytes));
}

/* Each step fits into the scratch memory, but a transaction that stays open keeps what all of them take. So do several
 * transactions together, whose drafts keep the leaves that they have copied. */
static bool may_hold_more(struct kv_call *call, const struct tx_part *part, uint64_t data_bytes)
{
    struct kv *kv = call->kv;
    const struct workspace *space = kv->tx.workspace;
    bool adds_step = part->seniority != 0 && part->keys > 0 && items_count(&space->touched) > 0;
    bool adds_copies = space->meter.rewritten > 0 && kv->tx.parts > 0 && (space->step->head.flags & TX_DECIDE) == 0;
    bool asks = (kv->level == 0 || kv->level >= LEVEL_SHARDS) && (adds_step || adds_copies);
    return !asks || kv_meter_allows(kv, data_bytes, KEY_ROOM, 0) || !kv_call_failed(call, KV_ERROR_MEMORY);
}

static void install(struct kv *kv, const struct spot *spot, struct kv_telling *telling)
{
    struct database *spare = kv->databases[spot->db];
    struct kv_telling silent = kv->telling;
    kv->databases[spot->db] = kv->tx.workspace->real[spot->db];
    kv->telling = *telling;
    draft_install(kv, spot->db, spot->key, spot->entry);
    *telling = kv->telling;
    kv->telling = silent;
    kv->databases[spot->db] = spare;
}

static bool is_locked_by_another(const struct kv *kv, const struct tx_part *part, struct span key)
{
    struct span holder;
    return kv_row_get(kv, TX_LOCKS, tx_name_key(key), &holder) && !tx_id_equal(tx_id_load(holder.data), part->id);
}

/* Who decides, and has had no keys here before, needs neither locks nor drafts. */
static void keep(struct kv *kv, struct tx_part *part, struct span notices, struct kv_telling *telling)
{
    const struct workspace *space = kv->tx.workspace;
    bool at_once = (space->step->head.flags & TX_DECIDE) != 0 && part->keys == 0 && !kv->tx.exclusive.held;
    uint64_t made = kv->pool.usage.made, *copied = kv_meter_counts_rewrites(kv) ? &made : NULL;
    struct items_cursor cursor = items_from(&space->touched, 0);
    for (struct item touched; items_next(&cursor, &touched);) {
        struct spot spot = spot_of(kv, touched);
        if (tx_is_guest(kv, spot.key))
            continue;
        invariant(!is_locked_by_another(kv, part, spot.key), "KV-TX a step that has met a lock keeps nothing");
        spot.db = exclusive_place(kv, spot.db);
        if (!at_once && !(part->driven && rule_is_off(kv->spec, SCRIPT_READS_UNLOCKED) && !has_changed(&spot, touched)))
            part_lock(kv, part, spot.key);
        if (has_changed(&spot, touched) && at_once)
            install(kv, &spot, telling);
        else if (has_changed(&spot, touched))
            draft_store(kv, part, space->step->head.epoch, &spot, committed_entry(kv, spot.db, spot.key), copied);
    }
    drafts_add_messages(kv, part->id, space->step->head.epoch, notices);
}

static void clear(struct kv *kv)
{
    struct workspace *space = kv->tx.workspace;
    struct items_cursor cursor = items_from(&space->touched, 0);
    for (struct item touched; items_next(&cursor, &touched);) {
        struct spot spot = spot_of(kv, touched);
        (void)kv_store_drop(kv, &spot);
    }
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        if (space->real[db] == NULL)
            continue;
        if (kv->databases[db]->table->count > 0) {
            invariant(space->error != NULL, "KV-TX commands find their keys through the workspace");
            kv->bytes -= kv->databases[db]->bytes;
            kv->memory.coolable_bytes -= kv->databases[db]->coolable;
            kv_database_release(kv, kv->databases[db]);
            kv->tx.spares[db] = NULL;
        }
        kv->databases[db] = space->real[db];
    }
    items_clear(&space->touched);
    items_clear(&space->guests);
    items_clear(&space->excerpts.borrowed);
    buffer_free(&space->wanted);
    loans_free(&space->loans);
    kv->tx.workspace = NULL;
    kv->overlay = NULL;
    kv->meter.step = NULL;
}

/* The commands' answers are there; the parcel follows them. */
static void answer(struct kv_call *call, struct span parcel)
{
    kv_call_bulk(call, parcel);
    driven_answer_work(call, call->kv->tx.workspace->step, call->kv->tx.workspace->steps);
    if (kv_answer_position(call) > call->reply_max)
        call->kv->tx.workspace->error = "ERR the answer would be over the limit of 1 GiB; nothing was executed";
}

/* After an excerpt has fallen short, an error may only be due to that. If not, the next attempt meets it again. */
static const char *error_of(const struct workspace *space)
{
    return space->excerpts.failed ? KV_ERROR_MEMORY : space->excerpts.missed ? NULL : space->error;
}

/* The commands have run without some of their keys, so the names of those replace their answers. */
static bool names_wanted_keys(struct kv_call *call)
{
    const struct buffer *wanted = &call->kv->tx.workspace->wanted;
    if (wanted->size == 0)
        return false;
    kv_answer_cut(call, call->reply_begin);
    call->kv->answer.needed = 0;
    kv_call_bulk(call, buffer_span(wanted));
    (void)kv_answer_fits(call);
    return true;
}

/* Such a step leaves each key unchanged or deletes it, so an empty string can stand in for the real one. */
static bool needs_keys_only(const struct kv *kv, const struct tx_step *step)
{
    if ((kv->level != 0 && kv->level < LEVEL_SHARDS) || step->parcel.size > 0)
        return false;
    struct command command;
    for (struct span rest = step->commands, bytes; argument_next(&rest, &bytes) && command_next(&bytes, &command);) {
        uint16_t op = command.op;
        if (op != OP_DEL && op != OP_UNLINK && op != OP_EXISTS && op != OP_TOUCH && op != OP_TYPE && op != OP_TTL &&
            op != OP_PTTL && op != OP_EXPIRETIME && op != OP_PEXPIRETIME)
            return false;
    }
    return true;
}

bool workspace_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part)
{
    invariant(call->kv->tx.workspace == NULL, "KV-TX one step runs at a time");
    struct kv *kv = call->kv;
    struct workspace space = {
        .step = step, .touched.pool = &kv->pool, .guests.pool = &kv->pool, .wanted.heap = kv->heap};
    space.executed.heap = kv->heap;
    space.monitored = monitor_is_listening(kv);
    space.keys_only = needs_keys_only(kv, step);
    space.meter.bytes_before = kv->bytes;
    space.excerpts = (struct excerpts){.borrowed.pool = &kv->pool, .wanted = &space.wanted};
    space.loans = loans_begin(kv, step);
    struct kv_telling telling = kv->telling;
    struct buffer parcel = {.heap = kv->heap};
    uint64_t bytes_before = kv_bytes(kv), data_bytes = kv->bytes;
    kv->tx.workspace = &space;
    kv->overlay = &OVERLAY;
    kv->meter.step = &space.meter;
    driven_begin_answer(call, step);
    struct buffer notices = run_for_notices(call, &parcel);
    answer(call, buffer_span(&parcel));
    bool kept = !tx_is_hindered(kv) && !kv_call_failed(call, error_of(&space)) && !names_wanted_keys(call) &&
                kv_answer_fits(call) && has_room_to_keep(call, bytes_before) && may_hold_more(call, part, data_bytes);
    kv->tx.refused_by_own_limit |= space.error == TOO_MUCH_TRAVELS && kv->memory.share == 0;
    if (kept) {
        keep(kv, part, buffer_span(&notices), &telling);
        loans_keep(&space.loans, kv, part);
    }
    clear(kv);
    kv->change_counted &= kept;
    kv->telling = telling;
    if (kept)
        tell_executed(kv, &space);
    buffer_free(&space.executed);
    buffer_free(&notices);
    buffer_free(&parcel);
    return kept;
}
