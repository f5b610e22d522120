/* A coordinator and its workers (hierarchy.h). */
#include "lessons/group/hierarchy.h"

#include "contract/text.h"

static const uint64_t EPOCH_MAX = INT64_MAX; /* that is believed: there is always a next one */

static const struct field epoch_fields[] = {MESSAGE_FIELDS(hierarchy_epoch, HIERARCHY_EPOCH_FIELDS)};
const struct field hierarchy_word_fields[] = {MESSAGE_FIELDS(hierarchy_word, HIERARCHY_WORD_FIELDS)};
const struct message_type hierarchy_records[] = {MESSAGE_TYPE("EPOCH", hierarchy_epoch, epoch_fields)};
const struct timer_kind hierarchy_timers[] = {
    {"election", HIERARCHY_TIMER_ELECTION, false}, {"remind", HIERARCHY_TIMER_REMIND, false}, {0}};
const char *const hierarchy_ablations[] = {
    [HIERARCHY_ORDERS_NOT_FENCED] = "orders-not-fenced",
    [HIERARCHY_EPOCH_NOT_STORED] = "epoch-not-stored",
    [HIERARCHY_OBEY_BEFORE_STORED] = "obey-before-stored",
    [HIERARCHY_EPOCHS_SHARED] = "epochs-shared",
    [HIERARCHY_SAID_ONCE] = "said-once",
    [HIERARCHY_LOWER_FOLLOWED] = "lower-followed",
    NULL,
};

void *hierarchy_create(struct heap *heap, const struct group_spec *spec, uint64_t seed, const struct election *election)
{
    struct hierarchy *self = heap_alloc_zero(heap, sizeof *self);
    invariant(self != NULL, "heap_size covers what a member takes");
    footing_init(&self->footing, heap, spec, seed, &self->stable, false);
    self->election = election;
    return self;
}

static bool leads(const struct hierarchy *self)
{
    return self->coordinator == self->footing.spec->self;
}

static uint32_t coordinator_place(const struct hierarchy *self)
{
    return (uint32_t)spec_member_place(self->footing.spec, self->coordinator);
}

static void arm(const struct hierarchy *self, uint16_t timer, uint32_t timeouts, struct effects *out)
{
    effect_arm(out, 0, timer, 0, self->footing.now_ns + timeouts * self->footing.spec->tuning.election_timeout_ns);
}

/* ---- who coordinates ---- */

static void set_coordinator(struct hierarchy *self, uint32_t node, struct effects *out)
{
    if (node == self->coordinator)
        return;
    if (leads(self))
        effect_disarm(out, 0, HIERARCHY_TIMER_REMIND, 0);
    self->coordinator = node;
    effect_view(out, self->stable.epoch, node);
    if (node == 0)
        return;
    self->electing = self->outranked = false;
    effect_disarm(out, 0, HIERARCHY_TIMER_ELECTION, 0);
}

void hierarchy_say(const struct hierarchy *self, uint32_t to, uint16_t type, uint32_t about, struct effects *out)
{
    const struct hierarchy_word word = {.epoch = self->stable.epoch, .node = self->footing.spec->members[about]};
    footing_send(&self->footing, to, type, &word, out);
}

void hierarchy_hear_of(struct hierarchy *self, uint64_t epoch, struct effects *out)
{
    if (epoch <= self->stable.epoch)
        return;
    self->stable.epoch = epoch;
    if (!footing_lacks(&self->footing, HIERARCHY_EPOCH_NOT_STORED))
        footing_store(&self->footing, out);
    set_coordinator(self, 0, out);
}

void hierarchy_wait(struct hierarchy *self, uint32_t timeouts, struct effects *out)
{
    set_coordinator(self, 0, out);
    self->electing = true;
    arm(self, HIERARCHY_TIMER_ELECTION, timeouts, out);
}

void hierarchy_win(struct hierarchy *self, struct effects *out)
{
    const struct footing *footing = &self->footing;
    uint64_t count = footing->spec->member_count,
             others = (footing->place + count - self->stable.epoch % count) % count;
    hierarchy_hear_of(self, self->stable.epoch + 1 + (footing_lacks(footing, HIERARCHY_EPOCHS_SHARED) ? 0 : others),
                      out);
    set_coordinator(self, footing->spec->self, out);
    if (!footing_lacks(footing, HIERARCHY_SAID_ONCE))
        arm(self, HIERARCHY_TIMER_REMIND, 1, out);
}

void hierarchy_proclaim(const struct hierarchy *self, struct effects *out)
{
    const struct footing *footing = &self->footing;
    for (uint32_t place = 0; place < footing->spec->member_count; place++)
        if (place != footing->place && !footing_suspects(footing, place))
            hierarchy_say(self, place, HIERARCHY_COORDINATOR, footing->place, out);
}

bool hierarchy_follow(struct hierarchy *self, uint32_t place, uint64_t epoch, struct effects *out)
{
    const struct footing *footing = &self->footing;
    if (epoch < self->stable.epoch) {
        hierarchy_say(self, place, HIERARCHY_FENCED, footing->place, out);
        return false;
    }
    hierarchy_hear_of(self, epoch, out);
    if ((place < footing->place && !footing_lacks(footing, HIERARCHY_LOWER_FOLLOWED)) ||
        footing_suspects(footing, place))
        return false;
    set_coordinator(self, footing->spec->members[place], out);
    return true;
}

static void on_message(struct hierarchy *self, const struct event_message *message, struct effects *out)
{
    const struct hierarchy_word *word = message->body;
    int about = spec_member_place(self->footing.spec, word->node);
    if (about < 0 || word->epoch > EPOCH_MAX)
        return;
    if (message->type == HIERARCHY_FENCED)
        hierarchy_hear_of(self, word->epoch, out);
    else if (message->type != HIERARCHY_COORDINATOR)
        self->election->on_message(self, message->type, (uint32_t)about, word->epoch, out);
    else if (word->node == message->from.node)
        (void)hierarchy_follow(self, (uint32_t)about, word->epoch, out);
}

/* ---- orders ---- */

static bool may_obey(const struct hierarchy *self)
{
    return footing_durable(&self->footing) || footing_lacks(&self->footing, HIERARCHY_OBEY_BEFORE_STORED);
}

static void obey(struct hierarchy *self, uint64_t epoch, struct span bundle, struct effects *out)
{
    if (footing_deliver(&self->footing, bundle, out))
        self->obeyed = epoch;
}

/* False: not yet, for the disk or a worker is behind. */
static bool give_order(struct hierarchy *self, struct span bundle, struct effects *out)
{
    struct footing *footing = &self->footing;
    const struct fifo_data order = {.kind = HIERARCHY_ORDER, .number = self->stable.epoch, .bytes = bundle};
    if (!footing_durable(footing))
        return false;
    for (uint32_t place = 0; place < footing->spec->member_count; place++)
        if (footing_reaches(footing, place) && !fifo_has_room(footing->channels, place, 1, bundle.size))
            return false;
    for (uint32_t place = 0; place < footing->spec->member_count; place++)
        if (footing_reaches(footing, place))
            (void)fifo_send(footing->channels, place, &order, footing->now_ns, out);
    obey(self, order.number, bundle, out);
    return true;
}

static bool take(struct hierarchy *self, struct span bundle, struct effects *out)
{
    struct footing *footing = &self->footing;
    const struct fifo_data work = {.kind = HIERARCHY_WORK, .number = self->stable.epoch, .bytes = bundle};
    if (leads(self))
        return give_order(self, bundle, out);
    return self->coordinator != 0 && footing_reaches(footing, coordinator_place(self)) &&
           fifo_send(footing->channels, coordinator_place(self), &work, footing->now_ns, out);
}

/* False: it stays in its channel. */
static bool on_frame(struct hierarchy *self, uint32_t from, const struct fifo_data *frame, struct effects *out)
{
    if (frame->kind != HIERARCHY_ORDER)
        return !leads(self) || frame->number != self->stable.epoch || give_order(self, frame->bytes, out);
    if (frame->number > EPOCH_MAX)
        return true;
    if (frame->number < self->stable.epoch && !footing_lacks(&self->footing, HIERARCHY_ORDERS_NOT_FENCED)) {
        effect_note(out, "refuses an order", frame->number);
        return true;
    }
    if (frame->number > self->stable.epoch)
        (void)hierarchy_follow(self, from, frame->number, out);
    if (may_obey(self))
        obey(self, frame->number, frame->bytes, out);
    return may_obey(self);
}

static bool advance(void *state, struct effects *out)
{
    struct hierarchy *self = state;
    struct fifo_data frame;
    for (uint32_t from = 0; from < self->footing.spec->member_count; from++) {
        uint32_t written = out->count;
        if (!fifo_peek(self->footing.channels, from, &frame))
            continue;
        if (on_frame(self, from, &frame, out))
            fifo_pop(self->footing.channels, from);
        else if (out->count == written)
            continue;
        return true;
    }
    return false;
}

/* ---- events ---- */

static void on_timeout(struct hierarchy *self, uint16_t timer, struct effects *out)
{
    if (timer == HIERARCHY_TIMER_ELECTION && self->electing) {
        self->election->on_timeout(self, out);
    } else if (timer == HIERARCHY_TIMER_REMIND && leads(self)) {
        hierarchy_proclaim(self, out);
        arm(self, HIERARCHY_TIMER_REMIND, 1, out);
    }
}

void hierarchy_step(void *state, const struct event *event, struct effects *out)
{
    struct hierarchy *self = state;
    struct footing *footing = &self->footing;
    if (!footing_step(footing, event, out))
        return;
    const struct event_request *request = footing_request(footing, event, out);
    if (request != NULL)
        footing_settle(footing, request, take(self, request->bytes, out), out);
    else if (footing_sender(footing, event) >= 0)
        on_message(self, &event->message, out);
    else if (event->kind == EVENT_TIMEOUT && event->timeout.slot == 0)
        on_timeout(self, event->timeout.name, out);
    else if (event->kind == EVENT_TURN)
        footing_turn(advance, self, out);
    if (!self->electing && (self->coordinator == 0 || footing_suspects(footing, coordinator_place(self))))
        self->election->begin(self, out);
}

/* ---- what is seen of it ---- */

const char *hierarchy_check(void *state)
{
    struct hierarchy *self = state;
    bool fell = self->stable.epoch < self->epoch_checked, went_back = self->obeyed < self->obeyed_checked;
    self->epoch_checked = self->stable.epoch;
    self->obeyed_checked = self->obeyed;
    if (fell)
        return "ELEC-2 the highest epoch fell";
    if (went_back)
        return "ELEC-2 an order of an older epoch was executed after one of a later epoch";
    if (self->footing.incarnation != 0 && self->electing == (self->coordinator != 0))
        return "ELEC-3 a member has neither a coordinator nor an election, or both";
    return footing_check(&self->footing);
}

static const char *role(const struct hierarchy *self)
{
    return leads(self) ? "coordinator" : self->coordinator != 0 ? "worker" : "candidate";
}

void hierarchy_status(const void *state, struct member_status *out)
{
    const struct hierarchy *self = state;
    footing_status(&self->footing, role(self), self->stable.epoch, out);
    out->orderer = self->coordinator;
}

void hierarchy_print(const void *state, struct text *out)
{
    const struct hierarchy *self = state;
    text_add(out, "role=");
    text_add(out, role(self));
    text_add(out, " coordinator=");
    text_add_u64(out, self->coordinator);
    text_add(out, " epoch=");
    text_add_u64(out, self->stable.epoch);
    text_add(out, " obeyed=");
    text_add_u64(out, self->obeyed);
    text_add(out, " executed=");
    text_add_u64(out, self->footing.index);
}

void hierarchy_canonical(const void *state, struct canon *out)
{
    const struct hierarchy *self = state;
    footing_canonical(&self->footing, out);
    canon_u64(out, self->stable.epoch);
    canon_node(out, self->coordinator);
    canon_u8(out, self->electing);
    canon_u8(out, self->outranked);
    canon_u64(out, self->obeyed);
}
