/* Writes that are under way when their shard is dropped (transfer_internal.h).
 *
 * A node that lags may send a write to a shard that has been merged away, and nobody is left to answer it. It must not
 * simply be sent to the new owner, since it may as well be an earlier write whose answer was lost. So the command that
 * drops a shard lists how far the retired shard has executed each session:
 *
 *     sessions = (u32 node, u64 incarnation, u64 last executed number)...
 *
 * A retired shard refuses all keys for good, so no later number has had an effect. The service ignores the list, and a
 * node that gets past the command by a checkpoint does without it. */
#include "base/array.h"
#include "node/transfer/transfer_internal.h"
#include "service/commands.h"
#include "service/kv/transfer/transfer_state.h"

enum { SESSION_SIZE = 20, SESSIONS_MAX = 1024 };

void driver_say_drop(struct member *member, struct driver *driver, bool has_retired)
{
    const struct session_table *table = &member->sessions;
    struct buffer list = {.heap = member->node->heap};
    bool lists = has_retired && table->count <= SESSIONS_MAX && group_can(member->spec)->trust_one_node &&
                 buffer_reserve(&list, (size_t)table->count * SESSION_SIZE);
    for (uint32_t i = 0; lists && i < table->count; i++) {
        uint8_t *at = buffer_grow(&list, SESSION_SIZE);
        store_u32(at, table->sessions[i].node);
        store_u64(at + 4, table->sessions[i].incarnation);
        store_u64(at + 12, table->sessions[i].last_executed);
    }
    driver_say(member->node, driver, 0, OP_TRANSFER_LIST,
               (struct transfer_words){.verb = TRANSFER_VERB_DROP, .group = driver->group}, buffer_span(&list));
    buffer_free(&list);
}

/* A group never forgets a session, except for a later one of the same node. */
static uint64_t last_executed_of(const struct node *node, struct span sessions)
{
    for (const uint8_t *at; (at = span_take(&sessions, SESSION_SIZE)) != NULL;)
        if (load_u32(at) == node->options->id && load_u64(at + 4) >= node->incarnation)
            return load_u64(at + 4) == node->incarnation ? load_u64(at + 12) : UINT64_MAX;
    return 0;
}

static void note_retired(struct node *node, uint32_t group, struct span sessions)
{
    struct transfers *transfers = transfers_of(node);
    for (uint32_t i = transfers->retired_count; i-- > 0;)
        if (transfers->retired[i].group == group || node_asker_of(node, transfers->retired[i].group) == NULL)
            transfers->retired[i] = transfers->retired[--transfers->retired_count];
    (void)array_append(node->heap, &transfers->retired, &transfers->retired_count, &transfers->retired_capacity,
                       ((struct retired_shard){group, last_executed_of(node, sessions)}));
}

bool transfers_see_drops(struct member *member, const struct effect_deliver *deliver, struct span bytes)
{
    struct node *node = member->node;
    struct bundle bundle;
    if (member != node->members[0] || node->directory.latest_transfer == 0 || deliver->kind != DELIVER_UPDATE ||
        !group_can(member->spec)->trust_one_node || !bundle_open(bytes, &bundle))
        return false;
    struct command command;
    for (struct span rest = bundle.commands, sessions; command_next(&rest, &command);) {
        struct transfer_words words;
        if (command.op == OP_TRANSFER_LIST && transfer_command_decode(&command, &words, &sessions) &&
            words.verb == TRANSFER_VERB_DROP && sessions.size > 0)
            note_retired(node, (uint32_t)words.group, sessions);
    }
    return false;
}

void transfers_spare_unexecuted(struct member *member)
{
    const struct transfers *transfers = transfers_of(member->node);
    uint32_t group = member->spec->group;
    if (directory_find_number(&member->node->directory, group) != NULL) /* its requests may go on elsewhere */
        return;
    for (uint32_t i = 0; i < transfers->retired_count; i++)
        if (transfers->retired[i].group == group)
            member_updates_end_at(member, transfers->retired[i].last_executed);
}
