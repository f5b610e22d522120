/* From the notices of a delivery to those who listen (listening.h). Called inside node_turn and node_read_local, so it
 * hands nothing in, and leaves the front's shared buffers alone. */
#include "front/resp/core/front_internal.h"
#include "front/resp/handover/handover_format.h"
#include "front/resp/listen/listen_events.h"
#include "front/resp/listen/listen_split.h"
#include "front/resp/info/front_node_memory.h"
#include "node/capabilities.h"

static void cut_all(struct front *front, enum audience_kind kind)
{
    for (;;) {
        struct audience_walk walk = audience_from(&front->listening.audiences[kind], 0);
        struct audience_entry entry;
        if (!audience_next(&walk, &entry))
            return;
        struct connection *connection = front->places[entry.place].connection;
        for (unsigned topics = 0; topics < TOPIC_KINDS; topics++)
            listener_leave_all(connection, topics);
        listener_leave_all(connection, kind);
        if (!connection->broken)
            connection_end(connection);
    }
}

/* Returns the kinds of all notices, a bit each. */
static unsigned tell_overdue(struct front *front, struct span notices)
{
    unsigned kinds = 0;
    struct command notice;
    for (struct span rest = notices; command_next(&rest, &notice); kinds |= 1u << notice.op)
        if (notice.op == NOTICE_OVERDUE)
            listen_invalidate(front, notice_argument(&notice, 0), NULL);
    listen_broadcast(front, notices, kinds & 1u << NOTICE_OVERDUE, NULL);
    return kinds;
}

static void tell_in_order(struct front *front, struct span notices, struct connection *asker)
{
    bool flushed = false; /* by the notice before: FLUSHALL makes one for each database */
    for (struct command notice; command_next(&notices, &notice);
         flushed = notice.op == NOTICE_FLUSHED && notice_argument(&notice, 0).size == 0) {
        switch ((enum notice_kind)notice.op) {
        case NOTICE_SUBSCRIBED:
        case NOTICE_UNSUBSCRIBED:
            if (asker != NULL)
                listen_subscribed(asker, &notice);
            break;
        case NOTICE_MESSAGE:
            events_hear(front, &notice);
            break;
        case NOTICE_READ:
            if (asker != NULL)
                listen_track(asker, notice_argument(&notice, 0));
            break;
        case NOTICE_WRITTEN:
        case NOTICE_CHANGED:
            listen_invalidate(front, notice_argument(&notice, 0), notice.op == NOTICE_WRITTEN ? asker : NULL);
            break;
        case NOTICE_FLUSHED:
            if (notice_argument(&notice, 0).size == SLOTS_NOTICE_SIZE) {
                listen_slots_moved(front, slots_notice_load(notice_argument(&notice, 0).data));
                events_hear(front, &notice);
            } else if (!flushed) {
                listen_invalidate_all(front);
            }
            break;
        case NOTICE_COMMANDS_MISSED:
            cut_all(front, AUDIENCE_MONITORS);
            break;
        case NOTICE_OVERDUE:
        case NOTICE_COMMAND:
            break;
        }
    }
}

/* A command that waits for a transaction is answered by a later delivery, whose invalidations must not stay behind it.
 * The cache loses nothing if its own come early too, since its keys are checked at that answer (listen_unnoticed.h). */
static bool may_be_held(struct connection *asker, uint32_t sequence, unsigned kinds)
{
    return listener_tracking(asker).flags != 0 && connection_slot(asker, sequence)->awaits &&
           (kinds & (1u << NOTICE_SUBSCRIBED | 1u << NOTICE_UNSUBSCRIBED)) == 0;
}

void listen_noticed(void *context, const struct notices *notices, uint32_t origin, uint64_t cookie)
{
    struct front *front = context;
    unsigned kinds = tell_overdue(front, notices->list);
    uint32_t sequence = 0;
    struct connection *asker = cookie != 0 ? front_asker(front, cookie, &sequence) : front->listening.reader;
    if (asker != NULL && cookie != 0 && !may_be_held(asker, sequence, kinds))
        listener_defer(asker, sequence);
    if (notices->missed) {
        listen_invalidate_all(front);
        cut_all(front, AUDIENCE_SUBSCRIBERS);
        cut_all(front, AUDIENCE_MONITORS);
        return;
    }
    tell_in_order(front, notices->list, asker);
    listen_broadcast(front, notices->list, kinds & (1u << NOTICE_WRITTEN | 1u << NOTICE_CHANGED), asker);
    if ((front->door.notices_wanted & WANTS_COMMANDS) != 0)
        listen_show_delivered(front, notices->list, asker, origin);
}

void listen_executed(const struct front_call *call, bool handed_in)
{
    struct listener *listener = call->connection->listener;
    const struct command_spec *spec = call->spec;
    /* The exception lasts for a whole transaction, and for the rest of one that it is said in. For a command that may
     * block it lasts until the answer, since a handover may ask that command again. */
    bool may_block = handed_in && call->connection->blocks;
    if (listener != NULL && !may_block && !front_multi_open(call->connection) && spec->parent != OP_CLIENT)
        listener->tracking.flags &= ~(unsigned)TRACKING_CACHING;
    if (listener != NULL && call->collected && spec->op == OP_CLIENT_CACHING &&
        (listener->tracking.flags & TRACKING_OPTIN) != 0)
        listener->tracking.flags |= TRACKING_CACHING;
    bool own = spec->kind == COMMAND_FRONT || front_reports_node_memory(call);
    if (own && !call->collected && !call->rejected && !(handed_in && spec->op == OP_EXEC))
        listen_show_own(call);
}

bool listen_would_overtake(const struct front_call *call)
{
    return (call->spec->op == OP_RESET || call->spec->op == OP_HELLO) && call->connection->listener != NULL &&
           connection_unanswered(call->connection) > 0;
}

const char *listen_refusal(const struct connection *connection)
{
    if (!node_can(connection->front->node)->keep_data)
        return "ERR a gateway executes nothing, so nobody can listen at it: connect to a node";
    return connection->shared ? "ERR listening needs a connection of its own; lockstep_connect makes one" : NULL;
}

uint64_t listen_commands_behind(const struct front *front)
{
    const struct handover *handover = &front->handover;
    struct node_group_status status;
    uint64_t behind = 0;
    for (uint32_t i = 0; i < handover->mark_count; i++) {
        const struct handover_mark *mark = &handover->marks[i];
        if (node_group_status(front->node, mark->group, &status) && status.spec->protocol->traits.one_log &&
            status.state_index < mark->index && mark->index < HANDOVER_REMOTE)
            behind += mark->index - status.state_index;
    }
    return behind;
}
