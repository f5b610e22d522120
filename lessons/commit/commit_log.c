/* A participant's account of its log (commit_log.h). */
#include "lessons/commit/commit_log.h"

#include "base/panic.h"

void commit_log_commit(struct commit_log *log, uint64_t position, int64_t time_ns, struct effects *out)
{
    invariant(commit_log_has_room(log), "who has no room for a commit has not voted for it");
    if (time_ns > log->time_ns)
        log->time_ns = time_ns;
    log->history[log->history_count++] = (struct commit_entry){.position = position, .time_ns = log->time_ns};
    log->index++;
    if (out != NULL)
        effect_deliver_record(out, log->index, log->time_ns, position);
}

void commit_log_start(struct commit_log *log, struct effects *out)
{
    uint64_t index = log->index - log->history_count;
    for (uint32_t i = 0; i < log->history_count; i++)
        effect_deliver_record(out, ++index, log->history[i].time_ns, log->history[i].position);
}

static void end_checkpoint(struct commit_log *log, bool durable)
{
    log->checkpointing = false;
    if (!durable) {
        log->checkpoint_not_before = log->written + COMMIT_CHECKPOINT_RECORDS / 8;
        return;
    }
    log->checkpoint_as_of = log->checkpoint_begun;
    log->history_count -= log->history_in_checkpoint;
    memmove(log->history, log->history + log->history_in_checkpoint, log->history_count * sizeof log->history[0]);
}

void commit_log_event(struct commit_log *log, const struct event *event)
{
    if (event->kind == EVENT_START) {
        log->written = log->stored = event->start.position;
    } else if (event->kind == EVENT_STORED) {
        log->stored = event->stored.position;
        log->full = event->stored.room_bytes == 0;
        log->cut = log->cut || event->stored.cut != 0;
    } else if (event->kind == EVENT_STATE && log->checkpointing) {
        end_checkpoint(log, event->state.kind == STATE_DURABLE);
    }
}

/* Commits and aborts alike make the log longer, so both bring the next checkpoint nearer. */
bool commit_log_begin_checkpoint(struct commit_log *log)
{
    bool enough = log->history_count >= COMMIT_HISTORY_MAX / 2 ||
                  log->written - log->checkpoint_as_of >= COMMIT_CHECKPOINT_RECORDS;
    bool due = log->cut || (enough && log->written >= log->checkpoint_not_before);
    if (!due || log->checkpointing || log->stored != log->written)
        return false;
    log->cut = false;
    log->checkpointing = true;
    log->history_in_checkpoint = log->history_count;
    log->checkpoint_begun = log->written;
    return true;
}

const char *commit_log_refusal(const struct commit_log *log, bool lost)
{
    if (lost)
        return "UNAVAILABLE this member has lost its disk and takes no part";
    return log->full ? "BUSY the log of this member is full" : NULL;
}

void commit_log_serve(const struct commit_log *log, const struct event *event, uint32_t member_count,
                      struct effects *out)
{
    const struct event_request *request = &event->request;
    if (request->kind == REQUEST_READ)
        effect_deliver_reads(out, log->index, event->wall_ns > log->time_ns ? event->wall_ns : log->time_ns,
                             request->first_number, request->count);
    else if (request->kind == REQUEST_COUNT) /* what was delivered anywhere had been stored by all as READY */
        effect_reply(out, REPLY_COUNT, false, request->first_number, request->count, (struct span){0})->count_stored =
            member_count;
}

void commit_log_canonical(const struct commit_log *log, struct canon *out)
{
    canon_position(out, log->written, log->stored);
    canon_u8(out, log->full);
    canon_u8(out, log->cut);
    canon_u8(out, log->checkpointing);
    canon_u64(out, log->index);
    canon_u64(out, log->history_count);
    for (uint32_t i = 0; i < log->history_count; i++)
        canon_record(out, log->history[i].position);
}
