/* A part that holds its whole group (TX_EXCLUSIVE), and may therefore execute commands over a whole database.
 *
 * No other part exists beside it, and it counts as the holder of every key. What it has done to databases stays a note
 * until it commits: which committed database stands behind each number, and which ones are flushed. Its drafts belong
 * to the committed databases, so a swap moves none of them. The commands themselves run on a preview: the part is
 * committed for a moment, and that is undone again.
 *
 * Changes to scripts, functions and settings run on the preview too, and are *postponed*: the commit executes them
 * again. Only a script is also loaded at once, so that a later step finds it.
 *
 * The note is the item "exclusive" of the marks: the holder's id, u16 flushed, and a byte for each place. The row
 * "tx postponed" has whole commands, under their numbers (8). */
#include "base/panic.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/kv_exec.h"
#include "service/kv/kv_watchers.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/tx/tx_driven.h"
#include "service/kv/tx/tx_internal.h"

enum { PLACES_AT = TX_ID_SIZE + 2, NOTE_SIZE = PLACES_AT + KV_DATABASES };

static const char POSTPONED[] = "tx postponed";

static struct item_key note_key(void)
{
    return tx_name_key(span_string("exclusive"));
}

static void store(struct kv *kv)
{
    const struct tx_exclusive *exclusive = &kv->tx.exclusive;
    uint8_t note[NOTE_SIZE];
    tx_id_store(note, exclusive->holder);
    store_u16(note + TX_ID_SIZE, exclusive->flushed);
    memcpy(note + PLACES_AT, exclusive->places, KV_DATABASES);
    kv_row_put(kv, TX_MARKS, note_key(), span_of(note, sizeof note));
}

void exclusive_load(struct kv *kv)
{
    struct tx_exclusive *exclusive = &kv->tx.exclusive;
    struct span note;
    *exclusive = (struct tx_exclusive){.held = kv_row_get(kv, TX_MARKS, note_key(), &note)};
    if (!exclusive->held)
        return;
    exclusive->holder = tx_id_load(note.data);
    exclusive->flushed = load_u16(note.data + TX_ID_SIZE);
    memcpy(exclusive->places, note.data + PLACES_AT, KV_DATABASES);
}

static struct tx_exclusive held_by(const struct kv *kv, struct tx_id id)
{
    struct tx_exclusive exclusive = {.held = true, .holder = id, .flushed = kv->tx.exclusive.flushed};
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        exclusive.places[db] = (uint8_t)exclusive_place(kv, db);
    return exclusive;
}

void exclusive_take(struct kv *kv, struct tx_id id)
{
    invariant(kv->tx.parts == part_find(kv, id, &(struct tx_part){0}),
              "KV-TX no other part exists beside an exclusive one");
    transfer_interrupt(kv);
    kv->tx.exclusive = held_by(kv, id);
    store(kv);
}

bool exclusive_changes(const struct kv *kv, uint32_t db)
{
    return exclusive_place(kv, db) != db || exclusive_has_flushed(kv, db);
}

/* ---- committing ---- */

static void flush_noted(struct kv *kv)
{
    for (uint32_t db = 0; db < KV_DATABASES; db++)
        invariant(!exclusive_has_flushed(kv, db) || kv_database_flush(kv, db),
                  "KV-TX the heap has the room that the limit of the data leaves");
}

static void swap_noted(struct kv *kv)
{
    struct database *committed[KV_DATABASES];
    memcpy(committed, kv->databases, sizeof committed);
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        uint32_t now_at = db;
        while (kv->databases[now_at] != committed[exclusive_place(kv, db)])
            now_at++;
        if (now_at != db)
            kv_database_swap(kv, db, now_at);
        if (now_at != db && kv->shard.sheds)
            kv_shard_shed_anew(kv);
    }
}

/* It has had its answer and its budget in the preview. */
static void execute_again(struct kv *kv, const struct command *command)
{
    struct buffer reply = {.heap = kv->heap};
    struct kv_call call = kv_call_own(kv, 0);
    const struct kv_meter meter = kv->meter;
    const struct kv_answer answer = kv->answer;
    uint8_t wanted = kv->telling.wanted;
    call.reply = &reply;
    call.nested = call.operated = call.topical = call.transacts = call.bounded = true;
    kv->meter.running = kv->meter.may_cut = false;
    kv->answer.gap = 0;
    kv->telling.wanted = 0;
    kv_execute(&call, command);
    kv->telling.wanted = wanted;
    kv->answer = answer;
    kv->meter = meter;
    buffer_free(&reply);
}

static void execute_postponed(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, POSTPONED, (struct item_key){0});
    struct command command;
    for (struct item item; kv_row_next(&walk, &item);)
        if (command_open(item.value, &command))
            execute_again(kv, &command);
}

void exclusive_end(struct kv *kv, bool commits)
{
    transfer_interrupt(kv);
    if (commits)
        flush_noted(kv);
    drafts_end(kv, kv->tx.exclusive.holder, commits);
    if (commits) {
        swap_noted(kv);
        execute_postponed(kv);
        transfer_give_turn(kv);
    }
    kv_row_clear(kv, POSTPONED);
    (void)kv_row_remove(kv, TX_MARKS, note_key());
    kv->tx.exclusive = (struct tx_exclusive){0};
}

/* ---- commands for all groups ---- */

/* A script's description must show what the part has done to scripts and functions. */
static bool describes_changed_script(const struct kv *kv, const struct tx_step *step, uint16_t op)
{
    bool is_stored = op == OP_FCALL || op == OP_FCALL_RO || op == OP_EVALSHA || op == OP_EVALSHA_RO;
    return is_stored && step->manner != 0 && kv_has_one_keyspace(kv) && exclusive_has_postponed(kv);
}

bool exclusive_previews(const struct kv *kv, const struct tx_step *step)
{
    struct span rest = step->commands, bytes;
    struct command command;
    while (argument_next(&rest, &bytes) && command_open(bytes, &command))
        if (!tx_is_for_all_groups(command.op) && !describes_changed_script(kv, step, command.op))
            return false;
    return step->count > 0;
}

/* Executes one command of the step, and notes what it has done to the databases. */
static void execute_and_note(struct kv_call *call, struct span argument, struct tx_exclusive *note, uint16_t *emptied)
{
    struct kv *kv = call->kv;
    const struct tx_exclusive before = *note;
    struct command command = {0};
    struct database *databases[KV_DATABASES];
    memcpy(databases, kv->databases, sizeof databases);
    (void)command_open(kv_key_name(argument, ARGUMENT_HEADER_SIZE), &command);
    kv->change_counted = false;
    kv_exec_commands(call, argument);
    for (uint32_t db = 0; db < KV_DATABASES && kv->change_counted; db++) {
        if (command.op == OP_FLUSHALL || (command.op == OP_FLUSHDB && db == (command.flags & KV_FLAG_DATABASE)))
            *emptied |= (uint16_t)(1u << before.places[db]);
        for (uint32_t was_at = 0; was_at < KV_DATABASES; was_at++)
            if (databases[was_at] == kv->databases[db])
                note->places[db] = before.places[was_at];
    }
}

/* Answers the commands, and adds an empty parcel. Returns a bit for each committed database that the commands have
 * flushed. */
static uint16_t preview(struct kv_call *call, const struct tx_step *step, struct tx_exclusive *note)
{
    struct kv *kv = call->kv;
    const struct kv_shard shard = kv->shard;
    const struct service_figures figures = kv->figures;
    uint64_t swapped[KV_ALL_DATABASES];
    uint16_t emptied = 0;
    memcpy(swapped, kv->swapped, sizeof swapped);
    bool listens = kv->gone.listens;
    kv->gone.listens = false;
    kv_undo_begin(kv);
    flush_noted(kv);
    drafts_install(kv, note->holder);
    swap_noted(kv);
    execute_postponed(kv);
    struct span rest = step->commands, bytes;
    uint64_t work_before = kv->pool.usage.work;
    kv->tx.previewed_manner = step->manner;
    for (const uint8_t *at = rest.data; argument_next(&rest, &bytes); at = rest.data) {
        call->random = hash_mix(call->random, bytes.size);
        execute_and_note(call, span_of(at, ARGUMENT_HEADER_SIZE + bytes.size), note, &emptied);
    }
    kv->tx.previewed_manner = 0;
    kv_call_bulk(call, (struct span){0});
    driven_answer_work(call, step, kv->pool.usage.work - work_before);
    uint8_t wanted = kv->telling.wanted;
    kv->telling.wanted = 0;
    kv_undo_end(kv, false);
    kv->telling.wanted = wanted;
    memcpy(kv->swapped, swapped, sizeof swapped);
    kv->gone.listens = listens;
    kv->shard = shard;
    kv->figures = figures;
    kv->change_counted = false;
    return emptied;
}

bool exclusive_postpones(uint16_t op)
{
    return tx_is_for_all_groups(op) && !tx_is_over_database(op) && command_of_service(op)->kind == COMMAND_UPDATE;
}

bool exclusive_has_postponed(const struct kv *kv)
{
    return kv_row_count(kv, POSTPONED) > 0;
}

bool exclusive_changes_settings(struct kv *kv)
{
    struct kv_row_walk walk = kv_row_walk(kv, POSTPONED, (struct item_key){0});
    struct command command;
    for (struct item item; kv_row_next(&walk, &item);)
        if (command_open(item.value, &command) && command.op == OP_CONFIGURE)
            return true;
    return false;
}

static void postpone(struct kv *kv, struct span commands)
{
    struct command command;
    for (struct span bytes; argument_next(&commands, &bytes) && command_open(bytes, &command);) {
        if (exclusive_postpones(command.op))
            kv_row_put(kv, POSTPONED, tx_number_key(kv_row_count(kv, POSTPONED), 8), bytes);
        if (command.op == OP_SCRIPT_LOAD)
            execute_again(kv, &command);
    }
}

bool exclusive_run(struct kv_call *call, const struct tx_step *step, struct tx_part *part)
{
    struct kv *kv = call->kv;
    struct tx_exclusive note = held_by(kv, part->id);
    uint64_t bytes = drafts_preview_bytes(kv, part->id);
    if (bytes > 0 && !kv_call_room(call, bytes))
        return false;
    driven_begin_answer(call, step);
    uint16_t emptied = preview(call, step, &note);
    if (kv_call_failed(call, kv->meter.end != METER_GOES_ON ? kv->meter.error : NULL) || !kv_answer_fits(call))
        return false;
    kv->figures.commands.updates += step->count;
    note.flushed |= emptied;
    kv->tx.exclusive = note;
    drafts_drop(kv, part, emptied);
    postpone(kv, step->commands);
    return true;
}
