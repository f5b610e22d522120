/* PBFT: what others lack (Castro02, section 5.2: status messages). Now and then each member says how far it is; who
 * sees that it knows more sends that, a bounded piece at a time. So no message is ever repeated because of a timer
 * alone.
 *
 * Catching up. One that was cut off lacks votes of thousands of numbers, and after a restart of everybody all do: what
 * was committed after the last checkpoint is seldom on a disk. They are said again for PBFT_SHOWN_MAX numbers beyond
 * what a member has executed; it says how far it is whenever it got through half of these, so the next ones follow at
 * the speed of the network. Requests that it lacks it asks for in the same way, each of one who has it.
 *
 * A group in which nothing happens says STATUS seldom, so that a node with hundreds of groups has time left for the
 * ones that work. A request, any other message, or a STATUS that differs from the own one ends that. All repetitions
 * follow from STATUSes, so these also come more seldom while their timer is late: a node that cannot keep up would
 * otherwise spend all its time on repeating what waits in its queues.
 *
 * Nobody's word for its own progress is proven, so there is a bound that no claim moves: a member is shown a number
 * once in an election timeout at most, beside PBFT_RESENDS_MAX numbers a heartbeat, given a request as often, and sent
 * PBFT_VIEW_BYTES of what it needs to enter a view. */
#include "lessons/pbft/pbft_internal.h"

/* ---- what is missing here ---- */

/* What this number stands for, if its request is needed now; NULL: it is not. */
static const struct pbft_value *needed(const struct pbft *self, const struct pbft_slot *slot)
{
    const struct pbft_value *value = NULL;
    if (slot->committed && slot->number > self->executed)
        value = &slot->committed_value;
    else if (slot->offer.view == self->view && slot->accepted.view != self->view &&
             slot->number > self->cut.released_to)
        value = &slot->offer.value;
    return value == NULL || pbft_value_null(value) || pbft_known_find(self, value->digest) != NULL ? NULL : value;
}

/* Requests that were named and are not here. */
static void fetch_missing(struct pbft *self, struct effects *out)
{
    /* Who was asked has answered or cannot: nobody is asked the same each time. */
    self->stood = self->executed == self->executed_at_status ? self->stood % PBFT_STAND_RESENDS + 1 : 0;
    if (self->stood > 1)
        return;
    if (self->stood == 1)
        self->fetched = self->executed;
    uint32_t asked = 0;
    uint64_t last = self->stable.number + self->window;
    uint64_t first = self->unsettled <= self->executed ? self->unsettled : self->executed + 1;
    first = first > self->stable.number ? first : self->stable.number + 1;
    for (uint64_t n = first; n <= last && n <= self->top && asked < PBFT_RESENDS_MAX; n++) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        bool on_its_way = n > self->executed && n <= self->fetched;
        const struct pbft_value *value = slot == NULL || on_its_way ? NULL : needed(self, slot);
        if (value == NULL)
            continue;
        pbft_fetch(self, value->digest, 0, out);
        asked++;
    }
}

static bool says_so(const struct pbft_saying *says, const struct pbft_value *value)
{
    return (says->told && pbft_value_equal(&says->told_value, value)) ||
           (says->commit.view != 0 && pbft_value_equal(&says->commit.value, value));
}

/* A member that has the request, as far as is known; for each number another one. */
static uint32_t holder(const struct pbft *self, const struct pbft_slot *slot, const struct pbft_value *value)
{
    uint32_t others = self->member_count - 1, first = (uint32_t)(slot->number % others);
    for (uint32_t i = 0; i < others; i++) {
        uint32_t node = self->others[(first + i) % others];
        if (says_so(&slot->says[spec_member_place(self->spec, node)], value))
            return node;
    }
    return self->others[first];
}

/* What is settled but for its request, in the order in which it will be executed. */
static void fetch_ahead(struct pbft *self, struct effects *out)
{
    if (self->fetched < self->executed)
        self->fetched = self->executed;
    while (self->fetched < self->executed + PBFT_FETCHED_MAX) {
        const struct pbft_slot *slot = pbft_slot_known(self, self->fetched + 1);
        if (slot == NULL || !(slot->committed || (slot->offer_vouched && slot->offer.view == self->view)))
            return;
        self->fetched++;
        const struct pbft_value *value = needed(self, slot);
        if (value != NULL)
            pbft_fetch(self, value->digest, holder(self, slot, value), out);
    }
}

/* The others drop a request at their first checkpoint after the low water mark has passed it. So a member with a
 * backlog cannot wait until the request's turn is near. */
static void fetch_for_backlog(struct pbft *self, struct effects *out)
{
    if (self->executed >= self->stable.number || pbft_disk_full(self))
        return;
    uint32_t asked = 0;
    uint64_t n = pbft_backlog_first(self);
    for (; n <= self->stable.number; n++) {
        const struct pbft_value *value = pbft_backlog_at(self, n);
        if (value == NULL || asked == PBFT_RESENDS_MAX)
            return;
        if (pbft_value_null(value) || pbft_known_find(self, value->digest) != NULL)
            continue;
        pbft_fetch(self, value->digest, 0, out);
        asked++;
    }
    for (; n <= self->top && asked < PBFT_FETCHED_MAX; n++) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        const struct pbft_value *value = slot != NULL && slot->committed ? needed(self, slot) : NULL;
        if (value == NULL)
            continue;
        pbft_fetch(self, value->digest, holder(self, slot, value), out);
        asked++;
    }
}

/* ---- saying how far this member is ---- */

/* To one node, or to all others (0). */
static void tell(struct pbft *self, uint32_t to, struct effects *out)
{
    const struct pbft_status status = {
        .view = self->view, .active = self->active, .executed = self->executed, .stable = self->stable.number};
    pbft_send(self, to, PBFT_STATUS, &status, out);
}

static void tell_all(struct pbft *self, struct effects *out)
{
    self->executed_told = self->executed;
    tell(self, 0, out);
}

void pbft_catch_up(struct pbft *self, struct effects *out)
{
    fetch_ahead(self, out);
    if (self->executed >= self->executed_told + PBFT_SHOWN_MAX / 2)
        tell_all(self, out);
}

/* The time between two STATUSes of a member that is not quiet. */
static int64_t period_ns(const struct pbft *self)
{
    int64_t heartbeat_ns = self->spec->tuning.heartbeat_ns, stretched_ns = PBFT_OVERLOAD_TIMES * self->overload_ns;
    return stretched_ns > heartbeat_ns ? stretched_ns : heartbeat_ns;
}

/* The node takes a long delay for a pause, and leaves it out of `event.late_ns`. If such delays follow each other, it
 * is starved of processor time. A timer that happens to be due near the end of a long turn is hardly late, so this is
 * forgotten only by a quarter with each STATUS. */
static void note_lateness(struct pbft *self)
{
    int64_t most_ns = PBFT_OVERLOAD_HEARTBEATS_MAX / PBFT_OVERLOAD_TIMES * self->spec->tuning.heartbeat_ns;
    int64_t late_ns = self->status_at_ns != 0 && self->now_ns > self->status_at_ns ? self->now_ns - self->status_at_ns
                                                                                   : 0;
    int64_t both_ns = late_ns < self->status_late_ns ? late_ns : self->status_late_ns;
    self->overload_ns = both_ns < most_ns ? both_ns : most_ns;
    self->status_late_ns = late_ns;
    self->starved_ns = self->starved_ns / 4 * 3;
    if (both_ns > PBFT_STARVED_MS * NS_PER_MS)
        self->starved_ns = PBFT_STARVED_TIMEOUTS * self->spec->tuning.election_timeout_ns;
}

void pbft_status_arm(struct pbft *self, struct effects *out)
{
    int64_t heartbeat_ns = self->spec->tuning.heartbeat_ns;
    if (!self->active || self->forgot || self->awaited != 0 || self->cut.before != 0 || self->checkpoint_failed ||
        !pbft_hears_quorum(self))
        self->busy_ns = self->now_ns;
    bool quiet = self->now_ns - self->busy_ns >= PBFT_QUIET_AFTER * heartbeat_ns;
    self->status_at_ns = self->now_ns + period_ns(self) + (quiet ? PBFT_QUIET_HEARTBEATS - 1 : 0) * heartbeat_ns;
    effect_arm(out, PBFT_SLOT, PBFT_TIMER_STATUS, 0, self->status_at_ns);
}

void pbft_busy(struct pbft *self, struct effects *out)
{
    self->busy_ns = self->now_ns;
    if (self->status_at_ns > self->now_ns + period_ns(self))
        pbft_status_arm(self, out);
}

void pbft_status_hasten(struct pbft *self, struct effects *out)
{
    self->overload_ns = 0;
    pbft_busy(self, out);
}

void pbft_status_due(struct pbft *self, struct effects *out)
{
    note_lateness(self);
    for (uint32_t i = 0; i < self->member_count; i++)
        self->peers[i].silent += self->peers[i].silent < PBFT_SILENT_STATUSES;
    pbft_stable_due(self, out);
    tell_all(self, out);
    pbft_recover_due(self, out);
    pbft_relay_due(self, out);
    fetch_missing(self, out);
    fetch_for_backlog(self, out);
    self->executed_before = self->executed_at_status;
    self->top_before = self->top_at_status;
    self->top_at_status = self->top;
    pbft_rescue_due(self, out);
    if (self->start_doubted)
        pbft_try_new_view(self, out);
    pbft_adopt_if_behind(self, out);
    if (self->checkpoint_failed && self->pending_number == self->executed && !self->adopt_pending)
        pbft_checkpoint_write(self, out);
    pbft_status_arm(self, out);
}

bool pbft_hears_quorum(const struct pbft *self)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < self->member_count; i++)
        count += i == self->self_place || self->peers[i].silent < PBFT_SILENT_STATUSES;
    return count >= self->quorum;
}

/* ---- what is missing elsewhere ---- */

/* `together`: it is active in the same view, so what this member accepted there is of use to it. A COMMIT always is, of
 * whatever view: a quorum of them commits. `all`: the PREPARE too where there is a COMMIT. False: there is nothing to
 * say. */
static bool send_votes(struct pbft *self, uint64_t number, uint32_t to, bool together, bool all, struct effects *out)
{
    const struct pbft_slot *slot = pbft_slot_known(self, number);
    if (slot == NULL)
        return false;
    if (slot->committed) {
        const struct pbft_vote told = pbft_vote_of(0, number, &slot->committed_value);
        pbft_send(self, to, PBFT_COMMITTED, &told, out);
    }
    bool accepted = together && slot->accepted.view == self->view && !slot->committed;
    bool prepared = slot->prepared.view != 0;
    if (accepted && (all || !prepared))
        pbft_send_prepare(self, slot, to, out);
    if (prepared)
        pbft_send_commit(self, slot, to, out);
    return slot->committed || accepted || prepared;
}

/* What was said until now may not have reached it. */
static void owe(const struct pbft *self, struct pbft_peer *peer)
{
    peer->owed = self->top;
    peer->anew = true;
}

/* Goes on with what this member is owed. False: nothing could be said. */
static bool show(struct pbft *self, struct pbft_peer *peer, const struct pbft_status *status, bool together,
                 struct effects *out)
{
    if (peer->anew && self->now_ns >= peer->anew_ns) {
        peer->anew = false;
        peer->shown = 0;
        peer->anew_ns = self->now_ns + self->spec->tuning.election_timeout_ns;
    }
    uint64_t reached = status->executed > status->stable ? status->executed : status->stable;
    if (reached >= self->top)
        return false;
    uint64_t window_end = status->stable + self->window, last = reached + PBFT_SHOWN_MAX;
    if (self->top > window_end)
        peer->owed = self->top; /* it could not take what was said there as it happened */
    last = last < window_end ? last : window_end;
    last = last < peer->owed ? last : peer->owed;
    uint64_t before = peer->shown = peer->shown > reached ? peer->shown : reached;
    bool said = true;
    while (peer->shown < last && said) {
        /* Enough COMMITs commit whatever else is known; only of the last numbers there may be too few. */
        bool recent = peer->shown + PBFT_SHOWN_MAX >= peer->owed;
        said = send_votes(self, peer->shown + 1, peer->node, together, recent, out);
        peer->shown += said;
    }
    return peer->shown > before;
}

/* Sets may be large, and asking for them is not. */
static void send_view_to(struct pbft *self, struct pbft_peer *peer, bool acks, struct effects *out)
{
    if (self->now_ns < peer->view_ns)
        return;
    int64_t bytes = (int64_t)self->change_size + self->new_view_size;
    peer->view_ns = self->now_ns + self->spec->tuning.election_timeout_ns * bytes / PBFT_VIEW_BYTES;
    pbft_send_view(self, peer->node, acks, out);
}

/* All heard of each VIEW-CHANGE and ACK when it was made, so most who wait for a view lack nothing but time: what would
 * be n*n messages between two STATUSes is sent seldom to them, and at once to who is behind. */
static void send_view(struct pbft *self, struct pbft_peer *peer, const struct pbft_status *status, struct effects *out)
{
    bool same = status->view == self->view && status->active == 0;
    if (status->view < self->view || (same && self->active)) {
        send_view_to(self, peer, true, out);
        return;
    }
    if (!same)
        return;
    bool leads = peer->node == self->peers[pbft_primary_place(self, self->view)].node;
    if (peer->waits % PBFT_VIEW_RESENDS == 0)
        send_view_to(self, peer, leads || peer->waits % PBFT_ACK_RESENDS == 0, out);
    peer->waits++;
}

/* An extra checkpoint may stay above everybody's low water mark for long, so that alone is seldom a reason. */
static void send_checkpoints(struct pbft *self, struct pbft_peer *peer, const struct pbft_status *status,
                             struct effects *out)
{
    uint64_t newest = self->marks[self->mark_count - 1].number, regular = newest - newest % self->interval;
    peer->statuses = status->stable < newest ? (peer->statuses + 1) % PBFT_MARK_RESENDS : 0;
    if (status->executed < newest || status->stable < regular || peer->statuses == PBFT_MARK_RESENDS - 1)
        pbft_send_checkpoint(self, peer->node, out);
}

void pbft_on_status(struct pbft *self, const struct event *event, struct effects *out)
{
    const struct pbft_status *status = event->message.body;
    uint32_t to = event->message.from.node, place = (uint32_t)spec_member_place(self->spec, to);
    struct pbft_peer *peer = &self->peers[place];
    if (status->active == 0)
        pbft_follow_primary(self, place, status->view, out);
    /* A NEW-VIEW on its way to this member is given the time between two STATUSes. */
    if (peer->view == status->view)
        pbft_join(self, out);
    peer->view = status->view;
    peer->active = status->active != 0;
    peer->stable = status->stable;
    pbft_backlog_follow(self, out);
    if (status->executed != self->executed || (status->view == self->view && status->active == 0) ||
        status->view < self->view)
        pbft_busy(self, out);
    pbft_view_wanted(self, out);
    bool together = self->active && status->active != 0 && status->view == self->view;
    /* It was restarted; or it lacks what was executed here a heartbeat ago, and is shown nothing. */
    if (status->executed < peer->executed ||
        (status->executed < self->executed_before && status->executed >= peer->owed))
        owe(self, peer);
    bool shown = show(self, peer, status, together, out);
    /* A link that was slow may bring a hundred at once. */
    if (peer->answered_ns != 0 && self->now_ns - peer->answered_ns < self->spec->tuning.heartbeat_ns / 2)
        return;
    peer->answered_ns = self->now_ns;
    send_view(self, peer, status, out);
    /* After late timers, the backups may give this view up before the own next STATUS is due. */
    if (self->start_doubted && period_ns(self) > self->spec->tuning.heartbeat_ns)
        pbft_try_new_view(self, out);
    send_checkpoints(self, peer, status, out);
    peer->lags = status->executed == peer->executed ? peer->lags : 0;
    /* Who stands still lacks something at its next number, and most likely nothing at those after it. */
    peer->stands = status->executed == peer->executed ? (peer->stands + 1) % PBFT_STAND_RESENDS : 0;
    peer->executed = status->executed;
    if (peer->stands == 1)
        owe(self, peer);
    uint64_t first = status->executed + 1, numbers = shown ? 0 : peer->stands == 0 ? PBFT_RESENDS_MAX : 1;
    /* Who moves is most likely about to get the votes of the last heartbeat: a copy would only cost proofs. */
    uint64_t last = peer->stands == 0 ? self->top_before : self->top;
    for (uint64_t n = first; n != 0 && n < first + numbers && n <= last; n++)
        (void)send_votes(self, n, to, together, true, out);
}

void pbft_resume(struct pbft *self)
{
    self->resumed = self->top;
    for (uint64_t n = self->stable.number + 1; n <= self->top; n++) {
        const struct pbft_slot *slot = pbft_slot_known(self, n);
        if (slot != NULL && slot->prepared.view != 0)
            slot->says[self->self_place].commit = slot->prepared;
    }
    for (uint32_t i = 0; i < self->member_count; i++)
        owe(self, &self->peers[i]);
}

/* A new connection proves nothing, but what was said on an older one may be lost, and both want to know how far the
 * other is. */
void pbft_on_peer(struct pbft *self, const struct event *event, struct effects *out)
{
    int place = spec_member_place(self->spec, event->peer.node);
    if (event->peer.state != PEER_CONNECTED || place < 0 || event->peer.node == self->self_node)
        return;
    owe(self, &self->peers[place]);
    tell(self, event->peer.node, out);
    pbft_relay_own(self, event->peer.node, out);
}
