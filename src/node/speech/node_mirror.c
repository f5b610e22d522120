/* Ties at a remote member. It executes nothing, so the member that serves it sends the rows of the ledger that concern
 * its node, and what the service does to its connections. node_tie.c then works as it does at a replica. */
#include "node/speech/speech_internal.h"

bool member_mirror_make(struct member *remote)
{
    remote->parts[PART_speech] = heap_alloc(remote->node->heap, sizeof(struct speech));
    if (speech_of(remote) != NULL)
        member_speech_init(remote);
    return speech_of(remote) != NULL;
}

void member_mirror_free(struct member *remote)
{
    if (speech_of(remote) == NULL)
        return;
    ledger_clear(&speech_of(remote)->ledger);
    ledger_clear(&speech_of(remote)->ties);
    heap_free(remote->node->heap, speech_of(remote));
}

bool member_has_ties(const struct member *member)
{
    return speech_of(member)->ties.count > 0;
}

static void copy_row(struct ledger *to, const struct row *row)
{
    if (row == NULL)
        return;
    struct row *copy = ledger_open(to, row->kind, row->who, row->number);
    copy->index = row->index;
    copy->value = row->value;
    copy->flags = row->flags;
    ledger_keep(to, copy, row_bytes(row));
}

/* The row of that connection, or with 0 those of all connections of its node. */
static struct row *askers_of(const struct ledger *ledger, const struct asker_id *asker, uint32_t *count)
{
    if (asker->connection == 0)
        return ledger_whose(ledger, ROW_ASKER, asker->node, count);
    struct row *row = ledger_find(ledger, ROW_ASKER, asker->node, asker->connection);
    *count = row != NULL;
    return row;
}

static void copy_rows(struct ledger *to, const struct ledger *from, const struct asker_id *asker)
{
    uint32_t count;
    struct row *rows = askers_of(to, asker, &count);
    ledger_remove(to, rows, count);
    rows = askers_of(from, asker, &count);
    for (uint32_t i = 0; i < count; i++)
        copy_row(to, &rows[i]);
    copy_row(to, ledger_find(from, ROW_MEMBER, asker->node, 0));
    copy_row(to, ledger_find(from, ROW_DOUBT, asker->node, 0));
    struct row *doubt = ledger_find(to, ROW_DOUBT, asker->node, 0);
    if (doubt != NULL && ledger_find(from, ROW_DOUBT, asker->node, 0) == NULL)
        ledger_remove(to, doubt, 1);
}

bool member_mirror_write(const struct member *member, const struct asker_id *asker, struct buffer *out)
{
    struct ledger rows = {.heap = member->node->heap};
    copy_rows(&rows, &speech_of(member)->ledger, asker);
    bool written = ledger_write(&rows, out);
    ledger_clear(&rows);
    return written;
}

void member_mirror_read(struct member *remote, uint64_t connection, struct span rows, bool skipped)
{
    struct ledger told = {.heap = remote->node->heap};
    member_ties_flush(remote);
    if (ledger_read(&told, &rows))
        copy_rows(&speech_of(remote)->ledger, &told, &(struct asker_id){remote->spec->self, connection});
    ledger_clear(&told);
    if (connection != 0)
        return;
    member_ties_settle(remote, skipped);
    speech_of(remote)->next_ns = remote->node->now_ns;
}

void member_mirror_hear(struct member *remote, enum guest_news news, uint64_t connection, struct span bytes)
{
    struct ledger *ledger = &speech_of(remote)->ledger;
    if (news == GUEST_REPLY)
        member_tie_reply(remote, connection, bytes);
    if (news == GUEST_PUSH)
        member_tie_push(remote, connection, bytes);
    if (news != GUEST_ENDED)
        return;
    member_ties_flush(remote);
    struct row *asker = ledger_find(ledger, ROW_ASKER, remote->spec->self, connection);
    ledger_remove(ledger, asker, asker != NULL);
    member_tie_ended(remote, connection);
}

void member_mirror_flush(struct member *remote)
{
    member_ties_flush(remote);
}

int64_t member_mirror_turn(struct member *remote)
{
    if (!member_has_ties(remote))
        return INT64_MAX;
    member_speech_turn(remote);
    return member_speech_next_ns(remote);
}

void member_ties_move(struct member *to, struct member *from)
{
    node_wake_parts(to->node);
    struct ledger ties = speech_of(to)->ties;
    speech_of(to)->ties = speech_of(from)->ties;
    speech_of(from)->ties = ties;
    speech_of(to)->ties_due = true;
    speech_of(to)->next_ns = to->node->now_ns;
    if (!to->has_stream && from->role->holds_copy) /* the ledger of a twin is that of another group */
        copy_rows(&speech_of(to)->ledger, &speech_of(from)->ledger, &(struct asker_id){to->spec->self, 0});
}

void member_warn_for_guest(struct member *member)
{
    if (member->service->speaks_on_demand && member_speaks(member))
        member_warn(member);
}
