/* What a service holds of connections, as all members know it: who waits under which ticket, and who listens.
 *
 * A later reply is kept until its connection waits again or ends, also when its node is given up: that node may go past
 * it by adopting a checkpoint, and would else ask for a second one. */
#include "node/speech/speech_internal.h"
#include "node/speech/speech_rules.h"

static struct row *row_of(const struct member *member, const struct asker_id *asker)
{
    return ledger_find(&speech_of(member)->ledger, ROW_ASKER, asker->node, asker->connection);
}

/* Of the request that is being delivered. */
static struct row *open_asker(struct member *member, struct asker_id *out)
{
    struct speech *speech = speech_of(member);
    uint32_t count;
    *out = (struct asker_id){speech->delivery->origin, speech->connection};
    (void)ledger_whose(&speech->ledger, ROW_ASKER, out->node, &count);
    if (out->connection == 0 || (count >= SPEECH_ASKERS_MAX && row_of(member, out) == NULL))
        return NULL;
    struct row *row = ledger_open(&speech->ledger, ROW_ASKER, out->node, out->connection);
    row->flags |= ASKER_KNOWN;
    return row;
}

bool member_hold(void *context, struct ticket *out)
{
    struct member *member = context;
    struct row *row = open_asker(member, &out->asker);
    if (row == NULL || (row->flags & ASKER_WAITS) != 0)
        return false;
    row->flags = (row->flags & ~(uint32_t)ASKER_ANSWERED) | ASKER_WAITS;
    row->index = out->index = speech_of(member)->delivery->index;
    ledger_keep(&speech_of(member)->ledger, row, (struct span){0});
    return true;
}

/* NULL: nobody waits under it. */
static struct row *holder_of(const struct member *member, const struct ticket *ticket)
{
    struct row *row = row_of(member, &ticket->asker);
    return row != NULL && (row->flags & ASKER_WAITS) != 0 && row->index == ticket->index ? row : NULL;
}

bool member_reaches(void *context, const struct ticket *ticket)
{
    const struct member *member = context;
    return holder_of(member, ticket) != NULL &&
           ledger_find(&speech_of(member)->ledger, ROW_DOUBT, ticket->asker.node, 0) == NULL;
}

bool member_reply_later(void *context, const struct ticket *ticket, struct span value)
{
    struct member *member = context;
    struct ledger *ledger = &speech_of(member)->ledger;
    struct row *row = holder_of(member, ticket);
    if (row == NULL)
        return false;
    row->flags &= ~(uint32_t)ASKER_WAITS;
    if (!rule_is_off(member->spec, ABLATION_REPLY_NOT_KEPT))
        row->flags |= ASKER_ANSWERED;
    if (value.size <= SPEECH_BYTES_MAX && ledger->kept_bytes + value.size <= SPEECH_KEPT_MAX &&
        !service_left_unbuilt(value))
        ledger_keep(ledger, row, value);
    if (member_view_is_here(member, ticket->asker.node))
        member_tie_reply(member, ticket->asker.connection, value);
    member_tell_guest(member, GUEST_REPLY, &ticket->asker, value);
    return true;
}

bool member_listen(void *context, struct asker_id *out)
{
    struct row *row = open_asker(context, out);
    if (row != NULL)
        row->flags |= ASKER_LISTENS;
    return row != NULL;
}

void member_push(void *context, const struct asker_id *to, struct span value)
{
    struct member *member = context;
    bool is_here = member_view_is_here(member, to->node);
    const struct row *row = is_here || member->guests.any ? row_of(member, to) : NULL;
    if (row == NULL || (row->flags & (ASKER_LISTENS | ASKER_DEAF)) != ASKER_LISTENS)
        return;
    if (is_here)
        member_tie_push(member, to->connection, value);
    member_tell_guest(member, GUEST_PUSH, to, value);
}

/* All that leave together are silenced before the service hears of the first: else it might hand to the next of them
 * what that one held. */
static void silence(struct row *row)
{
    row->flags &= ~(uint32_t)ASKER_WAITS;
    if ((row->flags & ASKER_LISTENS) != 0)
        row->flags |= ASKER_DEAF;
}

/* Rows move when the service makes a call. */
static void tell_left(struct member *member, struct row *row)
{
    if ((row->flags & ASKER_KNOWN) == 0)
        return;
    row->flags &= ~(uint32_t)ASKER_KNOWN;
    member_hear(member, (struct news){.kind = NEWS_LEFT, .left = {row->who, row->number}});
}

void member_askers_leave(struct member *member, uint32_t node, bool for_good)
{
    struct ledger *ledger = &speech_of(member)->ledger;
    uint32_t count;
    struct row *rows = ledger_whose(ledger, ROW_ASKER, node, &count);
    for (uint32_t i = 0; i < count; i++)
        silence(&rows[i]);
    for (uint32_t i = 0; i < count; i++) {
        tell_left(member, &rows[i]);
        rows = ledger_whose(ledger, ROW_ASKER, node, &count);
    }
    if (for_good)
        ledger_remove(ledger, rows, count);
}

void member_askers_ended(struct member *member, const struct word *word)
{
    uint32_t node = speech_of(member)->delivery->origin;
    for (size_t at = 0; at + 8 <= word->bytes.size; at += 8) {
        struct row *row = row_of(member, &(struct asker_id){node, load_u64(word->bytes.data + at)});
        if (row != NULL)
            silence(row);
    }
    for (size_t at = 0; at + 8 <= word->bytes.size; at += 8) {
        const struct asker_id asker = {node, load_u64(word->bytes.data + at)};
        if (row_of(member, &asker) != NULL) {
            tell_left(member, row_of(member, &asker));
            ledger_remove(&speech_of(member)->ledger, row_of(member, &asker), 1);
        }
        if (member_view_is_here(member, node))
            member_tie_ended(member, asker.connection);
        member_tell_guest(member, GUEST_ENDED, &asker, (struct span){0});
    }
}
