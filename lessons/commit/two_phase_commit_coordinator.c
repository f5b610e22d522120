/* The coordinator of two-phase commit. Forces: START before VOTE_REQUEST; the decision with the list of
 * participants before the first GLOBAL_COMMIT or GLOBAL_ABORT; END only after all acknowledgements. A
 * presumption spares some of them (two_phase_commit.h). */
#include "contract/text.h"
#include "lessons/commit/two_phase_commit_member.h"

static uint64_t store_listed(struct tpc_member *self, enum tpc_record type, struct effects *out)
{
    const struct tpc_listed record = {.node = self->spec->self,
                                      .incarnation = self->coordinator.incarnation,
                                      .sequence = self->coordinator.sequence,
                                      .time_ns = self->coordinator.time_ns,
                                      .participants = self->participants};
    return tpc_store(self, out, type, &record);
}

static void move(struct tpc_member *self, enum machine_input input, struct effects *out)
{
    struct tpc_coordinator *c = &self->coordinator;
    uint8_t state = tpc_machine_state((enum transaction_state)c->state);
    state = commit_machine_move(&two_phase_roles.coordinator, state, input, c->sequence, out);
    c->state = (enum tpc_coordinator_state)tpc_transaction_state(state);
}

/* The client's request of the transaction under way; none when an earlier life began it. */
static struct commit_request *own_request(struct tpc_member *self)
{
    return self->coordinator.recovered ? NULL : self->queue.first;
}

static uint64_t store_end(struct tpc_member *self, struct effects *out)
{
    const struct tpc_id id = tpc_own_id(self);
    return tpc_store(self, out, TPC_RECORD_END, &id);
}

/* The log tells in which thousand the last number lay that was used, and a restart goes on in the next. */
static void reserve_numbers(struct tpc_member *self, struct effects *out)
{
    struct tpc_coordinator *c = &self->coordinator;
    if (c->sequence > 0 || c->recovered)
        c->sequence += TPC_NUMBERS_RESERVED - c->sequence % TPC_NUMBERS_RESERVED;
    c->reserved_end = c->sequence + TPC_NUMBERS_RESERVED;
    c->position = store_end(self, out);
}

void tpc_coordinator_advance(struct tpc_member *self, struct effects *out)
{
    struct tpc_coordinator *c = &self->coordinator;
    if (!self->started || self->inert || self->log.full || c->state != TPC_IDLE)
        return;
    if (tpc_presumes(self, false) && c->sequence + 1 >= c->reserved_end)
        reserve_numbers(self, out);
    if (self->queue.first == NULL)
        return;
    struct commit_request *request = self->queue.first;
    c->incarnation = self->incarnation;
    c->sequence++;
    c->recovered = false;
    c->time_ns = self->wall_ns > self->log.time_ns ? self->wall_ns : self->log.time_ns;
    c->voted_count = c->acked_count = 0;
    for (uint32_t i = 0; i < self->spec->member_count; i++)
        c->voted[i] = c->acked[i] = false;
    if (!tpc_presumes(self, false))
        c->position = store_listed(self, TPC_RECORD_START, out);
    const struct tpc_vote_request message = {.node = self->spec->self,
                                             .incarnation = c->incarnation,
                                             .sequence = c->sequence,
                                             .time_ns = c->time_ns,
                                             .bundle = span_of(request->bundle, request->size)};
    effect_send(out, &tpc_messages, 0, TPC_VOTE_REQUEST, &message, self->spec->members, self->spec->member_count)
        ->after = tpc_ablated(self, TPC_ASK_BEFORE_START_STORED) ? 0 : c->position;
    effect_arm(out, 0, TPC_TIMER_WAIT, c->sequence, self->now_ns + self->spec->tuning.election_timeout_ns);
    move(self, MACHINE_CAN_DO, out);
}

static void forget(struct tpc_member *self, struct effects *out)
{
    if (own_request(self) != NULL)
        commit_queue_pop(&self->queue);
    self->coordinator.state = TPC_IDLE;
    effect_note(out, "coordinator: END", self->coordinator.sequence);
}

/* Tells those who have not acknowledged, again and again until all have; what is presumed it tells once. */
static void send_decision(struct tpc_member *self, struct effects *out)
{
    struct tpc_coordinator *c = &self->coordinator;
    const struct tpc_id id = tpc_own_id(self);
    const struct tpc_timed commit = {
        .node = id.node, .incarnation = id.incarnation, .sequence = id.sequence, .time_ns = c->time_ns};
    uint64_t after = tpc_ablated(self, TPC_SEND_BEFORE_DECISION_STORED) ? 0 : c->position;
    for (uint32_t i = 0; i < self->spec->member_count; i++) {
        if (c->acked[i])
            continue;
        uint32_t to = self->spec->members[i];
        if (c->state == TPC_COMMITTED)
            effect_send_one(out, &tpc_messages, 0, TPC_GLOBAL_COMMIT, &commit, to)->after = after;
        else
            effect_send_one(out, &tpc_messages, 0, TPC_GLOBAL_ABORT, &id, to)->after = after;
    }
    if (tpc_presumes(self, c->state == TPC_COMMITTED))
        forget(self, out);
    else
        effect_arm(out, 0, TPC_TIMER_RESEND, c->sequence, self->now_ns + 4 * self->spec->tuning.heartbeat_ns);
}

static void refuse_client(struct tpc_member *self, const char *why, struct span detail, struct effects *out)
{
    const struct commit_request *request = own_request(self);
    if (request == NULL)
        return;
    struct text text = text_begin(self->text, sizeof self->text);
    text_add(&text, "ABORTED transaction ");
    text_add_u64(&text, self->spec->self);
    text_add(&text, ".");
    text_add_u64(&text, self->coordinator.incarnation);
    text_add(&text, ".");
    text_add_u64(&text, self->coordinator.sequence);
    text_add(&text, ": ");
    text_add(&text, why);
    commit_reason_print(detail, &text);
    effect_reply(out, REPLY_REFUSED, false, request->number, 1, span_of(text.out, text.length))->after =
        self->coordinator.position;
}

static void decide(struct tpc_member *self, bool commit, const char *why, struct span detail, struct effects *out)
{
    struct tpc_coordinator *c = &self->coordinator;
    if (commit || self->presumed == TRANSACTION_INIT) /* else a restart aborts it all the same */
        c->position = store_listed(self, commit ? TPC_RECORD_GLOBAL_COMMIT : TPC_RECORD_GLOBAL_ABORT, out);
    effect_disarm(out, 0, TPC_TIMER_WAIT, c->sequence);
    move(self, commit ? MACHINE_COMMITS : MACHINE_ABORTS, out);
    if (!commit)
        refuse_client(self, why, detail, out);
    send_decision(self, out);
}

static bool is_own(const struct tpc_member *self, uint32_t node, uint64_t incarnation, uint64_t sequence)
{
    return node == self->spec->self && incarnation == self->coordinator.incarnation &&
           sequence == self->coordinator.sequence;
}

void tpc_on_vote_commit(struct tpc_member *self, int from, const struct tpc_timed *vote, struct effects *out)
{
    struct tpc_coordinator *c = &self->coordinator;
    if (!is_own(self, vote->node, vote->incarnation, vote->sequence) || c->state != TPC_WAIT || c->voted[from])
        return;
    c->voted[from] = true;
    c->voted_count++;
    if (vote->time_ns > c->time_ns)
        c->time_ns = vote->time_ns; /* so that agreed time falls at no participant */
    if (c->voted_count == self->spec->member_count)
        decide(self, true, "", (struct span){0}, out);
}

void tpc_on_vote_abort(struct tpc_member *self, const struct tpc_vote_abort *vote, struct effects *out)
{
    if (is_own(self, vote->node, vote->incarnation, vote->sequence) && self->coordinator.state == TPC_WAIT)
        decide(self, false, "a participant voted no: ", vote->reason, out);
}

void tpc_on_wait_timeout(struct tpc_member *self, uint64_t sequence, struct effects *out)
{
    if (self->coordinator.state == TPC_WAIT && self->coordinator.sequence == sequence)
        decide(self, false, "not all votes came in time", (struct span){0}, out);
}

void tpc_on_resend_timeout(struct tpc_member *self, uint64_t sequence, struct effects *out)
{
    struct tpc_coordinator *c = &self->coordinator;
    if ((c->state == TPC_COMMITTED || c->state == TPC_ABORTED) && c->sequence == sequence)
        send_decision(self, out);
}

void tpc_on_ack(struct tpc_member *self, int from, const struct tpc_id *ack, struct effects *out)
{
    struct tpc_coordinator *c = &self->coordinator;
    if (!is_own(self, ack->node, ack->incarnation, ack->sequence) || c->acked[from])
        return;
    if (c->state != TPC_COMMITTED && c->state != TPC_ABORTED)
        return;
    c->acked[from] = true;
    c->acked_count++;
    if (c->acked_count < self->spec->member_count && !tpc_ablated(self, TPC_FORGET_BEFORE_ALL_ACKS))
        return;
    store_end(self, out);
    effect_disarm(out, 0, TPC_TIMER_RESEND, c->sequence);
    forget(self, out);
}

/* What this coordinator can say of one of its transactions. INIT: nothing, as while votes are being collected; or
 * where nothing is presumed of what has ended, which everybody has acknowledged. */
static enum transaction_state outcome_of(const struct tpc_member *self, const struct tpc_id *id)
{
    const struct tpc_coordinator *c = &self->coordinator;
    bool remembered = is_own(self, id->node, id->incarnation, id->sequence) && c->state != TPC_IDLE;
    if (remembered && c->state != TPC_WAIT)
        return c->state == TPC_COMMITTED ? TRANSACTION_COMMIT : TRANSACTION_ABORT;
    if (tpc_ablated(self, TPC_ABSENCE_READ_AS_ABORT))
        return TRANSACTION_ABORT;
    return remembered ? TRANSACTION_INIT : self->presumed;
}

bool tpc_coordinator_answer(struct tpc_member *self, uint32_t to, const struct tpc_id *id, struct effects *out)
{
    const struct tpc_coordinator *c = &self->coordinator;
    enum transaction_state outcome = id->node == self->spec->self ? outcome_of(self, id) : TRANSACTION_INIT;
    if (outcome == TRANSACTION_INIT)
        return false;
    const struct tpc_decision message = {.node = id->node,
                                         .incarnation = id->incarnation,
                                         .sequence = id->sequence,
                                         .state = (uint8_t)outcome,
                                         .time_ns = id->sequence == c->sequence ? c->time_ns : 0};
    effect_send_one(out, &tpc_messages, 0, TPC_DECISION, &message, to)->after = c->position;
    return true;
}

void tpc_coordinator_start(struct tpc_member *self, struct effects *out)
{
    switch (self->coordinator.state) {
    case TPC_IDLE:
        break;
    case TPC_WAIT: /* START without a decision: nobody can have been told commit */
        decide(self, false, "", (struct span){0}, out);
        break;
    case TPC_COMMITTED:
    case TPC_ABORTED:
        send_decision(self, out);
        break;
    }
}
