/* Feedback that suppresses itself (srm.h). */
#include "lib/protocol/cast/srm.h"

#include "contract/settings_values.h"
#include "lib/protocol/cast/reliable_member.h"
#include "lib/protocol/cast/sites.h"

enum { C1_USUAL = 2, CONSTANT_MAX = 1000, QUIET_DISTANCES = 3, DISTANCES_A_HEARTBEAT_MAX = 128 };
enum { NO_SESSION = RELIABLE_RULE_OWN, REPAIR_NOT_CANCELLED, NO_BACK_OFF, SENDER_ALONE_REPAIRS };

enum { TIMER_SESSION, TIMER_REQUEST, TIMER_REPAIR, TIMER_QUIET };

enum { SRM_REQUEST = RELIABLE_OWN };

/* What a member does about a message that it keeps. OVERTAKEN: REPAIRS, though it has heard a repair. */
enum duty { IDLE, REPAIRS, QUIET, OVERTAKEN };

struct constants {
    int64_t c1, c2, d1, d2;
    bool sender_first; /* it repairs after one distance */
};

struct srm {
    struct constants constants;
    struct span sites;
    bool asks_all;         /* for `wanted`: its site has been asked in vain */
    bool repairs_for_all;  /* one of the planned repairs is for another site */
    int64_t distance_ns;   /* from the sender */
    uint64_t wanted;       /* the first message that it misses; 0: none, and the request's timer is not armed */
    int64_t unit_ns;       /* of the present wait for it */
    int64_t deaf_until_ns; /* requests before then are duplicates */
    int64_t asker_ns;      /* distance from who caused the planned repairs */
    bool repairs, quiet;   /* these timers are armed */
    uint8_t duties[];      /* enum duty, by number modulo the window */
};

uint32_t srm_request_spread(uint32_t member_count)
{
    uint32_t root = 2;
    while ((uint64_t)root * root < member_count)
        root++;
    return root;
}

static int64_t repair_spread(uint32_t member_count)
{
    int64_t digits = 2;
    for (uint64_t reach = 100; reach < member_count; reach *= 10)
        digits++;
    return digits;
}

static bool read_settings(const struct group_spec *spec, struct constants *out, struct text *why)
{
    const char *settings = spec->settings;
    int64_t spread = repair_spread(spec->member_count);
    struct span given;
    *out = (struct constants){C1_USUAL, srm_request_spread(spec->member_count), spread, spread,
                              !settings_find(settings, "D1", &given) && !settings_find(settings, "D2", &given)};
    return setting_within(settings, "C1", 1, CONSTANT_MAX, &out->c1, why) &&
           setting_within(settings, "C2", 0, CONSTANT_MAX, &out->c2, why) &&
           setting_within(settings, "D1", 0, CONSTANT_MAX, &out->d1, why) &&
           setting_within(settings, "D2", 0, CONSTANT_MAX, &out->d2, why);
}

static int64_t distance_since(const struct reliable *self, int64_t sent_ns)
{
    int64_t most = self->spec->tuning.heartbeat_ns, least = (most - 1) / DISTANCES_A_HEARTBEAT_MAX + 1;
    return sent_ns > self->wall_ns - least ? least : sent_ns < self->wall_ns - most ? most : self->wall_ns - sent_ns;
}

static uint8_t *duty_of(const struct reliable *self, const struct stream *stream, uint64_t number)
{
    return &((struct srm *)stream->feedback)->duties[number % self->window];
}

/* Writes the other nodes of its site. Returns their number, which is 0 without sites. */
static uint32_t find_neighbours(const struct reliable *self, struct span sites, uint32_t nodes[SITES_MEMBERS_MAX])
{
    uint32_t count = 0;
    for (uint32_t place = 0; place < sites.size; place++)
        if (place != self->place && sites_shared(sites, place, self->place))
            nodes[count++] = self->spec->members[place];
    return count;
}

/* To its own site, unless it is for all or the member is alone there. `body` names its stream already. */
static void send_within(struct reliable *self, const struct stream *stream, uint16_t type, void *body, bool for_all)
{
    uint32_t nodes[SITES_MEMBERS_MAX];
    uint32_t count = for_all ? 0 : find_neighbours(self, ((const struct srm *)stream->feedback)->sites, nodes);
    if (count == 0)
        stream_send(self, stream, type, body, RELIABLE_ALL);
    else
        effect_send(self->out, &self->spec->protocol->messages, 0, type, body,
                    (const void *)effects_copy(self->out, nodes, count * sizeof *nodes).data, count);
}

/* ---- asking ---- */

static void plan_request(struct reliable *self, const struct stream *stream, int64_t unit_ns)
{
    struct srm *srm = stream->feedback;
    srm->unit_ns = unit_ns < self->spec->tuning.heartbeat_ns ? unit_ns : self->spec->tuning.heartbeat_ns;
    const struct constants *by = &srm->constants;
    int64_t wait_ns = random_between(&self->random, by->c1 * srm->unit_ns, (by->c1 + by->c2) * srm->unit_ns);
    stream_arm(self, stream, TIMER_REQUEST, wait_ns);
    srm->deaf_until_ns = self->now_ns + wait_ns / 2;
}

static void back_off(struct reliable *self, const struct stream *stream)
{
    struct srm *srm = stream->feedback;
    srm->asks_all = srm->sites.size > 0;
    plan_request(self, stream, 2 * srm->unit_ns);
}

/* The wait goes on if what it was for has left the window. Else a busy sender would put the request off for good. */
static void follow_gaps(struct reliable *self, const struct stream *stream)
{
    struct srm *srm = stream->feedback;
    uint64_t wanted = stream->at.done < stream->at.known ? stream->at.done + 1 : 0;
    bool waits_on = wanted == srm->wanted || (wanted != 0 && srm->wanted != 0 && stream->at.last_lost >= srm->wanted);
    srm->wanted = wanted;
    if (waits_on)
        return;
    srm->asks_all = false;
    if (wanted != 0)
        plan_request(self, stream, srm->distance_ns);
    else
        stream_arm(self, stream, TIMER_REQUEST, EFFECT_DISARM);
    srm->deaf_until_ns = INT64_MIN;
}

static void request(struct reliable *self, const struct stream *stream)
{
    struct srm_request asked = {
        .origin = self->spec->members[stream->origin], .life = stream->at.life, .sent_ns = self->wall_ns};
    for (asked.number = stream->at.done + 1; asked.number <= stream->at.known; asked.number++)
        if (!stream_keeps(self, stream, asked.number))
            send_within(self, stream, SRM_REQUEST, &asked, ((const struct srm *)stream->feedback)->asks_all);
    back_off(self, stream);
}

/* ---- repairing ---- */

static void plan_repair(struct reliable *self, const struct stream *stream, const struct srm_request *asked,
                        uint32_t from)
{
    struct srm *srm = stream->feedback;
    bool sender = stream->origin == self->place;
    srm->repairs_for_all |= !sites_shared(srm->sites, from, self->place) &&
                            *duty_of(self, stream, asked->number) != QUIET;
    if (*duty_of(self, stream, asked->number) != IDLE || (!sender && reliable_breaks(self, SENDER_ALONE_REPAIRS)))
        return;
    *duty_of(self, stream, asked->number) = REPAIRS;
    if (srm->repairs)
        return;
    srm->repairs = true;
    srm->asker_ns = distance_since(self, asked->sent_ns);
    const struct constants *by = &srm->constants;
    stream_arm(self, stream, TIMER_REPAIR,
               sender && by->sender_first
                   ? srm->asker_ns
                   : random_between(&self->random, by->d1 * srm->asker_ns, (by->d1 + by->d2) * srm->asker_ns));
}

static void keep_quiet(struct reliable *self, const struct stream *stream, uint64_t number)
{
    struct srm *srm = stream->feedback;
    *duty_of(self, stream, number) = QUIET;
    if (!srm->quiet)
        stream_arm(self, stream, TIMER_QUIET,
                   QUIET_DISTANCES * (stream->origin == self->place ? srm->asker_ns : srm->distance_ns));
    srm->quiet = true;
}

static void repair(struct reliable *self, const struct stream *stream)
{
    struct srm *srm = stream->feedback;
    for (uint64_t number = stream->at.first; number <= stream->at.known; number++) {
        if (*duty_of(self, stream, number) != REPAIRS)
            continue;
        struct reliable_data data = {self->spec->members[stream->origin], stream->at.life, number,
                                     stream_bundle(self, stream, number)};
        if (data.bundle.size > 0)
            send_within(self, stream, RELIABLE_REPAIR, &data, srm->repairs_for_all);
        keep_quiet(self, stream, number);
    }
    srm->repairs = srm->repairs_for_all = false;
}

static void end_quiet(const struct reliable *self, struct srm *srm)
{
    srm->quiet = false;
    for (uint32_t i = 0; i < self->window; i++)
        srm->duties[i] = srm->duties[i] == QUIET ? IDLE : srm->duties[i];
}

/* ---- events ---- */

static void on_request(struct reliable *self, const struct stream *stream, const struct srm_request *asked,
                       uint32_t from)
{
    struct srm *srm = stream->feedback;
    if (stream_keeps(self, stream, asked->number))
        plan_repair(self, stream, asked, from);
    else if (srm->wanted != 0 && asked->number == srm->wanted && self->now_ns >= srm->deaf_until_ns &&
             !reliable_breaks(self, NO_BACK_OFF))
        back_off(self, stream);
}

static void on_repair(struct reliable *self, const struct stream *stream, uint64_t number)
{
    if (!stream_keeps(self, stream, number))
        return;
    if (*duty_of(self, stream, number) == REPAIRS && reliable_breaks(self, REPAIR_NOT_CANCELLED))
        *duty_of(self, stream, number) = OVERTAKEN;
    else
        keep_quiet(self, stream, number);
}

static void heard(struct reliable *self, struct stream *stream, const struct arrival *arrival)
{
    struct srm *srm = stream->feedback;
    for (uint64_t number = stream->at.known; number > arrival->before.known && number >= stream->at.first; number--)
        *duty_of(self, stream, number) = IDLE;
    if (arrival->type == RELIABLE_SESSION && arrival->from == stream->origin)
        srm->distance_ns = distance_since(self, ((const struct reliable_session *)arrival->body)->sent_ns);
    follow_gaps(self, stream);
    if (arrival->type == RELIABLE_REPAIR)
        on_repair(self, stream, ((const struct reliable_data *)arrival->body)->number);
    else if (arrival->type == RELIABLE_OWN)
        on_request(self, stream, arrival->body, arrival->from);
}

static void plan_session(struct reliable *self, const struct stream *stream)
{
    int64_t beat_ns = self->spec->tuning.heartbeat_ns;
    int64_t most_ns = stream->origin == self->place ? beat_ns : 2 * beat_ns * self->spec->member_count;
    if (!reliable_breaks(self, NO_SESSION))
        stream_arm(self, stream, TIMER_SESSION, random_between(&self->random, beat_ns, most_ns));
}

static void timeout(struct reliable *self, struct stream *stream, uint16_t name)
{
    if (name == TIMER_REQUEST) {
        request(self, stream);
    } else if (name == TIMER_REPAIR) {
        repair(self, stream);
    } else if (name == TIMER_QUIET) {
        end_quiet(self, stream->feedback);
    } else {
        stream_send_session(self, stream, RELIABLE_ALL);
        plan_session(self, stream);
    }
}

/* Timers of the sender's former life run on: follow_gaps() sees to that of requests, and the others find no duty. */
static void begin(struct reliable *self, struct stream *stream)
{
    struct srm *srm = stream->feedback;
    (void)read_settings(self->spec, &srm->constants, &(struct text){0});
    srm->sites = sites_of(self->spec);
    srm->distance_ns = srm->asker_ns = self->spec->tuning.heartbeat_ns;
    plan_session(self, stream);
}

/* ---- the table ---- */

static const char *check(const struct reliable *self, const struct stream *stream)
{
    const struct srm *srm = stream->feedback;
    if ((srm->wanted != 0) != (stream->at.done < stream->at.known))
        return "SRM-2 a member does not plan a request just while it misses a message";
    for (uint64_t number = stream->at.first; number <= stream->at.known; number++)
        if (*duty_of(self, stream, number) == OVERTAKEN)
            return "SRM-3 a member still plans a repair that it has heard another send";
    return NULL;
}

static void canonical(const struct reliable *self, const struct stream *stream, struct canon *out)
{
    const struct srm *srm = stream->feedback;
    canon_u8(out, srm->repairs);
    canon_u8(out, srm->quiet);
    canon_u8(out, srm->asks_all);
    canon_u8(out, srm->repairs_for_all);
    for (uint64_t number = stream->at.first; number <= stream->at.known; number++)
        canon_u8(out, *duty_of(self, stream, number));
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(struct constants){0}, why) && sites_check(spec, why);
}

static size_t state_size(const struct group_spec *spec)
{
    return sizeof(struct srm) + reliable_window(spec);
}

static size_t heap_bytes(const struct group_spec *spec)
{
    return reliable_heap_size(spec, state_size(spec));
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct feedback feedback = {.state_size = state_size,
                                             .heard = heard,
                                             .timeout = timeout,
                                             .begin = begin,
                                             .check = check,
                                             .canonical = canonical};
    return reliable_create(heap, spec, seed, &feedback);
}

static const struct field request_fields[] = {MESSAGE_FIELDS(srm_request, SRM_REQUEST_FIELDS)};
static const struct message_type messages[] = {
    RELIABLE_MESSAGE_TYPES, [SRM_REQUEST] = MESSAGE_TYPE("REQUEST", srm_request, request_fields)};
static const struct timer_kind timers[] = {
    {"session", TIMER_SESSION, false}, {"request", TIMER_REQUEST, false}, {"repair", TIMER_REPAIR, false}, {"quiet", TIMER_QUIET, false}, {0}};
static const char *const ablations[] = {
    RELIABLE_ABLATIONS, "no-session", "repair-not-cancelled", "no-back-off", "sender-alone-repairs", NULL};

const struct protocol srm_protocol = {
    RELIABLE_PROTOCOL,
    .name = "srm",
    .summary = "A receiver multicasts its request after a random wait, unless another does first. Anyone repairs.",
    .masks = MASKS_TIMING,
    .messages = {messages, sizeof messages / sizeof messages[0]},
    .timers = timers,
    .ablations = ablations,
    .settings = (const char *const[]){"C1", "C2", "D1", "D2", "sites", NULL},
    .check_settings = check_settings,
    .heap_size = heap_bytes,
    .create = create,
};
