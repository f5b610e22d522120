/* A member as the coordinator of its clients' operations: the queue of requests, and the two phases of an operation.
 *
 * The coordinator sends its messages to itself as well, so its own votes are counted like any others. */
#include "base/panic.h"
#include "contract/command.h"
#include "contract/reply.h"
#include "lessons/replica/quorums/quorums_internal.h"

enum {
    ENTRY_HEAD_SIZE = 12,
    COMMAND_SIZE_MAX = COMMAND_HEADER_SIZE + 2 * ARGUMENT_HEADER_SIZE + QUORUMS_PAIR_SIZE_MAX,
};

static const char too_large[] = "ERR a key and its value take at most 1024 bytes together in a group of registers";
static const char too_few_votes[] =
    "CLUSTERDOWN the members that answer have too few votes for a quorum; the command has not been executed";
static const char write_unfinished[] = "INDETERMINATE the members that have stored the value have too few votes for a "
                                       "write quorum; later reads may or may not return it";

static bool is_reads(const struct quorums *self, const struct quorums_lane *lane)
{
    return lane != self->lanes;
}

static void refuse_up_to(const struct quorums *self, const struct quorums_lane *lane, uint64_t first, uint64_t end,
                         const char *why, struct effects *out)
{
    if (first < end)
        effect_reply(out, REPLY_REFUSED, is_reads(self, lane), first, (uint32_t)(end - first), span_string(why));
}

/* ---- the queue ---- */

static bool enqueue(struct quorums_lane *lane, uint64_t number, struct span command)
{
    size_t size = command.size <= COMMAND_SIZE_MAX ? command.size : 0;
    if (lane->queue.size - lane->queue_at + ENTRY_HEAD_SIZE + size > QUORUMS_QUEUE_SIZE_MAX)
        return false;
    uint8_t *entry = buffer_grow(&lane->queue, ENTRY_HEAD_SIZE + size);
    invariant(entry != NULL, "heap_size() has room for the queues");
    store_u64(entry, number);
    store_u32(entry + 8, (uint32_t)size);
    memcpy(entry + ENTRY_HEAD_SIZE, command.data, size);
    return true;
}

/* The command stays valid until the next request is taken in. */
static bool dequeue(struct quorums_lane *lane, uint64_t *number, struct span *command)
{
    if (lane->queue_at == lane->queue.size)
        return false;
    const uint8_t *entry = lane->queue.data + lane->queue_at;
    *number = load_u64(entry);
    *command = span_of(entry + ENTRY_HEAD_SIZE, load_u32(entry + 8));
    lane->queue_at += ENTRY_HEAD_SIZE + command->size;
    return true;
}

/* The node hands in again what is unanswered, so numbers that were seen before are skipped. */
static void take_bundle(struct quorums *self, struct quorums_lane *lane, const struct event_request *request,
                        struct effects *out)
{
    const char *why_not = NULL;
    struct bundle bundle = {0};
    if (self->lost)
        why_not = "CLUSTERDOWN this member has lost its disk and its votes; nothing was executed: ask another member";
    else if (!bundle_open(request->bytes, &bundle) || bundle.level > COMMAND_LEVEL)
        why_not = "ERR malformed bundle";
    if (2 * lane->queue_at >= lane->queue.size) {
        buffer_consume(&lane->queue, lane->queue_at);
        lane->queue_at = 0;
    }
    uint64_t number = request->first_number, end = number + request->count;
    struct command command;
    for (struct span rest = bundle.commands; why_not == NULL && command_next(&rest, &command); number++) {
        if (number >= lane->next_number && !enqueue(lane, number, command.whole)) {
            why_not = "BUSY 256 KiB of commands wait at this member already; the command has not been executed";
            break;
        }
    }
    if (why_not != NULL)
        refuse_up_to(self, lane, number > lane->next_number ? number : lane->next_number, end, why_not, out);
    if (end > lane->next_number)
        lane->next_number = end;
    lane->first_incomplete = request->first_incomplete;
}

void quorums_on_request(struct quorums *self, const struct event_request *request, struct effects *out)
{
    switch (request->kind) {
    case REQUEST_UPDATE:
    case REQUEST_READ:
        take_bundle(self, &self->lanes[request->kind == REQUEST_READ], request, out);
        break;
    case REQUEST_COUNT: /* WAIT asks who has stored an index of the log, and there is no such log */
        effect_reply(out, REPLY_COUNT, false, request->first_number, request->count, (struct span){0});
        break;
    case REQUEST_CALL:
        break;
    }
}

/* ---- phases ---- */

/* Sends the message of the present phase to the members that have not answered it. */
static void send_phase(struct quorums *self, struct quorums_lane *lane, struct effects *out)
{
    uint32_t nodes[QUORUM_MEMBERS_MAX], count = 0;
    for (uint32_t place = 0; place < self->spec->member_count; place++)
        if ((lane->answered >> place & 1) == 0)
            nodes[count++] = self->spec->members[place];
    const uint32_t *to = (const void *)effects_copy(out, nodes, count * sizeof *nodes).data;
    uint64_t ticket = quorums_ticket(self, lane);
    if (lane->phase == QUORUMS_ASKING) {
        const struct quorums_query query = {ticket, effects_copy(out, lane->subject.pair, lane->subject.key_size)};
        effect_send(out, &quorums_messages, 0, QUORUMS_QUERY, &query, to, count);
    } else {
        const struct quorums_offer install = versioned_offer(&lane->subject, ticket, out);
        struct effect_send *send = effect_send(out, &quorums_messages, 0, QUORUMS_INSTALL, &install, to, count);
        send->after = lane->after > self->stored ? lane->after : 0;
    }
    lane->sends++;
    effect_arm(out, 0, QUORUMS_TIMER_RESEND, is_reads(self, lane), self->resend_at_ns);
}

static void enter_phase(struct quorums *self, struct quorums_lane *lane, enum quorums_phase phase, uint32_t answered,
                        struct effects *out)
{
    lane->phase = phase;
    lane->answered = answered;
    lane->holders = lane->sends = 0;
    send_phase(self, lane, out);
}

static void end_operation(struct quorums *self, struct quorums_lane *lane, enum reply_kind kind, struct span answer,
                          struct effects *out)
{
    effect_reply(out, kind, is_reads(self, lane), lane->number, 1, answer);
    if (lane->phase != QUORUMS_IDLE)
        effect_disarm(out, 0, QUORUMS_TIMER_RESEND, is_reads(self, lane));
    lane->phase = QUORUMS_IDLE;
    if (lane->queue_at < lane->queue.size)
        effect_again(out);
}

static void succeed(struct quorums *self, struct quorums_lane *lane, struct effects *out)
{
    const struct versioned *subject = &lane->subject;
    buffer_clear(&self->answer);
    bool room = lane->writes                    ? reply_simple(&self->answer, "OK")
                : subject->version.counter == 0 ? reply_null(&self->answer)
                                                : reply_bulk(&self->answer, versioned_value(subject));
    invariant(room, "heap_size() has room for an answer");
    lane->last = (struct quorums_outcome){quorums_ticket(self, lane), quorums_key_hash(subject), subject->version,
                                          lane->writes};
    end_operation(self, lane, REPLY_ANSWER, effects_copy(out, self->answer.data, self->answer.size), out);
}

/* Makes the command the lane's operation. Returns NULL, or the text of the error that answers it. */
static const char *read_command(struct quorums_lane *lane, struct span bytes)
{
    struct command command;
    struct span key, value = {0};
    if (!command_open(bytes, &command))
        return too_large;
    lane->writes = command.op == QUORUMS_OP_SET && command.argc == 2;
    if (!lane->writes && (command.op != QUORUMS_OP_GET || command.argc != 1))
        return "ERR a group of registers takes only GET key and SET key value, without options";
    if ((command.flags & QUORUMS_FLAG_DATABASE) != 0)
        return "ERR a group of registers has only database 0; SELECT 0 first";
    if (!lane->writes && (command.flags & QUORUMS_FLAG_TRACKED) != 0)
        return "ERR a group of registers sends no invalidations; turn CLIENT TRACKING off";
    (void)argument_next(&command.arguments, &key);
    (void)argument_next(&command.arguments, &value);
    if (key.size + value.size > QUORUMS_PAIR_SIZE_MAX)
        return too_large;
    (void)versioned_read((struct version){0}, (uint32_t)key.size, key, &lane->subject);
    if (value.size > 0)
        memcpy(lane->subject.pair + key.size, value.data, value.size);
    lane->subject.size += (uint32_t)value.size;
    return NULL;
}

void quorums_begin(struct quorums *self, struct quorums_lane *lane, struct effects *out)
{
    struct span command;
    while (lane->phase == QUORUMS_IDLE && dequeue(lane, &lane->number, &command)) {
        if (lane->number < lane->first_incomplete)
            continue; /* the node has stopped waiting for it */
        const char *error = read_command(lane, command);
        if (error != NULL)
            end_operation(self, lane, REPLY_REFUSED, span_string(error), out);
        else
            enter_phase(self, lane, QUORUMS_ASKING, 0, out);
        return;
    }
}

/* The new version is also above the writer's own copy, which holds every version that the writer has ever sent. */
static void install_write(struct quorums *self, struct quorums_lane *lane, struct effects *out)
{
    struct versioned *subject = &lane->subject;
    const char *error = quorums_cannot_store(self, versioned_key(subject));
    if (error != NULL) {
        end_operation(self, lane, REPLY_REFUSED, span_string(error), out);
        return;
    }
    const struct quorums_copy *own = quorums_find(self, versioned_key(subject));
    if (own != NULL && version_is_older(subject->version, own->held.version))
        subject->version = own->held.version;
    subject->version = (struct version){subject->version.counter + 1, self->spec->self};
    own = quorums_keep(self, subject, out);
    lane->after = quorums_lack(self, QUORUMS_VERSION_REUSED) ? 0 : own->position;
    enter_phase(self, lane, QUORUMS_INSTALLING, 0, out);
}

static bool needs_write_back(const struct quorums *self, const struct quorums_lane *lane)
{
    return self->rule.write_back && !quorums_lack(self, QUORUMS_NO_WRITE_BACK) && lane->subject.version.counter > 0 &&
           quorum_rule_votes(&self->rule, lane->holders) < self->rule.write;
}

/* The lane whose operation has that ticket and is in that phase, or NULL. */
static struct quorums_lane *lane_of(struct quorums *self, uint64_t ticket, enum quorums_phase phase)
{
    struct quorums_lane *lane = &self->lanes[ticket % 2];
    return lane->phase == phase && quorums_ticket(self, lane) == ticket ? lane : NULL;
}

void quorums_on_have(struct quorums *self, uint32_t place, const struct quorums_offer *have, struct effects *out)
{
    struct quorums_lane *lane = lane_of(self, have->ticket, QUORUMS_ASKING);
    struct versioned theirs;
    if (lane == NULL ||
        !versioned_read((struct version){have->counter, have->writer}, have->key_size, have->pair, &theirs) ||
        (have->counter > 0 && !span_equal(versioned_key(&theirs), versioned_key(&lane->subject))))
        return;
    if (have->counter > 0 && version_is_older(lane->subject.version, theirs.version)) {
        lane->subject.version = theirs.version;
        lane->holders = 0;
        if (!lane->writes)
            (void)versioned_read(theirs.version, have->key_size, have->pair, &lane->subject);
    }
    if (!version_is_older(theirs.version, lane->subject.version))
        lane->holders |= UINT32_C(1) << place;
    lane->answered |= UINT32_C(1) << place;
    if (quorum_rule_votes(&self->rule, lane->answered) + quorums_lack(self, QUORUMS_SLOPPY_QUORUM) < self->rule.read)
        return;
    lane->after = 0;
    if (lane->writes)
        install_write(self, lane, out);
    else if (needs_write_back(self, lane))
        enter_phase(self, lane, QUORUMS_INSTALLING, lane->holders, out);
    else
        succeed(self, lane, out);
}

void quorums_on_installed(struct quorums *self, uint32_t place, uint64_t ticket, struct effects *out)
{
    struct quorums_lane *lane = lane_of(self, ticket, QUORUMS_INSTALLING);
    if (lane == NULL)
        return;
    lane->answered |= UINT32_C(1) << place;
    if (quorum_rule_votes(&self->rule, lane->answered) >= self->rule.write)
        succeed(self, lane, out);
}

/* The requests in the queue would meet the same members, so they are refused too instead of waiting in turn. */
static void give_up(struct quorums *self, struct quorums_lane *lane, struct effects *out)
{
    bool unknown = lane->writes && lane->phase == QUORUMS_INSTALLING;
    lane->queue_at = lane->queue.size;
    end_operation(self, lane, unknown ? REPLY_INDETERMINATE : REPLY_REFUSED,
                  span_string(unknown ? write_unfinished : too_few_votes), out);
    refuse_up_to(self, lane, lane->number + 1, lane->next_number, too_few_votes, out);
}

void quorums_on_resend(struct quorums *self, struct quorums_lane *lane, struct effects *out)
{
    if (lane->phase != QUORUMS_IDLE && lane->sends < QUORUMS_SENDS_MAX)
        send_phase(self, lane, out);
    else if (lane->phase != QUORUMS_IDLE)
        give_up(self, lane, out);
}
