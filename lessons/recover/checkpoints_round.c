/* A round of coordinated or restricted checkpoints (checkpoints.h). It is a two-phase commit with presumed abort: the
 * tentative checkpoint is the vote, and a process that has one asks the coordinator until it learns the decision. */
#include "contract/settings.h"
#include "lessons/recover/checkpoints_member.h"

static bool coordinates(const struct cp_member *self)
{
    return self->durable.coordinator == self->place + 1;
}

/* ---- any process ---- */

static struct cp_report report_of(const struct cp_member *self, enum cp_answer answer)
{
    struct checkpoints_view view = checkpoints_view(self);
    struct cp_report report = {.answer = answer, .permanent = view.permanent->number};
    memcpy(report.epochs, view.epochs, sizeof report.epochs);
    for (uint32_t i = 0; i < self->spec->member_count && answer == CP_TAKEN; i++) {
        report.depends[i] = view.newest->depends[i] > view.permanent->depends[i] ? view.newest->depends[i] : 0;
        report.receivers |= (uint32_t)(view.newest->sent[i] > view.permanent->sent[i]) << i;
    }
    return report;
}

static void acknowledge(struct cp_member *self, uint32_t to, uint32_t round, enum cp_answer answer, struct effects *out)
{
    const struct cp_report report = report_of(self, answer);
    cp_tell(self, to, CP_ACK, &(struct cp_ack){round, cp_encode(&report, sizeof report, out)}, out);
}

static struct cp_report take_tentative(struct cp_member *self, uint32_t coordinator, uint32_t round,
                                       struct effects *out)
{
    struct cp_durable *durable = &self->durable;
    bool for_good = cp_ablated(self, true, CHECKPOINTS_NO_ABORT);
    effect_note(out, for_good ? "checkpoint #" : "tentative checkpoint #", cp_take(self));
    effect_note(out, "RUNNING -> BLOCKED", 0);
    durable->coordinator = coordinator + 1;
    durable->joined[coordinator] = round;
    const struct cp_report report = report_of(self, CP_TAKEN);
    if (for_good)
        durable->checkpoints[0] = durable->checkpoints[1];
    cp_store(self, out);
    cp_arm(self, coordinates(self) ? CP_TIMER_GIVE_UP : CP_TIMER_ASK, out);
    return report;
}

static void settle(struct cp_member *self, bool done, struct effects *out)
{
    struct cp_durable *durable = &self->durable;
    effect_disarm(out, 0, coordinates(self) ? CP_TIMER_GIVE_UP : CP_TIMER_ASK, 0);
    effect_note(out, done ? "checkpoint #" : "discards checkpoint #", durable->checkpoints[1].number);
    effect_note(out, "BLOCKED -> RUNNING", 0);
    if (done)
        durable->checkpoints[0] = durable->checkpoints[1];
    durable->count = 1;
    durable->coordinator = 0;
    cp_store(self, out);
    cp_send_held(self, out);
}

static void on_request(struct cp_member *self, uint32_t from, const struct cp_request *request, struct effects *out)
{
    const struct cp_durable *durable = &self->durable;
    enum cp_answer answer = CP_TAKEN;
    if (durable->coordinator == from + 1 && durable->joined[from] == request->round)
        answer = CP_TAKEN;
    else if (durable->coordinator != 0 || request->round <= durable->joined[from] || !cp_has_room(self))
        answer = CP_REFUSED;
    else if (request->interval != 0 && request->interval <= durable->checkpoints[0].number)
        answer = CP_NOT_NEEDED;
    else
        (void)take_tentative(self, from, request->round, out);
    acknowledge(self, from, request->round, answer, out);
}

/* ---- the coordinator ---- */

static void decide(struct cp_member *self, bool done, struct effects *out)
{
    struct cp_passing *passing = &self->passing;
    const struct cp_decision decision = {self->durable.joined[self->place]};
    for (uint32_t i = 0; i < self->spec->member_count; i++)
        if (done && passing->reports[i].answer == CP_TAKEN)
            self->durable.committed[i] = decision.round;
    settle(self, done, out);
    uint64_t after = cp_ablated(self, true, CHECKPOINTS_DECISION_NOT_STORED) ? 0 : self->last_position;
    for (uint32_t i = 0; i < self->spec->member_count; i++)
        if (passing->asked[i] != 0 &&
            (passing->reports[i].answer == CP_TAKEN || passing->reports[i].answer == CP_SILENT))
            cp_tell(self, i, done ? CP_DONE : CP_ABORT, &decision, out)->after = after;
    if (self->asking_request != 0)
        effect_reply(out, REPLY_ANSWER, false, self->asking_request, 1, span_string(done ? "+OK\r\n" : "+aborted\r\n"))
            ->after = after;
    self->asking_request = 0;
    memset(passing->asked, 0, sizeof passing->asked);
    memset(passing->reports, 0, sizeof passing->reports);
}

void cp_abort(struct cp_member *self, struct effects *out)
{
    if (coordinates(self))
        decide(self, false, out);
    else
        settle(self, false, out);
}

/* Whether the checkpoints that were taken so far need one of that process. `interval` is as in a request. */
static bool is_wanted(const struct cp_member *self, uint32_t place, uint32_t *interval)
{
    bool senders = !cp_ablated(self, true, CHECKPOINTS_ASK_RECEIVERS), anyway = !self->restricted;
    struct span closure;
    bool receivers = !senders || (settings_find(self->spec->settings, "closure", &closure) &&
                                  span_equal(closure, span_string("both")));
    *interval = 0;
    for (const struct cp_report *at = self->passing.reports; at < self->passing.reports + CP_PLACES; at++) {
        anyway |= receivers && (at->receivers >> place & 1) != 0;
        if (senders && at->depends[place] > *interval)
            *interval = at->depends[place];
    }
    if (anyway)
        *interval = 0;
    return anyway || *interval != 0;
}

/* A process that has not yet heard of another's rollback may have saved a message that the other has taken back. */
static bool may_hold_orphans(const struct cp_member *self)
{
    const struct cp_report *reports = self->passing.reports;
    for (uint32_t i = 0; i < self->spec->member_count; i++)
        for (uint32_t j = 0; j < self->spec->member_count; j++)
            if (reports[i].depends[j] != 0 && reports[j].answer != CP_SILENT &&
                reports[i].epochs[j] != reports[j].epochs[j])
                return !cp_ablated(self, true, CHECKPOINTS_ROLLBACKS_NOT_COMPARED);
    return false;
}

/* Asks those that are wanted, and decides when nobody is left to wait for. */
static void advance(struct cp_member *self, struct effects *out)
{
    struct cp_passing *passing = &self->passing;
    bool waits = false;
    for (uint32_t i = 0; i < self->spec->member_count; i++) {
        const struct cp_report *report = &passing->reports[i];
        uint32_t interval;
        if (report->answer == CP_TAKEN || !is_wanted(self, i, &interval) ||
            (report->answer == CP_NOT_NEEDED && interval != 0 && interval <= report->permanent))
            continue;
        waits = true;
        if (passing->asked[i] != 0 && (report->answer == CP_SILENT || passing->asked[i] == interval + 1))
            continue;
        passing->asked[i] = interval + 1;
        cp_tell(self, i, CP_REQUEST, &(struct cp_request){self->durable.joined[self->place], interval}, out);
    }
    if (!waits)
        decide(self, !may_hold_orphans(self), out);
}

const char *cp_begin_round(struct cp_member *self, uint64_t request, struct effects *out)
{
    if (self->durable.coordinator != 0)
        return "BUSY this member has a tentative checkpoint";
    self->asking_request = request;
    self->passing.reports[self->place] = take_tentative(self, self->place, self->durable.joined[self->place] + 1, out);
    advance(self, out);
    return NULL;
}

static void on_ack(struct cp_member *self, uint32_t from, const struct cp_ack *ack, struct effects *out)
{
    struct cp_report report;
    if (ack->report.size != sizeof report)
        return;
    cp_decode(ack->report, &report);
    if (!coordinates(self) || ack->round != self->durable.joined[self->place]) {
        if (report.answer == CP_TAKEN)
            cp_tell(self, from, self->durable.committed[from] == ack->round ? CP_DONE : CP_ABORT,
                    &(struct cp_decision){ack->round}, out);
        return;
    }
    if (self->passing.reports[from].answer == CP_TAKEN)
        return;
    self->passing.reports[from] = report;
    if (report.answer == CP_TAKEN || report.answer == CP_NOT_NEEDED)
        advance(self, out);
    else
        decide(self, false, out);
}

/* ---- events ---- */

void cp_on_round_message(struct cp_member *self, uint32_t from, const struct event_message *message,
                         struct effects *out)
{
    if (message->type == CP_REQUEST)
        on_request(self, from, message->body, out);
    else if (message->type == CP_ACK)
        on_ack(self, from, message->body, out);
    else if (self->durable.coordinator == from + 1 &&
             self->durable.joined[from] == ((const struct cp_decision *)message->body)->round)
        settle(self, message->type == CP_DONE, out);
}

void cp_on_round_timeout(struct cp_member *self, struct effects *out)
{
    uint32_t coordinator = self->durable.coordinator - 1;
    if (coordinates(self)) {
        decide(self, false, out);
        return;
    }
    acknowledge(self, coordinator, self->durable.joined[coordinator], CP_TAKEN, out);
    cp_arm(self, CP_TIMER_ASK, out);
}
