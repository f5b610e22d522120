/* MGET and EXISTS over several shards, without locks and without the log.
 *
 * The shards are read in two rounds, each of them in all shards at once. The first gets the versions of the keys, as
 * WATCH does. The second asks linearizably for the values and then for the versions again. If no version has changed,
 * the values are those of the instant between the rounds. A transaction that had committed by then was prepared in all
 * its shards, so it has either changed a version or makes the read a deferral. A split changes all versions of its
 * shard, and the version of an absent key changes if the key is created and deleted again (KV_FLAG_ABSENCE).
 *
 * The first versions need not be fresh, since stale ones only fail the check. So they come from the node's own replicas
 * where it has some, and then that round sends no message. The versions of a failed check are the first ones for the
 * next. After two failures with fresh versions the command takes locks, as any transaction. */
#include "front/resp/core/front_rules.h"
#include "front/resp/core/front_text.h"
#include "front/resp/shards/shards_rules.h"
#include "front/resp/tx/coordinator.h"
#include "node/capabilities.h"
#include "node/node_shards.h"
#include "service/kv/kv_exec.h"

enum { FAILURES_MAX = 2 };

/* Monitors would hear of each round. A gateway compares the answers of several members, so it has no single index for
 * them. */
bool read_suits(const struct coordinator *coordinator, const struct command *command)
{
    struct front *front = coordinator->front;
    return (command->op == OP_MGET || command->op == OP_EXISTS) && !coordinator_has_token(coordinator) &&
           (front->door.notices_wanted & WANTS_COMMANDS) == 0 && node_can(front->node)->see_progress;
}

/* ---- answers ---- */

static void take_locks(struct coordinator *coordinator)
{
    coordinator->reading.active = false;
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        buffer_clear(&coordinator->parties[i].answers);
}

static void end_round(struct coordinator *coordinator)
{
    struct reading *reading = &coordinator->reading;
    coordinator->asks = false;
    bool has_values = reading->compares && !reading->unread;
    if (reading->error.size > 0 ||
        (has_values && (!reading->changed || front_rule_is_off(coordinator->front, SHARD_READ_UNCHECKED)))) {
        coordinator_end_reading(coordinator);
        return;
    }
    reading->failures += reading->unread || (reading->compares && !reading->may_be_stale);
    reading->may_be_stale &= !reading->compares;
    reading->compares = !reading->unread;
    if (reading->failures == FAILURES_MAX)
        take_locks(coordinator);
    coordinator_list(coordinator);
}

/* Returns false, and notes the failure, unless the answer begins with that type's byte. A shard that has not answered
 * in time would not answer a transaction either. */
static bool is_of_type(struct reading *reading, const struct answer *answer, char type)
{
    bool fits = answer->kind == ANSWER_VALUE && answer->bytes.size > 0 && answer->bytes.data[0] == type;
    if (answer->kind != ANSWER_VALUE && reading->error.size == 0)
        front_print(&reading->error, "-%.*s\r\n", (int)answer->bytes.size, (const char *)answer->bytes.data);
    reading->unread |= !fits;
    return fits;
}

/* Keeps the answer in the form of the answers to the pieces (tx_cut.c). */
static void hear_values(const struct ask *ask, const struct answer *answer)
{
    struct coordinator *coordinator = ask->context;
    struct party *party = &coordinator->parties[ask->note];
    bool counts = coordinator->routes[0].join == JOIN_SUM;
    if (is_of_type(&coordinator->reading, answer, counts ? ':' : '*')) {
        struct span values = counts ? answer->bytes : resp_elements(answer->bytes);
        for (uint32_t i = 0; i < party->count; i++) {
            struct span value = counts && i > 0 ? span_string(":0\r\n") : resp_next(&values);
            coordinator->reading.unread |= !(counts || buffer_append(&party->answers, "*1\r\n", 4)) ||
                                           !buffer_append(&party->answers, value.data, value.size);
        }
        party->values_index = answer->index;
    }
    if (--coordinator->reading.asked == 0)
        end_round(coordinator);
}

/* The versions vouch only for values that were read before them. */
static bool is_unchanged(const struct party *party, const struct answer *answer)
{
    return party->answers.size > 0 && party->values_index <= answer->index &&
           span_equal(buffer_span(&party->versions), answer->bytes);
}

static void hear_versions(const struct ask *ask, const struct answer *answer)
{
    struct coordinator *coordinator = ask->context;
    struct party *party = &coordinator->parties[ask->note];
    if (is_of_type(&coordinator->reading, answer, '*')) {
        coordinator->reading.changed |= !is_unchanged(party, answer);
        buffer_clear(&party->versions);
        coordinator->reading.unread |= !buffer_append(&party->versions, answer->bytes.data, answer->bytes.size);
    }
    if (--coordinator->reading.asked == 0)
        end_round(coordinator);
}

/* ---- asking ---- */

/* Makes one command of the party's pieces: their own, or WATCH. */
static bool encode(const struct party *party, bool versions, struct buffer *out)
{
    struct span pieces = buffer_span(&party->commands);
    struct command piece;
    bool whole = true;
    buffer_clear(out);
    for (struct span bytes; whole && argument_next(&pieces, &bytes) && command_open(bytes, &piece);)
        whole = (out->size > 0 || command_begin(out, versions ? OP_WATCH : piece.op,
                                                piece.flags | (versions ? KV_FLAG_ABSENCE : 0), party->count) == 0) &&
                buffer_append(out, piece.arguments.data, piece.arguments.size);
    if (whole)
        command_end(out, 0);
    return whole;
}

static bool ask_party(struct coordinator *coordinator, uint32_t place, bool versions, struct buffer *command)
{
    struct front *front = coordinator->front;
    const struct party *party = &coordinator->parties[place];
    if (!node_reach_group(front->node, party->group) || !node_request_room(front->node, party->group, true) ||
        !encode(party, versions, command))
        return false;
    front_set_follows(command->data, false);
    front_set_room(command->data, connection_slot(coordinator->connection, coordinator->sequence)->room);
    const struct ask ask = {.group = party->group,
                            .read = true,
                            .command = buffer_span(command),
                            .done = versions ? hear_versions : hear_values,
                            .context = coordinator,
                            .note = place,
                            .waiter = coordinator->cookie};
    bool asked = ask_once(&front->access, &ask, NULL) == NULL;
    coordinator->reading.asked += asked;
    return asked;
}

static bool read_versions_here(struct coordinator *coordinator, struct party *party, struct buffer *command)
{
    buffer_clear(&party->versions);
    bool known = encode(party, true, command) &&
                 node_read_local(coordinator->front->node, party->group, buffer_span(command), &party->versions) &&
                 party->versions.size > 0 && party->versions.data[0] == '*';
    coordinator->reading.may_be_stale |= known;
    return known;
}

static void ask_all(struct coordinator *coordinator, struct buffer *command)
{
    struct reading *reading = &coordinator->reading;
    reading->unread = reading->changed = false;
    for (uint32_t i = 0; i < coordinator->party_count && !reading->unread; i++) {
        struct party *party = &coordinator->parties[i];
        buffer_clear(&party->answers);
        if (reading->compares)
            reading->unread = !ask_party(coordinator, i, false, command) || !ask_party(coordinator, i, true, command);
        else if (!read_versions_here(coordinator, party, command))
            reading->unread = !ask_party(coordinator, i, true, command);
    }
}

void read_round(struct coordinator *coordinator)
{
    struct reading *reading = &coordinator->reading;
    struct buffer command = {.heap = coordinator->front->heap};
    ask_all(coordinator, &command);
    if (reading->asked == 0 && !reading->unread) { /* all versions have come from this node */
        reading->compares = true;
        ask_all(coordinator, &command);
    }
    buffer_free(&command);
    coordinator->asks = true;
    if (reading->asked == 0)
        end_round(coordinator);
}
