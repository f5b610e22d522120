/* A member of a group that has a server, and the protocol's table (membership_server.h). */
#include "lessons/group/membership_server.h"

#include "base/hash.h"
#include "contract/command.h"
#include "contract/text.h"

enum { SERVER = MEMBERSHIP_SERVER_PLACE };

uint16_t membership_wish(struct span bytes, bool *joins)
{
    struct bundle bundle;
    struct command command;
    uint16_t wish = 0;
    *joins = false;
    for (bool whole = bundle_open(bytes, &bundle); whole && command_next(&bundle.commands, &command);) {
        if (command.op == MEMBERSHIP_OP_JOIN || command.op == MEMBERSHIP_OP_LEAVE)
            wish = command.op;
        *joins |= command.op == MEMBERSHIP_OP_JOIN;
    }
    return wish;
}

void membership_count(struct membership *self, struct span bundle)
{
    static const uint64_t key[2] = {1, 2};
    self->stretch.count++;
    self->stretch.digest = hash_mix(self->stretch.digest, hash_keyed(key, bundle.data, bundle.size));
}

void membership_cut(struct membership *self, uint64_t view)
{
    if (self->stretch.view != 0)
        self->ended = self->stretch;
    self->stretch = (struct membership_stretch){.view = view};
}

/* ---- the stream ---- */

static void step_outside(struct membership *self, struct effects *out)
{
    if (!self->inside)
        return;
    self->inside = false;
    effect_view(out, self->view.number, 0);
    effect_note(out, "is outside", self->view.number);
}

static void install(struct membership *self, const struct membership_view *view, struct effects *out)
{
    const struct group_spec *spec = self->footing.spec;
    struct effect_view *said = effect_view(out, view->number, spec->members[SERVER]);
    for (uint32_t place = 0; place < spec->member_count; place++)
        if (view->lives[place] != 0)
            self->named[said->member_count++] = (struct effect_view_member){
                .node = spec->members[place], .incarnation = view->lives[place], .past = view->stayed >> place & 1};
    said->members = self->named;
    said->primary = 2 * said->member_count > spec->member_count;
    self->went_back |= view->number <= self->view.number;
    self->view = *view;
    self->inside = true;
}

static bool view_read(const struct membership *self, const struct fifo_data *frame, struct membership_view *out)
{
    uint32_t count = self->footing.spec->member_count;
    *out = (struct membership_view){.number = frame->number};
    if (frame->bytes.size != count * MEMBERSHIP_ROW_SIZE)
        return false;
    for (uint32_t place = SERVER + 1; place < count; place++) {
        const uint8_t *row = frame->bytes.data + place * MEMBERSHIP_ROW_SIZE;
        out->lives[place] = load_u64(row);
        out->nodes |= out->lives[place] != 0 ? membership_bit(place) : 0;
        out->stayed |= row[8] != 0 ? membership_bit(place) : 0;
    }
    return true;
}

/* False: it waits for the disk. A view that has a former life of this member is stored too: the server may wait for it.
 */
static bool on_view(struct membership *self, const struct membership_view *view, struct effects *out)
{
    struct footing *footing = &self->footing;
    uint64_t life = view->lives[footing->place];
    if (life != 0 && view->number > self->stable.view) {
        self->stable = (struct membership_last){.view = view->number, .nodes = view->nodes};
        if (!footing_lacks(footing, MEMBERSHIP_VIEW_NOT_STORED))
            footing_store(footing, out);
    }
    if (!footing_durable(footing))
        return false;
    bool mine = life == footing->incarnation || (life != 0 && footing_lacks(footing, MEMBERSHIP_FORMER_LIFE_WILL_DO));
    membership_cut(self, mine ? view->number : 0);
    if (mine)
        install(self, view, out);
    else
        step_outside(self, out);
    self->heard = view->number;
    self->news = true;
    return true;
}

static bool advance(void *state, struct effects *out)
{
    struct membership *self = state;
    struct fifo_data frame;
    struct membership_view view;
    if (!fifo_peek(self->footing.channels, SERVER, &frame))
        return false;
    if (frame.kind == MEMBERSHIP_POST && self->inside) {
        membership_count(self, frame.bytes);
        (void)footing_deliver(&self->footing, frame.bytes, out);
    } else if (frame.kind == MEMBERSHIP_VIEW && view_read(self, &frame, &view) && !on_view(self, &view, out)) {
        return false;
    }
    fifo_pop(self->footing.channels, SERVER);
    if (frame.kind == MEMBERSHIP_VIEW)
        effect_again(out); /* one view a step, whose members lie in `named` */
    return frame.kind != MEMBERSHIP_VIEW;
}

/* ---- towards the server ---- */

static void on_request(struct membership *self, const struct event_request *request, struct effects *out)
{
    struct footing *footing = &self->footing;
    const struct fifo_data post = {.kind = MEMBERSHIP_POST, .bytes = request->bytes};
    bool joins;
    uint16_t wish = membership_wish(request->bytes, &joins);
    if (self->away && !joins) {
        footing_refuse(footing, request, "ERR this member has left the group: JOIN first", out);
        return;
    }
    bool taken = self->inside && footing_reaches(footing, SERVER) &&
                 fifo_send(footing->channels, SERVER, &post, footing->now_ns, out);
    self->news |= self->away;
    self->away = taken && wish == MEMBERSHIP_OP_LEAVE;
    footing_settle(footing, request, taken, out);
}

/* Only to a life of the server that was heard: from then on no former one adds to what is reported. */
static void report(struct membership *self, struct effects *out)
{
    const struct footing *footing = &self->footing;
    const struct membership_report last = {self->stable.view, self->stable.nodes, self->heard};
    uint16_t type = self->inside || self->away ? MEMBERSHIP_REPORT : MEMBERSHIP_JOIN;
    self->news = false;
    footing_send(footing, SERVER, type, &last, out)->to_incarnation = self->server_life;
    effect_arm(out, 0, MEMBERSHIP_TIMER_REPORT, 0, footing->now_ns + footing->spec->tuning.election_timeout_ns);
}

static void watch_server(struct membership *self, struct effects *out)
{
    uint64_t life = fifo_peer_incarnation(self->footing.channels, SERVER);
    if (life == self->server_life)
        return;
    step_outside(self, out);
    self->stretch = (struct membership_stretch){0}; /* it breaks off */
    self->server_life = life;
    self->heard = 0;
    self->news = true;
}

static void attend(struct membership *self, const struct event *event, struct effects *out)
{
    const struct event_request *request = footing_request(&self->footing, event, out);
    watch_server(self, out);
    if (request != NULL)
        on_request(self, request, out);
    else if (event->kind == EVENT_TURN)
        footing_turn(advance, self, out);
    if (self->news || (event->kind == EVENT_TIMEOUT && event->timeout.slot == 0))
        report(self, out);
}

/* ---- the table ---- */

static bool serves(const struct membership *self)
{
    return self->footing.place == SERVER;
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct membership *self = state;
    if (!footing_step(&self->footing, event, out))
        return;
    if (serves(self))
        membership_serve(self, event, out);
    else
        attend(self, event, out);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    struct membership *self = heap_alloc_zero(heap, sizeof *self);
    invariant(self != NULL, "heap_size covers what a member takes");
    bool unordered = (spec->ablations & ABLATION_PROTOCOL_FIRST << MEMBERSHIP_VIEWS_OVERTAKE) != 0;
    footing_init(&self->footing, heap, spec, seed, &self->stable, unordered);
    for (uint32_t place = SERVER + 1; place < spec->member_count && place < FOOTING_MEMBERS_MAX; place++)
        self->stable.nodes |= membership_bit(place);
    self->view.nodes = self->stable.nodes;
    return self;
}

static const char *check(void *state)
{
    const struct membership *self = state;
    if (self->went_back)
        return "MEM-2 a view was installed whose number is not above that of the last one";
    if (self->inside && self->view.lives[self->footing.place] != self->footing.incarnation)
        return "MEM-3 a member has installed a view that it is not in";
    return footing_check(&self->footing);
}

static const char *role(const struct membership *self)
{
    if (serves(self))
        return self->rebuilt ? "server" : "rebuilding";
    return self->away ? "away" : self->inside ? "member" : "joining";
}

static void status(const void *state, struct member_status *out)
{
    const struct membership *self = state;
    footing_status(&self->footing, role(self), self->view.number, out);
    out->orderer = self->inside || self->rebuilt ? self->footing.spec->members[SERVER] : 0;
}

static void print(const void *state, struct text *out)
{
    const struct membership *self = state;
    const struct group_spec *spec = self->footing.spec;
    uint32_t nodes = serves(self) ? self->view.nodes : self->stable.nodes;
    text_add(out, "role=");
    text_add(out, role(self));
    text_add(out, " view=");
    text_add_u64(out, serves(self) ? self->view.number : self->stable.view);
    text_add(out, nodes == 0 ? " members=none" : " members=");
    for (; nodes != 0; nodes &= nodes - 1) {
        text_add_u64(out, spec->members[__builtin_ctz(nodes)]);
        text_add(out, (nodes & (nodes - 1)) != 0 ? "," : "");
    }
    text_add(out, " delivered=");
    text_add_u64(out, self->footing.index);
}

static void canonical(const void *state, struct canon *out)
{
    const struct membership *self = state;
    const uint64_t words[] = {self->view.number, self->view.nodes, self->view.stayed, self->stable.view,
                              self->stable.nodes, self->server_life, self->heard, self->inside, self->away,
                              self->rebuilt, self->anchored, self->previous, self->turn};
    footing_canonical(&self->footing, out);
    canon_bytes(out, words, sizeof words);
    canon_bytes(out, &self->stretch, sizeof self->stretch);
    canon_bytes(out, &self->ended, sizeof self->ended);
    for (uint32_t place = 0; place < out->member_count; place++) {
        canon_u64(out, self->view.lives[place]);
        canon_u64(out, self->peers[place].life);
        canon_u64(out, self->peers[place].told);
        canon_u8(out, self->peers[place].wants);
    }
}

static const struct field last_fields[] = {MESSAGE_FIELDS(membership_last, MEMBERSHIP_LAST_FIELDS)};
static const struct field report_fields[] = {MESSAGE_FIELDS(membership_report, MEMBERSHIP_REPORT_FIELDS)};
static const struct message_type records[] = {MESSAGE_TYPE("VIEW", membership_last, last_fields)};
static const struct message_type messages[MEMBERSHIP_MESSAGES] = {
    [MEMBERSHIP_REPORT] = MESSAGE_TYPE("REPORT", membership_report, report_fields),
    [MEMBERSHIP_JOIN] = MESSAGE_TYPE("JOIN", membership_report, report_fields),
};
static const struct timer_kind timers[] = {{"report", MEMBERSHIP_TIMER_REPORT, false}, {0}};
static const char *const ablations[] = {
    [MEMBERSHIP_VIEWS_OVERTAKE] = "views-overtake",
    [MEMBERSHIP_VIEW_NOT_STORED] = "view-not-stored",
    [MEMBERSHIP_REBUILD_AT_ONCE] = "rebuild-at-once",
    [MEMBERSHIP_NEWCOMERS_FIRST] = "newcomers-first",
    [MEMBERSHIP_NOBODY_STAYS] = "nobody-stays",
    [MEMBERSHIP_FORMER_LIFE_WILL_DO] = "former-life-will-do",
    NULL,
};

const struct protocol membership_server_protocol = {
    FOOTING_PROTOCOL,
    .name = "membership-server",
    .order = ORDER_TOTAL,
    .summary = "A server orders joins, leaves and messages. After a total failure, the last to fail resume.",
    .masks = MASKS_NOTHING, /* it waits for its server */
    .messages = {messages, MEMBERSHIP_MESSAGES},
    .records = {records, 1},
    .timers = timers,
    .ablations = ablations,
    .create = create,
    .step = step,
    .check = check,
    .status = status,
    .print = print,
    .canonical = canonical,
};
