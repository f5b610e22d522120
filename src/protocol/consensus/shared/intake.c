/* What clients ask for (intake.h). */
#include "protocol/consensus/shared/intake.h"

#include <string.h>

#include "base/compare.h"
#include "base/number.h"
#include "contract/command.h"
#include "contract/level.h"

static struct span disk_full_text(uint32_t node, struct effects *out)
{
    static const char before[] = "MISCONF disk full on node ";
    static const char after[] = ": it takes no writes until there is room";
    char text[sizeof before + sizeof after + NUMBER_INTEGER_SIZE_MAX];
    size_t size = sizeof before - 1;
    memcpy(text, before, size);
    size += number_print_u64(text + size, node);
    memcpy(text + size, after, sizeof after - 1);
    size += sizeof after - 1;
    return effects_copy(out, text, size);
}

static void take_own(struct intake *intake, uint64_t first_number, uint32_t count)
{
    uint64_t last = first_number + count - 1;
    if (first_number <= intake->last && intake->repeated_last < last)
        intake->repeated_last = last;
    if (intake->last < last)
        intake->last = last;
}

static bool knows_insist(const struct effects *out)
{
    return out->level == 0 || out->level >= LEVEL_SHARDS;
}

static void forward(const struct intake *intake, uint32_t leader, struct span bundle, bool insists, struct effects *out)
{
    const struct leader_wire *wire = intake->order->wire;
    const struct leader_forward message = {.bundle = bundle};
    /* Not to a later life of the leader, which would not know that it took the bundle before. */
    effect_send_one(out, wire->table, wire->slot, insists ? wire->insist : wire->forward, &message, leader)
        ->to_incarnation = peers_find(intake->peers, leader)->incarnation;
}

uint64_t intake_window_bytes(const struct intake *intake, const struct tuning *tuning)
{
    enum { LOG_BYTES_MIN = 4 << 20 };
    uint64_t flights = tuning->append_bytes_max * intake->peers->flight_max;
    uint64_t log = tuning->checkpoint_log_bytes > LOG_BYTES_MIN ? tuning->checkpoint_log_bytes : LOG_BYTES_MIN;
    return tuning->checkpoint_log_bytes == 0 || flights < log ? flights : log;
}

static bool is_open(struct intake_role role)
{
    return role.leads && role.full_node == 0 && !role.waits;
}

static bool can_order(const struct intake *intake, struct intake_role role)
{
    return is_open(role) && intake->order->load(intake->self) == INTAKE_HAS_ROOM;
}

static bool takes_forwarded(const struct intake *intake, struct intake_role role, struct peer *from, size_t size)
{
    if (!is_open(role))
        return false;
    enum intake_load load = intake->order->load(intake->self);
    if (load == INTAKE_TABLE_FULL || (load == INTAKE_WINDOW_FULL && from->beyond_bytes >= INTAKE_BEYOND_BYTES))
        return false;
    from->beyond_bytes = load == INTAKE_WINDOW_FULL ? from->beyond_bytes + size : 0;
    return true;
}

/* Of a client's session: none of its numbers is ever refused, so nothing is noted of them. */
static void on_client_update(struct intake *intake, struct intake_role role, const struct event *event,
                             struct effects *out)
{
    const struct event_request *request = &event->request;
    if (can_order(intake, role))
        intake->order->append(intake->self, event, request->bytes, request->count, request->origin, out);
    else if (!role.leads && role.leader != 0)
        forward(intake, role.leader, request->bytes, false, out);
    else
        effect_reply(out, REPLY_AGAIN, false, request->first_number, request->count, (struct span){0});
}

static void on_update(struct intake *intake, struct intake_role role, const struct event *event, struct effects *out)
{
    const struct event_request *request = &event->request;
    if (request->count == 0)
        return;
    if (request->origin != 0) {
        on_client_update(intake, role, event, out);
        return;
    }
    if (request->incarnation != intake->incarnation) {
        intake->incarnation = request->incarnation; /* another session counts its numbers anew */
        intake->last = intake->repeated_last = intake->dropped_last = 0;
    }
    bool repeated = request->first_number <= intake->last;
    if (role.full_node != 0 && !repeated) {
        effect_reply(out, REPLY_REFUSED, false, request->first_number, request->count,
                     disk_full_text(role.full_node, out));
        return;
    }
    if (role.leader == 0 || (role.leads && !can_order(intake, role))) {
        effect_reply(out, REPLY_AGAIN, false, request->first_number, request->count, (struct span){0});
        return;
    }
    take_own(intake, request->first_number, request->count);
    if (role.leads)
        intake->order->append(intake->self, event, request->bytes, request->count, intake->peers->self_node, out);
    else
        forward(intake, role.leader, request->bytes,
                repeated && request->first_number <= intake->dropped_last && knows_insist(out), out);
}

static void refuse(const struct intake *intake, const struct event *event, struct leader_refuse refusal,
                   struct effects *out)
{
    const struct leader_wire *wire = intake->order->wire;
    effect_send_one(out, wire->table, wire->slot, wire->refuse, &refusal, event->message.from.node)->to_incarnation =
        event->message.incarnation;
}

static const char *on_forward(struct intake *intake, struct intake_role role, const struct event *event,
                              struct effects *out)
{
    const struct leader_forward *message = event->message.body;
    struct peer *peer = peers_find(intake->peers, event->message.from.node);
    struct bundle bundle;
    if (!bundle_open(message->bundle, &bundle) || bundle.count == 0)
        return "rejected: malformed bundle";
    if (!role.leads)
        return NULL;
    if (bundle.node != peer->node) {
        if (takes_forwarded(intake, role, peer, message->bundle.size))
            intake->order->append(intake->self, event, message->bundle, bundle.count, bundle.node, out);
        return NULL;
    }
    if (peer->taken_incarnation != bundle.incarnation) {
        peer->taken_incarnation = bundle.incarnation;
        peer->taken_last = peer->refused_last = 0;
    }
    uint64_t last = bundle.first_number + bundle.count - 1;
    if (bundle.first_number <= peer->refused_last && event->message.type != intake->order->wire->insist) {
        if (knows_insist(out)) /* perhaps it was only doubled on the way, and then it must not happen any more */
            refuse(intake, event, (struct leader_refuse){bundle.incarnation, peer->refused_last, 0, {0}}, out);
        return NULL;
    }
    if (role.full_node != 0 && bundle.first_number > peer->taken_last) {
        peer->refused_last = larger(peer->refused_last, last);
        struct span text = disk_full_text(role.full_node, out);
        refuse(intake, event, (struct leader_refuse){bundle.incarnation, bundle.first_number, bundle.count, text}, out);
        return NULL;
    }
    if (!takes_forwarded(intake, role, peer, message->bundle.size))
        return NULL;
    peer->taken_last = larger(peer->taken_last, last);
    intake->order->append(intake->self, event, message->bundle, bundle.count, peer->node, out);
    return NULL;
}

static void on_refuse(struct intake *intake, const struct event *event, struct effects *out)
{
    const struct leader_refuse *refusal = event->message.body;
    if (refusal->incarnation != intake->incarnation)
        return;
    if (refusal->count == 0)
        intake->dropped_last = larger(intake->dropped_last, refusal->first_number);
    else if (refusal->first_number > intake->repeated_last)
        effect_reply(out, REPLY_REFUSED, false, refusal->first_number, refusal->count, refusal->text);
}

static void reply_count(uint64_t number, uint32_t members, struct effects *out)
{
    effect_reply(out, REPLY_COUNT, false, number, 1, (struct span){0})->count_stored = members;
}

static void on_count_request(const struct intake *intake, struct intake_role role, const struct event *event,
                             struct effects *out)
{
    const struct leader_wire *wire = intake->order->wire;
    const struct leader_count count = {.number = event->request.first_number, .index = event->request.index};
    if (role.leads)
        thrift_urge_all(intake->peers);
    if (role.leads || role.leader == 0)
        reply_count(count.number, intake->order->count_stored(intake->self, count.index), out);
    else
        effect_send_one(out, wire->table, wire->slot, wire->count, &count, role.leader);
}

static void on_count(const struct intake *intake, struct intake_role role, const struct event *event,
                     struct effects *out)
{
    const struct leader_wire *wire = intake->order->wire;
    const struct leader_count *count = event->message.body;
    if (!role.leads)
        return;
    thrift_urge_all(intake->peers);
    const struct leader_count_ack ack = {.number = count->number,
                                         .count = intake->order->count_stored(intake->self, count->index)};
    effect_send_one(out, wire->table, wire->slot, wire->count_ack, &ack, event->message.from.node)->to_incarnation =
        event->message.incarnation;
}

static void on_count_ack(const struct event *event, struct effects *out)
{
    const struct leader_count_ack *ack = event->message.body;
    reply_count(ack->number, ack->count, out);
}

void intake_on_request(struct intake *intake, struct intake_role role, const struct event *event, struct effects *out)
{
    const struct event_request *request = &event->request;
    if (request->kind == REQUEST_UPDATE)
        on_update(intake, role, event, out);
    else if (request->kind == REQUEST_READ)
        reads_request(intake->reads, role.leader, request->first_number, request->count, out);
    else if (request->kind == REQUEST_COUNT)
        on_count_request(intake, role, event, out);
}

const char *intake_on_message(struct intake *intake, struct intake_role role, const struct event *event,
                              struct effects *out)
{
    const struct leader_wire *wire = intake->order->wire;
    uint16_t type = event->message.type;
    uint32_t from = event->message.from.node;
    if (type == wire->forward || type == wire->insist)
        return on_forward(intake, role, event, out);
    if (type == wire->refuse)
        on_refuse(intake, event, out);
    else if (type == wire->count)
        on_count(intake, role, event, out);
    else if (type == wire->count_ack)
        on_count_ack(event, out);
    else if (type == wire->read && role.leads)
        reads_on_question(intake->reads, peers_find(intake->peers, from), event->message.body);
    else if (type == wire->read_ack && !role.leads && from == role.leader)
        reads_on_answer(intake->reads, event->message.body, out);
    return NULL;
}

void intake_canonical(const struct intake *intake, struct canon *out)
{
    canon_u64(out, intake->incarnation);
    canon_u64(out, intake->last);
    canon_u64(out, intake->repeated_last);
    canon_u64(out, intake->dropped_last);
}
