/* What a remote member hears from the replica that serves it. */
#include "node/remote/remote_internal.h"

static const char reply_lost[] = "INDETERMINATE the command was executed once, but its answer was too large to keep";

static struct remote *receiver_of(const struct node *node, const struct header *header, uint64_t line)
{
    struct remote *remote = remote_find(node, header->group);
    return remote != NULL && line != 0 && remote->line.number == line && remote->server == header->sender ? remote
                                                                                                          : NULL;
}

void remote_hears_piece(struct node *node, const struct header *header, const struct remote_tell *tell)
{
    struct remote *remote = receiver_of(node, header, tell->line);
    if (remote == NULL)
        return;
    if (remote->serial == 0) {
        remote->serial = tell->serial;
        remote->server_incarnation = header->incarnation;
    }
    if (remote->serial != tell->serial || remote->server_incarnation != header->incarnation ||
        !line_receive(&remote->line, tell->sequence, tell->bytes)) {
        remote_redial(remote, remote->server, 0);
        return;
    }
    remote->asked_ns = 0;
    remote->heard_ns = node->now_ns;
    remote->has_news = true;
}

void remote_hears_refusal(struct node *node, const struct header *header, const struct remote_refuse *refuse)
{
    struct remote *remote = receiver_of(node, header, refuse->line);
    if (remote == NULL)
        return;
    remote_hear_units(remote);
    remote_take_seats(remote, refuse->version, refuse->seats);
    if (remote->line.number != refuse->line)
        return;
    if (refuse->reason == REFUSE_BROKEN) {
        remote_redial(remote, remote->server, 0);
        return;
    }
    uint32_t count = remote->member.spec->member_count;
    if (refuse->reason == REFUSE_LACKS && ++remote->lacking > 2 * count) {
        remote->resumes = false;
        remote->skipped = true;
    }
    remote->refusals += refuse->reason == REFUSE_ABSENT;
    int64_t delay_ns = remote->refusals > 8 * count ? remote->member.spec->tuning.heartbeat_ns
                       : remote->refusals >= count  ? 2 * NS_PER_MS
                                                    : 0;
    remote_redial(remote, 0, delay_ns);
}

/* ---- records ---- */

static void hear_answer(struct remote *remote, const struct line_record *record)
{
    struct member *member = &remote->member;
    bool read = record->kind == RECORD_READ, is_again = !read && record->value == 0;
    struct answer answer = {
        .kind = ANSWER_VALUE, .bytes = record->bytes, .index = is_again ? record->index - 1 : record->value};
    answer.unnoticed = is_again;
    if ((record->flags & FLAG_LOST) != 0) {
        answer.kind = read ? ANSWER_REFUSED : ANSWER_INDETERMINATE;
        answer.bytes = read ? record->bytes : span_string(reply_lost);
    }
    member_mirror_flush(member);
    lane_answer(member, &member->lanes[read], record->number, &answer);
}

static void tell_missed_messages(struct remote *remote)
{
    if (!remote->misses_messages)
        return;
    remote->misses_messages = false;
    remote->excused &= (uint8_t)~WANTS_MESSAGES;
    member_notices_missed(&remote->member);
}

static void hear_notices(struct remote *remote, const struct line_record *record)
{
    struct member *member = &remote->member;
    struct node *node = member->node;
    const struct lane *lane = &member->lanes[record->kind == RECORD_READ_NOTICES];
    bool is_own = record->who == node->options->id && record->value == node->incarnation &&
                  lane_waiting(lane, record->number);
    uint64_t cookie = is_own ? lane_cookie(member, lane, record->number) : 0;
    const struct notices notices = {record->bytes, (record->flags & FLAG_LOST) != 0};
    tell_missed_messages(remote);
    node->noticing_group = member->spec->group;
    node_notices_tell(node, &notices, record->who, cookie != NODE_COOKIE_OWN ? cookie : 0);
    member_mirror_flush(member); /* the next notices may make the replies to waiters stale */
}

static void hear_rows(struct remote *remote, const struct line_record *record)
{
    bool skipped = record->number == 0 && remote->skipped;
    if (skipped)
        remote->skipped = false;
    member_mirror_read(&remote->member, record->number, record->bytes, skipped);
}

/* The answer to a command that has waited gets the member's index, which WAIT then asks for. So that index must cover
 * the entry that has served the command before the end of the unit does. */
static void advance_for_ties(struct member *member, const struct line_record *record)
{
    uint64_t executed = record->kind == RECORD_REPLY ? record->index : record->index - 1;
    if ((record->kind == RECORD_REPLY || record->kind == RECORD_ROWS) && executed > member->state_index)
        member->state_index = executed;
}

static void hear_record(struct remote *remote, const struct line_record *record)
{
    struct member *member = &remote->member;
    advance_for_ties(member, record);
    switch ((enum record_kind)record->kind) {
    case RECORD_REPLY:
    case RECORD_PUSH:
    case RECORD_ENDED:
        member_mirror_hear(member, (enum guest_news)record->kind, record->number, record->bytes);
        break;
    case RECORD_ROWS:
        hear_rows(remote, record);
        break;
    case RECORD_NOTICES:
    case RECORD_READ_NOTICES:
        hear_notices(remote, record);
        break;
    case RECORD_UPDATE:
    case RECORD_READ:
        hear_answer(remote, record);
        break;
    case RECORD_COUNT:
        member_count_answer(
            member, &(struct effect_reply){.first_number = record->number, .count_stored = (uint32_t)record->value});
        break;
    case RECORD_SEATS:
        remote_take_seats(remote, record->value, record->bytes);
        break;
    case RECORD_DENIAL:
        remote_hears_denial(member->node, record);
        break;
    case RECORD_STATE:
        break;
    }
}

/* A confirmation that has crossed a withdrawal does not count for the listeners that have come since. */
static void hear_wants(struct remote *remote, const struct line_record *state)
{
    uint8_t wants = (uint8_t)(state->flags >> WANTS_SHIFT);
    if (state->bytes.size == 8 && load_u64(state->bytes.data) < remote->withdrawal)
        wants &= remote->wants | WANTS_TIES;
    remote->wants = wants;
    remote->excused &= (uint8_t)~wants;
    if ((wants & WANTS_MESSAGES) != 0)
        tell_missed_messages(remote);
}

/* A replica that has not reached the remote member's index tells only who leads, and says FLAG_LOST. `after` is
 * that index before the unit. */
static void hear_state(struct remote *remote, const struct line_record *state, uint64_t after)
{
    struct member *member = &remote->member;
    if ((state->flags & FLAG_LOST) == 0) {
        remote->is_open = true;
        remote->memory = (enum node_memory)(state->flags >> MEMORY_SHIFT & MEMORY_MASK);
        remote->is_overfull = (state->flags & FLAG_OVERFULL) != 0;
        hear_wants(remote, state);
        remote->resumes = remote->wants != 0 && remote->phase != REMOTE_PREPARES;
        if (state->who == remote->server || state->value > after)
            remote->lacking = 0;
        if (state->value > member->state_index)
            member->state_index = state->value;
    }
    remote_hear_leader(remote, state->who, state->number);
}

/* While it prepares, it keeps all that follows the beginning of the line. While it yields, it takes only what lets it
 * catch up with the replica here. */
static bool hears_more(const struct remote *remote)
{
    const struct member *replica = node_member_of(remote->member.node, remote->member.spec->group);
    if (replica == NULL || remote->phase == REMOTE_SERVES)
        return true;
    return remote->phase == REMOTE_PREPARES ? !remote->is_open
                                            : remote->member.state_index < member_executed_index(replica);
}

/* The replica that it takes over from executes the earlier commands itself. */
static bool is_news(const struct remote *remote, const struct line_record *record, uint64_t after)
{
    return record->kind == RECORD_SEATS || (remote->phase != REMOTE_PREPARES && record->index > after);
}

/* A line that does not resume begins at the replica's index, and nobody tells what was written before. Caches may have
 * such keys even if this is the group's first line, since the keys may have been in another group. */
static void tell_gap(struct remote *remote)
{
    if (remote->skipped) {
        member_notices_missed(&remote->member);
        member_ties_settle(&remote->member, true); /* pushes may come before the rows */
    } else if (!remote->resumes && (remote->member.node->notices_wanted & WANTS_KEYS) != 0) {
        member_notices_dropped(&remote->member);
    }
}

void remote_hear_units(struct remote *remote)
{
    struct span unit;
    while (hears_more(remote) && line_unit(&remote->line, &unit)) {
        struct line_record record, state = {0};
        bool has_begun = remote->is_open;
        uint64_t after = remote->member.state_index;
        for (struct span rest = unit; line_record_next(&rest, &record);) {
            if (record.kind == RECORD_STATE) {
                state = record;
            } else if (is_news(remote, &record, after)) {
                /* The first unit of an open line always has rows, and may have answers before them. */
                if (!has_begun && record.kind != RECORD_SEATS)
                    tell_gap(remote);
                has_begun |= record.kind != RECORD_SEATS;
                hear_record(remote, &record);
            }
        }
        member_mirror_flush(&remote->member);
        line_take(&remote->line, unit);
        hear_state(remote, &state, after);
    }
}

void remote_hear_journal(struct remote *remote, const struct member *replica)
{
    const struct guest *guest = guest_find(replica, replica->spec->self);
    struct member *member = &remote->member;
    if (guest == NULL || !guest_journal_reaches(guest, member->state_index))
        return;
    struct line_record record;
    struct span rest = buffer_span(&guests_of(replica)->journal);
    for (uint64_t after = member->state_index; guest_journal_next(guest, after, &rest, &record);)
        hear_record(remote, &record);
    member_mirror_flush(member);
    member->state_index = member_executed_index(replica);
}
