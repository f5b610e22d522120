/* Commands to services, and their answers.
 *
 * A delivered bundle of an ordered group goes through the session table, which lets each command execute once and in
 * the order sent. Groups without a total order deliver in different orders on different members, so there the protocol
 * itself sees to that, and a bundle goes straight to the service. */
#include <string.h>

#include "base/hash.h"
#include "base/heap_move.h"
#include "base/panic.h"
#include "contract/reply.h"
#include "node/kernel/node_parts.h"
#include "node/last_resort.h"
#include "node/kernel/node_ahead.h"
#include "node/node_copy.h"
#include "node/node_service_log.h"
#include "node/node_shards.h"
#include "node/node_stream.h"

enum { LARGE_BYTES = 16 << 10 }; /* for a smaller bundle it does not pay to free its copies early */

static const char out_of_memory[] = "INDETERMINATE this node has no memory left for the data, and stops";
static const char reply_lost[] = "INDETERMINATE the command was executed once, but its answer was too large to keep";

/* The bulk of a stored record is its bundle: what follows the fixed fields and the bulk's length. */
int member_bundle_at(struct member *member, uint64_t position, struct span *out)
{
    uint8_t slot;
    uint16_t type;
    int error = wal_read(member->node->wal, member->spec->group, position, &slot, &type, out);
    if (error < 0)
        return error;
    invariant(type < RECORD_TYPES_MAX, "DELIVER names a record of its protocol");
    size_t head = slot == RECORD_SLOT_OWN ? STREAM_HEAD_SIZE : member->record_head_size[type];
    invariant(span_take(out, head) != NULL, "DELIVER names a record that ends in a bundle");
    return OK;
}

static void queue_calls(struct member *member, const struct service_out *out)
{
    for (uint32_t i = 0; i < out->call_count; i++) {
        const struct service_call *call = &out->calls[i];
        size_t size = BUNDLE_HEADER_SIZE + call->bytes.size;
        uint8_t *entry = buffer_grow(&member->queued.calls, 12 + size);
        invariant(entry != NULL, "a service's calls have room in the node's heap");
        store_u32(entry, call->to.node);
        store_u32(entry + 4, call->to.group);
        store_u32(entry + 8, (uint32_t)size);
        struct bundle header = {.node = member->node->options->id,
                                .count = 1,
                                .incarnation = member->node->incarnation,
                                .level = member_level(member)};
        bundle_header_write(entry + 12, &header);
        memcpy(entry + 12 + BUNDLE_HEADER_SIZE, call->bytes.data, call->bytes.size);
        member->touched = true;
    }
}

static void tamper_answer(struct member *member, const struct delivery *delivery, struct buffer *reply, size_t from)
{
    const struct node_tamper *tamper = &member->node->tamper;
    if (tamper->answered != NULL && reply->size > from)
        tamper->answered(tamper->context, member->spec->group, delivery, reply->data + from, reply->size - from);
}

/* Who is alone may refuse what it has no room for. */
static bool starves(const struct member *member)
{
    return member->node->options->region_make != NULL && member->spec->member_count > 1;
}

/* Others had room for it. What this member holds now is not the group's state, and its answer not the group's. */
static void stop_starved(struct member *member)
{
    node_fail(member->node,
              "there is no memory left for the data of group %s (%s); give it more: ulimit -v, "
              "vm.overcommit_memory, or a larger machine",
              member->spec->name, ERROR_NO_MEMORY);
    buffer_clear(&member->reply);
    (void)reply_error(&member->reply, out_of_memory);
}

const struct service_log *node_service_log(const struct node *node)
{
    return &node->options->service_log;
}

/* A node without a vote logs the commands of its clients itself. The service would take it for a gateway. */
static const struct service_log *log_for(const struct member *member, const struct delivery *delivery)
{
    static const struct service_log none = {0};
    if (member->role->is_silent)
        return NULL;
    return member->executing.of_node && !delivery->asked_here ? &none : &member->node->options->service_log;
}

void member_execute(struct member *member, const struct delivery *delivery)
{
    struct service_call calls[DELIVER_CALLS_MAX];
    struct service_out out = {.reply = &member->reply,
                              .built_max = member->node->answer_bytes_max,
                              .tick_at_ns = member->tick.at_ns,
                              .log = log_for(member, delivery),
                              .tally = member->role->is_silent
                                           ? NULL
                                           : &member->node->doors[member->executing.for_guest ? GUEST_DOOR : 0].tally,
                              .calls = calls,
                              .call_capacity = DELIVER_CALLS_MAX,
                              .notices_wanted = member->notices_wanted,
                              .voice = member->executing.voice};
    /* After a restart a tick is due to learn whether the service wants one; without its word it was the last. */
    if (delivery->command.op == OP_TICK && !delivery->read) out.tick_at_ns = SERVICE_NO_TICK;
    buffer_clear(&member->reply);
    if (delivery->command.op < OP_SERVICE_FIRST && parts_execute(member, delivery))
        return;
    if (member->ahead != NULL)
        member_ahead_take(member, false, delivery->index, &out);
    else
        member->service->deliver(member->service_self, delivery, &out);
    if (heap_refused(member->service_heap) > member->refused_to_reads && starves(member))
        stop_starved(member);
    else if (out.notices.list.size > 0 || out.notices.missed)
        member_notices_tell(member, delivery, &out.notices);
    member->has_reports |= out.reports;
    if (out.needs_voice && !delivery->read)
        parts_on_member(member, MEMBER_NEEDS_VOICE);
    /* Where lies are masked, so is this, and no word stops a member. */
    if (out.departed && group_can(member->spec)->trust_one_node)
        node_fail(member->node,
                  "scripts have written other data here than at the majority of group %s (%s); give this node the "
                  "build that the others run, and an empty data directory",
                  member->spec->name, ERROR_CORRUPT);
    tamper_answer(member, delivery, &member->reply, 0);
    member->tick.at_ns = out.tick_at_ns;
    if (out.call_count > 0)
        queue_calls(member, &out);
}

void member_start_service(struct member *member)
{
    if (member->service->start == NULL || member->start.kind != START_FIRST || member->spec->instance > 0)
        return;
    struct service_call calls[DELIVER_CALLS_MAX];
    struct service_out out = {
        .reply = &member->reply, .tick_at_ns = member->tick.at_ns, .calls = calls, .call_capacity = DELIVER_CALLS_MAX};
    member->service->start(member->service_self, member->node->options->id, &out);
    member->tick.at_ns = out.tick_at_ns;
    queue_calls(member, &out);
}

static void queue_result(struct member *member, uint64_t tag)
{
    uint8_t *entry = buffer_grow(&member->queued.results, 12);
    invariant(entry != NULL, "results have room in the node's heap");
    store_u64(entry, tag);
    store_u32(entry + 8, (uint32_t)member->reply.size);
    invariant(buffer_append(&member->queued.results, member->reply.data, member->reply.size), "results have room");
    member->touched = true;
}

static void answer_own(struct member *member, uint64_t number, uint64_t index, struct span bytes)
{
    struct answer answer = {.kind = ANSWER_VALUE, .bytes = bytes, .index = index};
    lane_answer(member, &member->lanes[0], number, &answer);
}

bool node_answer_append(struct node *node, struct buffer *out, struct span bytes)
{
    bool is_reply = false;
    for (uint32_t i = 0; i < node->member_count; i++)
        is_reply |= node->answering.lane != NULL && bytes.data == node->members[i]->reply.data;
    if (!is_reply)
        return buffer_append(out, bytes.data, bytes.size);
    uint8_t *to = buffer_grow(out, bytes.size);
    if (to != NULL)
        heap_move(node->heap, to, bytes);
    return to != NULL;
}

static void execute_update(struct member *member, const struct effect_deliver *deliver, const struct bundle *bundle,
                           const struct command *command, uint64_t index)
{
    struct delivery delivery = delivery_of_update(member, deliver, bundle, command, index);
    member->executing.asked_number = delivery.asked_here && !delivery.read
                                         ? bundle->first_number + (index - deliver->index)
                                         : 0;
    if (!parts_take_command(member, &delivery, bundle->incarnation))
        member_execute(member, &delivery);
    member->executing.asked_number = 0;
    struct node *node = member->node;
    node->counters.updates++;
    if (index % COMMAND_SAMPLING == 0)
        PARTS_CALL(samples, member, command->whole, false);
    if (node->observer.applied != NULL && !member->role->is_silent)
        node->observer.applied(node->observer.context, member->spec->group, &delivery);
    if (deliver->result) queue_result(member, deliver->tag);
}

static void tell_client(struct member *member, const struct peer *client, const struct command *command,
                        const struct client_answer *answer)
{
    const struct serving *serving = member->executing.for_guest ? member->node->for_guests : member->node->for_gateways;
    serving->answer(member, client, command, answer);
}

static void tell_again(struct member *member, const struct peer *client, const struct session *session,
                       const struct command *command, uint64_t number)
{
    struct client_answer answer = {.number = number};
    answer.lost = !session_reply(session, number, &answer.bytes);
    tell_client(member, client, command, &answer);
}

/* Executes a command of an ordered group so that a crash in it can be traced to it. False: the node has stopped. */
static bool execute_entry(struct member *member, const struct effect_deliver *deliver, const struct bundle *bundle,
                          const struct command *command, uint64_t index)
{
    struct last_resort *resort = member->node->options->last_resort;
    bool careful = resort != NULL && resort->careful;
    enum entry_verdict verdict = careful ? last_resort_judge(member, index, command) : ENTRY_EXECUTE;
    if (verdict != ENTRY_EXECUTE)
        return verdict == ENTRY_SKIP;
    entry_enter(resort, 0, member->spec->group, index, command);
    execute_update(member, deliver, bundle, command, index);
    entry_leave(resort, 0);
    if (careful)
        last_resort_acquit(resort, member->spec->group, index);
    return true;
}

/* The command's number decides whether it executes now. */
static void deliver_in_session(struct member *member, const struct effect_deliver *deliver, const struct bundle *bundle,
                               struct session *session, const struct command *command, uint32_t place,
                               const struct peer *client)
{
    struct node *node = member->node;
    uint64_t number = bundle->first_number + place, index = deliver->index + place;
    struct span reply = {0};
    enum session_verdict verdict = session == NULL ? SESSION_STALE : session_judge(session, number);
    member->passed_over += verdict != SESSION_EXECUTE;
    switch (verdict) {
    case SESSION_EXECUTE:
        if (!execute_entry(member, deliver, bundle, command, index))
            break;
        reply = (struct span){member->reply.data, member->reply.size};
        session_record(&member->sessions, session, number, reply);
        if (reply.size > SESSION_REPLY_BYTES_MAX && member->executing.of_node)
            node->for_guests->keep_large_reply(member, bundle, number, reply);
        node->answering.executed = command;
        if (member_sent_bundle(member, bundle))
            answer_own(member, number, index, reply);
        node->answering.executed = NULL;
        if (client != NULL)
            tell_client(member, client, command,
                        &(struct client_answer){.number = number, .index = index, .bytes = reply});
        break;
    case SESSION_DUPLICATE:
        node->counters.duplicates++;
        if (client != NULL)
            tell_again(member, client, session, command, number);
        if (!member_sent_bundle(member, bundle) || !lane_waiting(&member->lanes[0], number))
            break;
        if (session_reply(session, number, &reply)) {
            answer_own(member, number, index, reply);
        } else {
            struct answer answer = {.kind = ANSWER_INDETERMINATE, .bytes = span_string(reply_lost)};
            lane_answer(member, &member->lanes[0], number, &answer);
        }
        break;
    case SESSION_STALE: node->counters.duplicates++; break;
    case SESSION_GAP: node->counters.gaps_skipped++; break;
    }
}

static void deliver_plain(struct member *member, const struct effect_deliver *deliver, const struct bundle *bundle,
                          const struct command *command, uint32_t place)
{
    execute_update(member, deliver, bundle, command, deliver->index + place);
    if (deliver->result || deliver->kind == DELIVER_READ || bundle->first_number == 0 ||
        !member_sent_bundle(member, bundle))
        return;
    answer_own(member, bundle->first_number + place, deliver->index + place,
               (struct span){member->reply.data, member->reply.size});
}

static void after_bundle(struct member *member, const struct effect_deliver *deliver)
{
    PARTS_CALL(after_bundle, member, deliver);
}

/* Every node of a sharded cluster may be a client of any group. The limit of sessions remains where a client may be
 * Byzantine. */
static bool takes_any_session(const struct member *member)
{
    return member_level(member) >= LEVEL_SHARDS && group_can(member->spec)->trust_one_node;
}

/* Before each command of a run. `seen` is the count of the node's waits for cold values before the previous one. */
static void tell_of_wait(struct member *member, uint64_t *seen, const struct command *command, struct span rest)
{
    if (member->node->counters.cold_reads_awaited == *seen)
        return;
    *seen = member->node->counters.cold_reads_awaited;
    PARTS_CALL(has_waited, member, span_of(command->whole.data, command->whole.size + rest.size));
}

void member_execute_bundle(struct member *member, const struct effect_deliver *deliver, struct span bytes)
{
    struct bundle bundle;
    if (!bundle_open(bytes, &bundle)) {
        node_reject(member->node, REJECT_BODY);
        return;
    }
    /* A question (a vote, say) changes nothing, so it is no matter of the session's. */
    bool ordered = member->protocol->traits.sessions == SESSIONS_BY_NODE && deliver->kind == DELIVER_UPDATE;
    /* Sessions of nodes that have left stay, for their commands may yet come again; they take no client's room. */
    bool has_room = member->sessions.count < SESSION_CLIENTS_MAX + member->instance.roster->departed ||
                    member_seats(member, bundle.node) || takes_any_session(member);
    member->executing.of_node = bundle.flags != 0 && group_can(member->spec)->serve_outsiders;
    struct session *session = ordered && bundle.count > 0 ? session_open(&member->sessions, &bundle, has_room) : NULL;
    if (ordered && session == NULL && bundle.count > 0 && member_sent_bundle(member, &bundle)) {
        parts_on_member(member, MEMBER_OVERTAKEN);
        return;
    }
    if (bytes.size > LARGE_BYTES && deliver->record != 0 && session != NULL && member_sent_bundle(member, &bundle) &&
        session_judge(session, bundle.first_number) == SESSION_EXECUTE)
        lane_forget_bytes(member, &bundle);
    if (member->guests.any)
        member->executing.for_guest = member->node->for_guests->asks(member, &bundle);
    const struct peer *client = member->executing.for_guest ? node_peer_of(member->node, bundle.node)
                                                            : member_client(member, bundle.node, bundle.incarnation);
    struct span rest = bundle.commands;
    struct command command;
    uint64_t waits = member->node->counters.cold_reads_awaited;
    for (uint32_t place = 0; command_next(&rest, &command); place++) {
        if (member->node->failed)
            return;
        tell_of_wait(member, &waits, &command, rest);
        if (member->ahead == NULL)
            member_foresee(member, place, rest);
        if (ordered)
            deliver_in_session(member, deliver, &bundle, session, &command, place, client);
        else deliver_plain(member, deliver, &bundle, &command, place);
    }
    member->executing.for_guest = false;
    if (deliver->kind == DELIVER_READ || member->node->failed)
        return;
    uint64_t last = deliver->index + (bundle.count > 0 ? bundle.count - 1 : 0);
    if (last > member->state_index) member->state_index = last;
    if (deliver->time_ns > member->state_time_ns) member->state_time_ns = deliver->time_ns;
    member->executed_ns = member->node->now_ns;
    member_time_heard(member, deliver->time_ns);
    after_bundle(member, deliver);
}

static bool reads_for_guest(const struct member *member)
{
    return member->guests.any && member->executing.asked_number != 0 &&
           lane_cookie(member, &member->lanes[1], member->executing.asked_number) >> NODE_DOOR_SHIFT == GUEST_DOOR;
}

/* `ahead`: the service has executed it already. */
static bool serve_read(struct member *member, struct span command_bytes, int64_t time_ns, uint32_t origin,
                       struct buffer *reply, bool ahead)
{
    struct delivery delivery = delivery_of_read(member, member_executed_index(member), time_ns, origin,
                                                &member->random);
    if (!command_open(command_bytes, &delivery.command)) return false;
    struct service_out out = {.reply = reply,
                              .built_max = member->node->answer_bytes_max,
                              .log = &member->node->options->service_log,
                              .tally = &member->node->doors[reads_for_guest(member) ? GUEST_DOOR : 0].tally,
                              .tick_at_ns = member->tick.at_ns,
                              .notices_wanted = member->notices_wanted};
    size_t from = reply->size, refused = heap_refused(member->service_heap);
    if (ahead)
        member_ahead_take(member, true, member->executing.asked_number, &out);
    else
        member->service->deliver(member->service_self, &delivery, &out);
    member->refused_to_reads += heap_refused(member->service_heap) - refused;
    if (out.notices.list.size > 0 || out.notices.missed)
        member_notices_tell(member, &delivery, &out.notices);
    tamper_answer(member, &delivery, reply, from);
    member->has_reports |= out.reports;
    member->node->counters.reads++;
    return true;
}

bool member_read(struct member *member, struct span command_bytes, int64_t time_ns, uint32_t origin,
                 struct buffer *reply)
{
    return serve_read(member, command_bytes, time_ns, origin, reply, false);
}

/* Under consensus every later state is committed too, so a confirmed read is still linearizable if it executes later.
 * Hundreds of large replies in one turn would keep a leader from its heartbeats. */
static uint64_t reply_bytes_at_once(const struct member *member)
{
    enum { MESSAGES = 4 };
    bool may_wait = protocol_is_consensus(member->spec->protocol) && group_can(member->spec)->rely_on_leader;
    return may_wait ? MESSAGES * member->spec->tuning.append_bytes_max : UINT64_MAX;
}

/* Reads by number: the commands lie in the bundles of the own reads' lane. False: it has stopped before `end`. */
static bool serve_reads(struct member *member, uint64_t number, uint64_t end, int64_t time_ns)
{
    struct lane *lane = &member->lanes[1];
    uint64_t bytes = 0, bytes_max = reply_bytes_at_once(member), waits = member->node->counters.cold_reads_awaited;
    while (number < end) {
        struct outgoing *outgoing = lane_find(lane, number);
        if (outgoing == NULL) {
            number++;
            continue;
        }
        uint64_t last = outgoing->first + outgoing->count < end ? outgoing->first + outgoing->count : end;
        struct span rest = {outgoing->bytes.data + BUNDLE_HEADER_SIZE, outgoing->bytes.size - BUNDLE_HEADER_SIZE};
        struct command command;
        for (uint64_t skip = outgoing->first; skip < number && command_next(&rest, &command); skip++) {
        }
        /* The answer that completes the bundle frees it: its last number may have been answered before. */
        uint64_t complete = outgoing->first + outgoing->count;
        for (; number < last && lane->first_incomplete < complete && command_next(&rest, &command); number++) {
            if (member->ahead == NULL)
                member_foresee(member, number - outgoing->first, rest);
            if (!lane_waiting(lane, number)) continue;
            if (bytes > bytes_max && member->ahead == NULL)
                return false;
            tell_of_wait(member, &waits, &command, rest);
            buffer_clear(&member->reply);
            member->executing.asked_number = number;
            serve_read(member, command.whole, time_ns, member->node->options->id, &member->reply,
                       member->ahead != NULL);
            bytes += member->reply.size;
            member->executing.asked_number = 0;
            struct answer answer = {.kind = ANSWER_VALUE,
                                    .bytes = {member->reply.data, member->reply.size},
                                    .index = member->state_index};
            lane_answer(member, lane, number, &answer);
        }
        number = last;
    }
    return true;
}

/* Reads keep their order. What confirms one also confirms all that came before it. */
static void deliver_reads(struct member *member, const struct effect_deliver *deliver)
{
    struct postponed_reads *postponed = &member->lanes[1].postponed;
    uint64_t end = deliver->first_number + deliver->count;
    if (!member_has_postponed_reads(member) && serve_reads(member, deliver->first_number, end, deliver->time_ns))
        return;
    if (end > postponed->end)
        *postponed = (struct postponed_reads){.end = end, .index = member->state_index, .time_ns = deliver->time_ns};
}

/* Not while they are becoming updates, or they would overtake those that have. */
bool member_may_resume_reads(const struct member *member)
{
    const struct lane *lane = &member->lanes[1];
    return member_has_postponed_reads(member) && !lane->awaits_order && member->adopting.phase == ADOPT_NONE &&
           member->state_index >= lane->postponed.index;
}

void member_resume_reads(struct member *member)
{
    const struct lane *lane = &member->lanes[1];
    int64_t time_ns = lane->postponed.time_ns > member->state_time_ns ? lane->postponed.time_ns : member->state_time_ns;
    (void)serve_reads(member, lane->first_incomplete, lane->postponed.end, time_ns);
}

void member_deliver(struct member *member, const struct effect_deliver *deliver)
{
    invariant(member->adopting.phase == ADOPT_NONE, "nothing is delivered while a checkpoint is adopted");
    if (deliver->kind == DELIVER_LOOK) {
        (void)parts_take_delivery(member, deliver, (struct span){0});
        return;
    }
    if (deliver->kind == DELIVER_READ && deliver->record == 0 && deliver->bundle.size == 0) {
        deliver_reads(member, deliver);
        return;
    }
    struct span bytes = deliver->bundle;
    int error = deliver->record != 0 ? member_bundle_at(member, deliver->record, &bytes) : OK;
    if (error < 0)
        member_fail_to_read(member, error);
    if (member->node->failed) return;
    if (bytes.size > LARGE_BYTES && deliver->record != 0)
        wal_delivered(member->node->wal, member->spec->group, deliver->record);
    if (parts_take_delivery(member, deliver, bytes))
        after_bundle(member, deliver);
    else
        member_execute_bundle(member, deliver, bytes);
}

bool node_read_local(struct node *node, uint32_t group, struct span command, struct buffer *reply)
{
    struct member *member = node_member_of(node, group);
    if (member == NULL || member->adopting.phase != ADOPT_NONE || !member->role->has_state)
        return false;
    if (member->protocol->traits.reads == READS_WITH_BYTES)
        return false;
    return member_read(member, command, member_time_ns(member), node->options->id, reply);
}

bool node_copy_index(const struct node *node, uint32_t group, uint64_t *index)
{
    const struct member *member = node_member_of(node, group);
    if (member == NULL || !member->role->holds_copy || member->adopting.phase != ADOPT_NONE ||
        member->stand_in != NULL || member->protocol->traits.reads == READS_WITH_BYTES)
        return false;
    bool known = member->protocol->traits.one_log && (member->state_index > 0 || member->orderer != 0);
    *index = known ? member_executed_index(member) : NODE_INDEX_UNKNOWN;
    return true;
}

void node_copy_foresee(const struct node *node, uint32_t group, struct span commands)
{
    uint64_t index;
    if (node_copy_index(node, group, &index))
        member_foresee(node_member_of(node, group), 0, commands);
}

uint64_t node_digest(struct node *node, uint32_t group)
{
    struct member *member = node_member_of(node, group);
    uint64_t tables = session_table_digest(&member->sessions);
    FOR_PARTS_WITH(digest, tables = part->digest(member, tables));
    return hash_mix(tables + member->instance.roster->version, member->service->digest(member->service_self));
}
