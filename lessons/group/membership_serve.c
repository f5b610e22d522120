/* The group server (membership_server.h). */
#include "lessons/group/membership_server.h"

static uint32_t places(const struct membership *self)
{
    return self->footing.spec->member_count;
}

/* It has reported, and no later life of it was heard. */
static bool is_known(const struct membership *self, uint32_t place)
{
    uint64_t life = self->peers[place].life;
    return life != 0 && life == fifo_peer_incarnation(self->footing.channels, place);
}

static bool is_inside(const struct membership *self, uint32_t place)
{
    return is_known(self, place) && self->view.lives[place] == self->peers[place].life;
}

/* Views always fit: the one that is about to be made, and one that leaves this member out. */
static bool have_room(const struct membership *self, uint32_t nodes, size_t size)
{
    for (uint32_t place = 0; place < places(self); place++)
        if ((nodes & membership_bit(place)) != 0 &&
            !fifo_has_room(self->footing.channels, place, 3, size + 2 * MEMBERSHIP_VIEW_SIZE_MAX))
            return false;
    return true;
}

/* ---- what members report ---- */

static void rebuild(struct membership *self, const struct membership_report *report, struct effects *out)
{
    if (report->view > self->view.number)
        self->view = (struct membership_view){.number = report->view, .nodes = report->nodes};
    bool hasty = footing_lacks(&self->footing, MEMBERSHIP_REBUILD_AT_ONCE);
    for (uint32_t place = 0; place < places(self) && !hasty; place++)
        if ((self->view.nodes & membership_bit(place)) != 0 && self->peers[place].life == 0)
            return;
    self->rebuilt = self->anchored = true;
    effect_note(out, "rebuilt", self->view.number);
}

static void on_report(struct membership *self, uint32_t from, const struct event_message *message, struct effects *out)
{
    const struct membership_report *report = message->body;
    struct membership_peer *peer = &self->peers[from];
    bool strangers = (uint64_t)report->nodes >> places(self) != 0 || (report->nodes & membership_bit(0)) != 0;
    if (strangers || (report->nodes & membership_bit(from)) == 0 || report->view > INT64_MAX)
        return;
    if (peer->life != message->incarnation)
        *peer = (struct membership_peer){.life = message->incarnation};
    /* Else it has not heard yet that it was left out: the JOIN is one from before it was taken in. */
    if (message->type == MEMBERSHIP_JOIN && !is_inside(self, from) && report->heard == peer->told)
        peer->wants = true;
    if (!self->rebuilt)
        rebuild(self, report, out);
    else if (report->view == self->view.number && (self->previous & membership_bit(from)) != 0)
        self->anchored = true;
}

/* ---- views ---- */

/* To those who are in it, and those whom it leaves out. */
static void tell_view(struct membership *self, struct effects *out)
{
    const struct membership_view *view = &self->view;
    uint8_t rows[MEMBERSHIP_VIEW_SIZE_MAX];
    const struct fifo_data frame = {
        .kind = MEMBERSHIP_VIEW, .number = view->number, .bytes = {rows, places(self) * MEMBERSHIP_ROW_SIZE}};
    bool to_all = self->anchored || footing_lacks(&self->footing, MEMBERSHIP_NEWCOMERS_FIRST);
    uint32_t nodes = self->previous | (to_all ? view->nodes : 0);
    if (self->previous == 0)
        return; /* it is a former server's */
    for (uint32_t place = 0; place < places(self); place++) {
        store_u64(rows + place * MEMBERSHIP_ROW_SIZE, view->lives[place]);
        rows[place * MEMBERSHIP_ROW_SIZE + 8] = view->stayed >> place & 1;
    }
    for (uint32_t place = 0; place < places(self); place++)
        if ((nodes & membership_bit(place)) != 0 && is_known(self, place) && self->peers[place].told < view->number &&
            fifo_send(self->footing.channels, place, &frame, self->footing.now_ns, out))
            self->peers[place].told = view->number;
}

/* The nodes of the next view; 0: the present one stays. Who has said goodbye still hands over, if nobody else can. */
static uint32_t successors(const struct membership *self)
{
    uint32_t there = 0, wanting = 0, inside = 0, present = self->view.nodes;
    for (uint32_t place = 0; place < places(self); place++) {
        if (!is_known(self, place) || footing_suspects(&self->footing, place))
            continue;
        there |= membership_bit(place);
        wanting |= self->peers[place].wants ? membership_bit(place) : 0;
        inside |= is_inside(self, place) ? membership_bit(place) : 0;
    }
    if (wanting == 0 || (wanting == present && inside == present))
        return 0;
    if ((wanting & present) != 0 || footing_lacks(&self->footing, MEMBERSHIP_NOBODY_STAYS))
        return wanting;
    return (there & present) != 0 ? wanting | (there & present) : 0;
}

static void make_view(struct membership *self, uint32_t nodes, struct effects *out)
{
    struct membership_view next = {.number = self->view.number + 1, .nodes = nodes};
    for (uint32_t place = 0; place < places(self); place++) {
        if ((nodes & membership_bit(place)) != 0) {
            next.lives[place] = self->peers[place].life;
            next.stayed |= is_inside(self, place) ? membership_bit(place) : 0;
        } else if (is_inside(self, place)) {
            self->peers[place].wants = false;
        }
    }
    self->previous = self->view.nodes;
    self->anchored = (nodes & self->previous) == 0; /* only where nobody need stay */
    self->view = next;
    membership_cut(self, next.number);
    effect_note(out, "makes a view", next.number);
}

/* ---- the stream ---- */

static void multicast(struct membership *self, uint32_t from, struct span bundle, struct effects *out)
{
    const struct fifo_data frame = {.kind = MEMBERSHIP_POST, .bytes = bundle};
    for (uint32_t place = 0; place < places(self); place++)
        if (is_inside(self, place))
            (void)fifo_send(self->footing.channels, place, &frame, self->footing.now_ns, out);
    membership_count(self, bundle);
    bool joins;
    uint16_t wish = membership_wish(bundle, &joins);
    if (wish != 0)
        self->peers[from].wants = wish == MEMBERSHIP_OP_JOIN;
}

/* Members take turns. What one has posted waits in its channel while it is outside. */
static bool pass_on_post(struct membership *self, struct effects *out)
{
    struct fifo_data post;
    for (uint32_t i = 1; i <= places(self); i++) {
        uint32_t from = (self->turn + i) % places(self);
        if (!is_inside(self, from) || !fifo_peek(self->footing.channels, from, &post) ||
            footing_suspects(&self->footing, from))
            continue;
        if (!have_room(self, self->view.nodes, post.bytes.size))
            return false;
        multicast(self, from, post.bytes, out);
        fifo_pop(self->footing.channels, from);
        self->turn = from;
        return true;
    }
    return false;
}

static bool advance(void *state, struct effects *out)
{
    struct membership *self = state;
    tell_view(self, out);
    if (!self->anchored)
        return false;
    uint32_t nodes = successors(self);
    if (nodes == 0)
        return pass_on_post(self, out);
    if (!have_room(self, nodes, 0))
        return false;
    make_view(self, nodes, out);
    return true;
}

void membership_serve(struct membership *self, const struct event *event, struct effects *out)
{
    const struct event_request *request = footing_request(&self->footing, event, out);
    int from = footing_sender(&self->footing, event);
    if (request != NULL)
        footing_refuse(&self->footing, request, "ERR this node is the group server, and in no view: ask a member", out);
    else if (from >= 0)
        on_report(self, (uint32_t)from, &event->message, out);
    else if (event->kind == EVENT_TURN)
        footing_turn(advance, self, out);
}
