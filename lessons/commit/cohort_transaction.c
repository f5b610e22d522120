/* A cohort's transaction: its vote, what it learns from the standings of others, and the decision (cohort.h).
 *
 * A standing that leaves this member says "I shall never vote for a lower number". So nothing is sent in INIT, which is
 * on no disk, and everything waits for READY, or for the ABORT of who has not voted. */
#include "contract/text.h"
#include "lessons/commit/cohort_internal.h"

#define COUNT_MAX (UINT64_C(1) << 56) /* of transactions and epochs: counting on from a remote number cannot wrap */

enum { REFUSAL_SIZE_MAX = 96 + COMMIT_REASON_MAX };

/* ---- speaking ---- */

void cohort_store(struct cohort *self, uint16_t type, const void *body, bool forced, struct effects *out)
{
    body = body != NULL ? body : &self->standing;
    self->log.written = effect_store(out, &self->rules->protocol->records, 0, type, body);
    if (forced)
        self->forced = self->log.written;
}

static void send_to(const struct cohort *self, const uint32_t *nodes, uint32_t count, uint16_t type, const void *body,
                    struct effects *out)
{
    body = body != NULL ? body : &self->standing;
    if (count > 0)
        effect_send(out, &self->rules->protocol->messages, 0, type, body, nodes, count)->after =
            self->forced > self->log.stored ? self->forced : 0;
}

void cohort_send(const struct cohort *self, uint32_t place, uint16_t type, const void *body, struct effects *out)
{
    send_to(self, &self->spec->members[place], 1, type, body, out);
}

void cohort_send_others(const struct cohort *self, uint16_t type, const void *body, struct effects *out)
{
    send_to(self, self->others, self->spec->member_count - 1, type, body, out);
}

void cohort_send_all(const struct cohort *self, uint16_t type, const void *body, struct effects *out)
{
    send_to(self, self->spec->members, self->spec->member_count, type, body, out);
}

/* ---- epochs ---- */

uint32_t cohort_leader(const struct cohort *self, uint64_t epoch)
{
    uint64_t first = (uint64_t)spec_member_place(self->spec, self->standing.coordinator);
    return (uint32_t)((first + epoch) % self->spec->member_count);
}

/* From 1 to the number of members. */
static uint32_t epochs_until_own(const struct cohort *self)
{
    uint32_t count = self->spec->member_count;
    return 1 + (self->place + count - cohort_leader(self, self->standing.epoch + 1)) % count;
}

void cohort_wait(const struct cohort *self, struct effects *out)
{
    int64_t timeouts = self->leads ? 1 : 1 + (int64_t)epochs_until_own(self);
    effect_arm(out, 0, COHORT_TIMER_WAIT, 0, self->now_ns + timeouts * self->spec->tuning.election_timeout_ns);
}

void cohort_lead(struct cohort *self, struct effects *out)
{
    self->standing.epoch += epochs_until_own(self);
    self->leads = true;
    effect_note(out, "takes over", self->standing.epoch);
}

void cohort_block(struct cohort *self, struct effects *out)
{
    if (!self->blocked)
        effect_note(out, "blocked", self->standing.number);
    self->blocked = true;
}

/* ---- states ---- */

void cohort_move(struct cohort *self, enum machine_input input, struct effects *out)
{
    struct cohort_standing *standing = &self->standing;
    const struct commit_roles *roles = self->rules->preaborts ? &quorum_roles : &three_phase_roles;
    bool coordinates = standing->coordinator == self->spec->self;
    standing->state = commit_machine_move(coordinates ? &roles->coordinator : &roles->participant, standing->state,
                                          input, standing->number, out);
}

void cohort_forget(struct cohort *self)
{
    self->asking = self->serves = self->leads = self->blocked = false;
    self->ready_position = 0;
    memset(self->own, 0, self->rules->own_size);
}

static void tell_decision(struct cohort *self, struct effects *out)
{
    uint16_t type = self->standing.state == COHORT_COMMIT ? COHORT_GLOBAL_COMMIT : COHORT_GLOBAL_ABORT;
    for (uint32_t place = 0; place < self->spec->member_count; place++)
        if ((self->untold & cohort_bit(place)) != 0)
            cohort_send(self, place, type, NULL, out);
    if (!self->rules->keeps_decision)
        self->untold = 0;
    if (self->untold != 0)
        effect_arm(out, 0, COHORT_TIMER_WAIT, 0, self->now_ns + self->spec->tuning.election_timeout_ns);
    else
        effect_disarm(out, 0, COHORT_TIMER_WAIT, 0);
}

static void decide(struct cohort *self, bool commit, struct effects *out)
{
    const struct cohort_rules *rules = self->rules;
    bool forced = !cohort_is_prepared(self) ||
                  (rules->keeps_decision && !cohort_ablated(self, rules->decision_ablation));
    cohort_move(self, commit ? MACHINE_COMMITS : MACHINE_ABORTS, out);
    self->standing.epoch = 0;
    if (commit)
        self->standing.committed = self->standing.number;
    cohort_store(self, commit ? COHORT_RECORD_COMMIT : COHORT_RECORD_ABORT, NULL, forced, out);
    self->untold = self->leads ? cohort_everybody(self) & ~cohort_bit(self->place) : 0;
    tell_decision(self, out);
}

void cohort_commit(struct cohort *self, struct effects *out)
{
    decide(self, true, out);
    commit_log_commit(&self->log, self->ready_position, self->time_ns, out);
    if (self->serves)
        commit_queue_pop(&self->queue);
    cohort_forget(self);
}

static void abort_because(struct cohort *self, const char *why, struct span reason, struct effects *out)
{
    decide(self, false, out);
    if (self->serves) {
        char bytes[REFUSAL_SIZE_MAX];
        struct text text = text_begin(bytes, sizeof bytes);
        text_add(&text, "ABORTED transaction ");
        text_add_u64(&text, self->standing.number);
        text_add(&text, why);
        commit_reason_print(reason, &text);
        struct span refusal = effects_copy(out, bytes, text.length);
        effect_reply(out, REPLY_REFUSED, false, self->queue.first->number, 1, refusal)->after = self->forced;
        commit_queue_pop(&self->queue);
    }
    cohort_forget(self);
}

void cohort_abort(struct cohort *self, struct effects *out)
{
    abort_because(self, ": not all votes came in time", (struct span){0}, out);
}

static void abort_for_vote(struct cohort *self, struct span reason, struct effects *out)
{
    abort_because(self, ": a participant voted no: ", reason, out);
}

void cohort_on_timeout(struct cohort *self, struct effects *out)
{
    if (cohort_is_decided(self))
        tell_decision(self, out);
    else if (cohort_is_prepared(self))
        self->rules->timeout(self, out);
    else
        cohort_abort(self, out);
}

/* ---- the vote ---- */

static void take_up(struct cohort *self, uint64_t number, uint32_t coordinator, struct effects *out)
{
    self->standing = (struct cohort_standing){
        .number = number, .coordinator = coordinator, .state = COHORT_INIT, .committed = self->standing.committed};
    self->untold = 0;
    cohort_wait(self, out);
}

static void vote_abort(struct cohort *self, struct span reason, struct effects *out)
{
    abort_for_vote(self, reason, out);
    const struct cohort_refusal vote = {COHORT_STANDING_OF(self), .reason = reason};
    if (self->standing.coordinator != self->spec->self)
        cohort_send(self, cohort_leader(self, 0), COHORT_VOTE_ABORT, &vote, out);
}

static const char *hindrance(struct cohort *self, const struct cohort_command *command)
{
    const char *flaw = commit_bundle_flaw(command->bundle);
    if (flaw != NULL)
        return flaw;
    if (command->committed != self->standing.committed)
        return "members have decided an earlier transaction differently";
    if (!commit_log_has_room(&self->log))
        return "a checkpoint is due, try again";
    buffer_clear(&self->bundle);
    return buffer_append(&self->bundle, command->bundle.data, command->bundle.size) ? NULL : "out of memory";
}

static void ask_service(struct cohort *self, const struct cohort_command *command, struct effects *out)
{
    const char *why_not = hindrance(self, command);
    if (why_not != NULL) {
        vote_abort(self, span_string(why_not), out);
        return;
    }
    self->asking = true;
    self->time_ns = command->time_ns > self->log.time_ns ? command->time_ns : self->log.time_ns;
    struct effect_deliver *deliver = effect_deliver_bytes(out, DELIVER_READ, self->log.index, self->time_ns,
                                                          buffer_span(&self->bundle));
    deliver->result = true;
    deliver->tag = self->standing.number;
}

void cohort_begin(struct cohort *self, int64_t wall_ns, struct effects *out)
{
    const struct commit_request *request = self->queue.first;
    if (request == NULL || !cohort_is_decided(self) || self->log.full)
        return;
    self->serves = self->leads = true;
    take_up(self, self->standing.number + 1, self->spec->self, out);
    const struct cohort_command command = {COHORT_STANDING_OF(self), .time_ns = wall_ns,
                                           .bundle = span_of(request->bundle, request->size)};
    ask_service(self, &command, out);
    if (cohort_is_decided(self) && self->queue.first != NULL)
        effect_again(out);
}

void cohort_on_result(struct cohort *self, const struct event_result *result, struct effects *out)
{
    if (!self->asking || result->tag != self->standing.number)
        return; /* aborted meanwhile */
    self->asking = false;
    struct span reason;
    if (commit_answer_refuses(result->bytes, &reason)) {
        vote_abort(self, reason, out);
        return;
    }
    cohort_move(self, MACHINE_CAN_DO, out);
    const struct cohort_command command = {COHORT_STANDING_OF(self), .time_ns = self->time_ns,
                                           .bundle = buffer_span(&self->bundle)};
    cohort_store(self, COHORT_RECORD_READY, &command, !cohort_ablated(self, COHORT_VOTE_BEFORE_READY_STORED), out);
    self->ready_position = self->log.written;
    if (self->leads)
        cohort_send_others(self, COHORT_VOTE_REQUEST, &command, out);
    cohort_wait(self, out);
    self->rules->voted(self, out);
}

/* ---- what others say ---- */

bool cohort_standing_fits(const struct cohort *self, const struct cohort_standing *standing)
{
    return standing->number > 0 && standing->number < COUNT_MAX && standing->epoch < COUNT_MAX &&
           standing->committed <= standing->number && standing->state > COHORT_INIT &&
           standing->state <= (self->rules->preaborts ? COHORT_PREABORT : COHORT_ABORT) &&
           spec_member_place(self->spec, standing->coordinator) >= 0;
}

static bool is_present(const struct cohort *self, const struct cohort_standing *theirs)
{
    return theirs->number == self->standing.number && theirs->coordinator == self->standing.coordinator;
}

/* Ends the own transaction if the sender's standing shows how it ends. */
static void learn(struct cohort *self, const struct event_message *message, struct effects *out)
{
    const struct cohort_standing *theirs = message->body;
    if (cohort_is_decided(self) || theirs->number < self->standing.number)
        return;
    if (cohort_is_prepared(self) && theirs->committed == self->standing.number)
        cohort_commit(self, out);
    else if (!is_present(self, theirs))
        abort_because(self, ": it met another one, try again", (struct span){0}, out);
    else if (message->type == COHORT_VOTE_ABORT)
        abort_for_vote(self, ((const struct cohort_refusal *)message->body)->reason, out);
    else if (theirs->state == COHORT_ABORT)
        cohort_abort(self, out);
}

static void follow(struct cohort *self, uint64_t epoch, struct effects *out)
{
    bool earlier = epoch < self->standing.epoch && cohort_ablated(self, COHORT_EARLIER_EPOCH_OBEYED);
    if (epoch <= self->standing.epoch && !earlier)
        return;
    self->standing.epoch = epoch;
    self->leads = false;
    cohort_wait(self, out);
}

/* Of a transaction that has ended here, or that this member will never vote for. */
static void hear_late(struct cohort *self, uint32_t from, uint16_t type, struct effects *out)
{
    bool tells = type == COHORT_GLOBAL_COMMIT || type == COHORT_GLOBAL_ABORT;
    bool asks = type == COHORT_VOTE_REQUEST || (self->rules->questions >> type & 1) != 0;
    if (self->standing.state == COHORT_INIT)
        return;
    if (asks || (tells && self->rules->keeps_decision))
        cohort_send(self, from, asks ? COHORT_STATE : COHORT_ACK, NULL, out);
    if (type == COHORT_ACK && self->untold != 0) {
        self->untold &= ~cohort_bit(from);
        if (self->untold == 0)
            effect_disarm(out, 0, COHORT_TIMER_WAIT, 0);
    }
}

void cohort_on_message(struct cohort *self, const struct event_message *message, struct effects *out)
{
    int from = spec_member_place(self->spec, message->from.node);
    uint16_t type = message->type;
    const struct cohort_standing *theirs = message->body;
    if (from < 0 || message->slot != 0 || type >= self->rules->protocol->messages.count ||
        !cohort_standing_fits(self, theirs))
        return;
    learn(self, message, out);
    if (theirs->number > self->standing.number) {
        if (self->log.full)
            return; /* even a no is a record */
        take_up(self, theirs->number, theirs->coordinator, out);
        learn(self, message, out);
    }
    bool question = (self->rules->questions >> type & 1) != 0;
    if (question && is_present(self, theirs) && self->standing.state == COHORT_INIT)
        cohort_abort(self, out); /* so that it may say so: a VOTE_REQUEST could still come */

    if (!is_present(self, theirs) || cohort_is_decided(self)) {
        if (type != COHORT_ACK || theirs->number == self->standing.number)
            hear_late(self, (uint32_t)from, type, out);
    } else if (type == COHORT_VOTE_REQUEST) {
        if (self->standing.state == COHORT_INIT && !self->asking)
            ask_service(self, message->body, out);
    } else {
        if (cohort_is_prepared(self))
            follow(self, theirs->epoch, out);
        self->rules->hear(self, (uint32_t)from, type, message->body, out);
    }
}
