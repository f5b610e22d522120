/* Writing a checkpoint while serving.
 *
 * Its content is the protocol's own part, ledger and sessions, and the service's pieces; all but these are taken at the
 * CHECKPOINT effect, the service's state is frozen then (checkpoint_begin) and written one piece a turn, at most one a
 * millisecond while there is no hurry, so that no command waits for more than one piece. When the file is durable and
 * verified the member learns it as STATE, and the log before the position that it named may go. The service's pieces
 * may be only what has changed (node_increment.c), or have the places of cold values (node_annex.h); the member does
 * not know. */
#include <string.h>

#include "base/panic.h"
#include "base/time.h"
#include "node/kernel/node_increment.h"
#include "node/kernel/node_internal.h"
#include "node/kernel/node_loan.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_pressure.h"
#include "node/kernel/node_resident.h"
#include "node/node_rules.h"

enum {
    PIECE_BYTES = 64 * 1024,
    BUSY_PIECE_BYTES = 256 * 1024, /* in turns of hundreds of commands */
    LARGE_PIECE_BYTES = 1 << 20,   /* of a checkpoint that cannot keep up with the log otherwise */
    PIECE_BYTES_A_COMMAND = 512,
    PIECE_INTERVAL_US = 1000,
};

/* By the service, which had no memory for the old versions. */
static bool is_given_up(const struct member *member)
{
    return member->memory != NULL && member->memory->checkpoint_given_up;
}

/* 0 if it can be finished. */
static int failure_of(const struct member *member)
{
    return is_given_up(member) ? ERROR_NO_MEMORY : member_annex_failure(member);
}

static bool can_go_on(const struct member *member)
{
    const struct checkpointing *state = &member->checkpointing;
    if (state->writer == NULL)
        return false;
    if (failure_of(member) != OK)
        return !checkpoint_busy(state->writer); /* the disk may still read its buffers */
    return state->finishing ? checkpoint_wants_step(state->writer)
                            : checkpoint_ready(state->writer) && !member_annex_waits(member);
}

bool member_checkpoint_busy(const struct member *member)
{
    const struct checkpointing *state = &member->checkpointing;
    return can_go_on(member) && state->next_piece_ns <= member->node->now_ns;
}

int64_t member_checkpoint_next_ns(const struct member *member)
{
    const struct checkpointing *state = &member->checkpointing;
    return can_go_on(member) ? state->next_piece_ns : INT64_MAX;
}

/* ---- the tables ---- */

bool member_tables_write(const struct member *member, struct buffer *out)
{
    FOR_PARTS_WITH(save, if (!part->save(member, out)) return false);
    if (rule_is_off(member->spec, ABLATION_SESSIONS_NOT_KEPT))
        return session_table_write(&(struct session_table){.level = member->sessions.level}, out);
    return session_table_write(&member->sessions, out);
}

bool member_tables_read(struct member *member, struct span bytes)
{
    FOR_PARTS_WITH(load, if (!part->load(member, &bytes)) return false);
    return session_table_read(&member->sessions, bytes);
}

/* ---- writing ---- */

static void close_service(struct member *member)
{
    if (member->checkpointing.service_open) member->service->checkpoint_end(member->service_self);
    member->checkpointing.service_open = false;
}

static void finished(struct member *member, int result)
{
    struct checkpointing *state = &member->checkpointing;
    struct event_state event = {.kind = STATE_FAILED, .index = state->head.index};
    close_service(member);
    member_annex_end(member);
    member->saving.took_ns = member->node->now_ns - member->saving.began_ns;
    member->saving.failed = result != 1;
    if (result == 1) {
        member->saving.saved_wall_ns = member->node->wall_ns;
        const struct checkpoint_head *head = checkpoint_written(state->writer);
        event = (struct event_state){.kind = STATE_DURABLE,
                                     .index = head->index,
                                     .position = head->keep_from,
                                     .digest = head->digest,
                                     .seal = head->seal};
        member->checkpoint_index = head->index;
        member->checkpoint_digest = head->digest;
        member_checkpoint_kept(member);
        member->checkpoint_head = *head;
        if (member->lending.reader != NULL && member->lending.index == head->index) { /* that file has been replaced */
            checkpoint_reader_free(member->lending.reader);
            member->lending.reader = NULL;
        }
        member_loans_saved(member);
        member_increment_saved(member);
        parts_on_member(member, MEMBER_SAVED);
        member->node->counters.checkpoints++;
        member->cutting.failures = 0;
    } else {
        member->node->counters.checkpoints_failed++;
        member->node->counters.checkpoint_error = result;
        if (result == ERROR_NO_SPACE)
            member_make_room(member);
    }
    checkpoint_writer_free(state->writer);
    state->writer = NULL;
    member->node->checkpoints_open--;
    buffer_free(&state->piece);
    if (!member->instance.checkpoint_orphaned)
        member_queue_state(member, &event, (struct span){0});
    member->instance.checkpoint_orphaned = false;
}

void member_checkpoint_begin(struct member *member, const struct effect_checkpoint *effect)
{
    struct node *node = member->node;
    struct checkpointing *state = &member->checkpointing;
    invariant(state->writer == NULL && member->adopting.phase == ADOPT_NONE, "one CHECKPOINT or ADOPT at a time");
    if (parts_forbid_checkpoint(member)) {
        member_queue_state(member, &(struct event_state){.kind = STATE_FAILED, .index = member->state_index},
                           (struct span){0});
        return;
    }
    *state = (struct checkpointing){.head = {.group = member->spec->group,
                                             .node = node->options->id,
                                             .cluster = node->options->cluster,
                                             .index = member->state_index,
                                             .keep_from = effect->keep_from,
                                             .sealed = !group_can(member->spec)->checkpoint_alone,
                                             .part_size = effect->part.size}};
    state->began_position = wal_next_position(node->wal, member->spec->group);
    state->data_bytes = member_checkpoint_bytes(member);
    buffer_init(&state->piece, node->heap);
    bool good = effect->part.size == 0 || buffer_append(&state->piece, effect->part.data, effect->part.size);
    good = good && member_tables_write(member, &state->piece);
    state->head.table_size = state->piece.size - state->head.part_size;
    good = good && member_annex_begin(member);
    if (state->annex.stage == ANNEX_NONE)
        member_increment_choose(member);
    checkpoint_follow(&state->head, &member->checkpoint_head);
    member->saving.began_ns = node->now_ns;
    member->saving.asked = member->cutting.asked = false;
    int error = good ? checkpoint_begin(&state->writer, node->heap, node->disk, &state->head) : ERROR_NO_MEMORY;
    if (error < 0) {
        if (error == ERROR_NO_SPACE)
            member_make_room(member);
        struct event_state event = {.kind = STATE_FAILED, .index = state->head.index};
        state->writer = NULL;
        member_annex_end(member);
        buffer_free(&state->piece);
        member->saving.failed = true;
        node->counters.checkpoints_failed++;
        node->counters.checkpoint_error = error;
        member_queue_state(member, &event, (struct span){0});
        return;
    }
    node->checkpoints_open++;
    member_increment_begin(member);
    parts_on_member(member, MEMBER_SAVE_BEGUN);
    if (member->memory != NULL)
        member->memory->work = 0;
    state->service_open = true;
}

/* Old values for the checkpoint take much of the memory that an operator has limited, or that is left. */
static bool keeps_much(const struct member *member)
{
    enum { NOTICED_BYTES = 4 << 20 };
    uint64_t data = member_kept_bytes(member);
    return (member->node->memory_is_scarce && heap_used(member->service_heap) > data + data / 4 + NOTICED_BYTES) ||
           member_versions_exceed(member, 3);
}

/* Of its growth during a checkpoint, the log may take `eighths` at once, and another half in step with the checkpoint;
 * the rest is for reading back. Has it taken more, or are writes held already? A small checkpoint ends soon in any
 * case. */
static bool log_is_ahead(const struct member *member, uint64_t eighths)
{
    enum { STEPS = 1024 };
    const struct checkpointing *state = &member->checkpointing;
    uint64_t growth = member_log_growth(member);
    if (growth == 0 || state->data_bytes <= LARGE_PIECE_BYTES)
        return false;
    if (member_log_excess(member) > 0)
        return true;
    uint64_t done = state->added_bytes < state->data_bytes ? STEPS * state->added_bytes / state->data_bytes : STEPS;
    uint64_t share = growth / 8 * eighths + growth / 2 * done / STEPS;
    share += member->node->options->wal_segment_bytes; /* the log counts its current segment as full */
    return wal_cut(member->node->wal, member->spec->group, 0, share) > state->began_position;
}

/* A member keeps only so many entries behind its last checkpoint, and asks for the next at half of that. It takes no
 * more writes once the other half is used up too, so seven eighths of that are spread over the data. Hurrying no sooner
 * matters, since clients feel it. */
static bool is_behind(const struct member *member)
{
    const struct checkpointing *state = &member->checkpointing;
    uint64_t records = wal_next_position(member->node->wal, member->spec->group) - state->began_position;
    uint64_t eighth = member->spec->tuning.log_entries_max / 16;
    uint64_t done = state->added_bytes < state->data_bytes ? 6 * eighth * state->added_bytes / state->data_bytes
                                                           : 6 * eighth;
    bool hurries = records > eighth + done || log_is_ahead(member, 1) || keeps_much(member) ||
                   member->checkpoint_is_urgent;
    return hurries && !state->finishing; /* reading back is fast, and is done on the loop */
}

/* A turn can add megabytes to the log, so a small piece in each turn may not be enough. And while a checkpoint is open,
 * each command may make the service keep an old value. So a turn that executes many commands writes more, which takes
 * about as long as those commands do. */
static size_t piece_bytes(const struct member *member)
{
    const struct checkpointing *state = &member->checkpointing;
    if (log_is_ahead(member, 2))
        return LARGE_PIECE_BYTES;
    uint64_t due_bytes = (member->state_index - state->head.index) * PIECE_BYTES_A_COMMAND;
    return due_bytes > state->added_bytes + BUSY_PIECE_BYTES ? BUSY_PIECE_BYTES : PIECE_BYTES;
}

/* The service is always asked for the same size, so that the content does not depend on the hurry. */
static void lay_out(struct member *member, size_t bytes)
{
    struct checkpointing *state = &member->checkpointing;
    for (size_t asked = 0; asked < bytes && state->piece.size < bytes; asked += PIECE_BYTES) {
        if (state->service_done || is_given_up(member))
            return;
        state->service_done = !member_annex_next(member, PIECE_BYTES) && member_increment_close(member);
    }
}

/* Hands the writer what is laid out, in bounded pieces; true when nothing is left. */
static bool add_piece(struct member *member, size_t bytes, int *error)
{
    struct checkpointing *state = &member->checkpointing;
    if (state->piece_sent == state->piece.size) return true;
    size_t left = state->piece.size - state->piece_sent;
    size_t size = left < bytes ? left : bytes;
    *error = checkpoint_add(state->writer, (struct span){state->piece.data + state->piece_sent, size});
    state->piece_sent += size;
    state->added_bytes += size;
    if (state->piece_sent < state->piece.size) return false;
    buffer_clear(&state->piece);
    if (state->piece.capacity > 4 * bytes)
        buffer_free(&state->piece); /* it held one large value */
    state->piece_sent = 0;
    return true;
}

void member_checkpoint_drive(struct member *member)
{
    struct checkpointing *state = &member->checkpointing;
    if (!member_checkpoint_busy(member))
        return;
    int result = 0;
    state->next_piece_ns = member->node->now_ns + (is_behind(member) ? 0 : PIECE_INTERVAL_US * NS_PER_US);
    if (state->finishing) {
        result = checkpoint_step(state->writer);
    } else if (failure_of(member) != OK) {
        result = failure_of(member);
    } else {
        size_t bytes = piece_bytes(member);
        if (state->piece.size == 0)
            lay_out(member, bytes);
        bool empty = add_piece(member, bytes, &result);
        if (result == 0 && empty && state->service_done) {
            close_service(member);
            if (parts_keep_stream(member, STREAM_CUT)) {
                state->next_piece_ns = member->node->now_ns + STREAM_KEPT_MS * NS_PER_MS;
                return;
            }
            state->finishing = true;
            state->next_piece_ns = 0; /* only a file that is read back in several parts has to wait */
            if (state->kind == CHECKPOINT_INCREMENT)
                checkpoint_add_base(state->writer, &member->increments.base);
            member_annex_finish(member);
            result = checkpoint_finish(state->writer, &state->head);
        }
    }
    if (result != 0) finished(member, result);
}

void member_checkpoint_complete(struct member *member, uint64_t token, int status)
{
    struct checkpointing *state = &member->checkpointing;
    if (state->writer != NULL) {
        int result = checkpoint_complete(state->writer, token, status);
        if (result != 0) finished(member, result);
    } else if (member->adopting.writer != NULL) {
        int result = checkpoint_complete(member->adopting.writer, token, status);
        if (result != 0) member->adopting.sealed = result;
    }
}
