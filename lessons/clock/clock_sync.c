/* What the three ways to synchronise share: settings, the corrected clock, and the tables (clock_sync.h). */
#include "lessons/clock/clock_sync.h"

#include "base/time.h"
#include "contract/clock_ops.h"
#include "contract/settings_values.h"
#include "contract/text.h"
#include "lessons/lesson.h"

enum { HOUR_MS = 3600000, DAY_MS = 24 * HOUR_MS };

/* ---- settings ---- */

static bool read_settings(const struct group_spec *spec, struct sync_settings *out, struct text *why)
{
    int64_t servers = spec->protocol != &ntp_protocol ? 1 : spec->member_count > 3 ? 3 : 1;
    *out = (struct sync_settings){20000, 50, servers, 100, 1000};
    return setting_within(spec->settings, "rho", 1, 250000, &out->rho_ppm, why) &&
           setting_within(spec->settings, "delta", 1, HOUR_MS, &out->delta_ms, why) &&
           setting_within(spec->settings, "servers", 1, spec->member_count, &out->servers, why) &&
           setting_within(spec->settings, "accuracy", 0, HOUR_MS, &out->accuracy_ms, why) &&
           setting_within(spec->settings, "outlier", 1, DAY_MS, &out->outlier_ms, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    struct sync_settings unused;
    return read_settings(spec, &unused, why);
}

/* ---- the clock ---- */

static bool is_berkeley(const struct sync_member *self)
{
    return self->spec->protocol == &berkeley_protocol;
}

int64_t sync_divergence_ppb(const struct sync_member *self)
{
    int64_t rho_ppb = self->settings.rho_ppm * 1000;
    return !is_berkeley(self) && sync_lacks(self, SYNC_ONE_RHO) ? rho_ppb : ntp_divergence_ppb(rho_ppb);
}

int64_t sync_interval_ns(const struct sync_member *self, int64_t error_ns)
{
    int64_t room_ns = self->settings.delta_ms * NS_PER_MS - error_ns;
    int64_t interval_ms = room_ns > 0 ? room_ns * 1000 / sync_divergence_ppb(self) : 0;
    int64_t interval_ns = (interval_ms < DAY_MS ? interval_ms : DAY_MS) * NS_PER_MS;
    return interval_ns > self->spec->tuning.heartbeat_ns ? interval_ns : self->spec->tuning.heartbeat_ns;
}

int64_t sync_bound_ns(const struct sync_member *self, int64_t now_ns)
{
    int64_t age_ns = now_ns - self->claim.at_ns;
    return self->claim.error_ns + ntp_drift_ns(age_ns < 0 ? -age_ns : age_ns, sync_divergence_ppb(self));
}

static int64_t excess_ns(const struct sync_member *self)
{
    int64_t left_ns = self->excess_ns - (self->now_ns - self->excess_at_ns) / 2;
    return left_ns > 0 ? left_ns : 0;
}

bool sync_correct(struct sync_member *self, int64_t by_ns, struct sync_claim claim)
{
    int64_t time_ns = self->wall_ns + self->correction_ns;
    if (by_ns < -time_ns || by_ns > NTP_TIME_NS_MAX - time_ns)
        return false;
    self->excess_ns = by_ns >= excess_ns(self) || sync_lacks(self, SYNC_SET_BACK) ? 0 : excess_ns(self) - by_ns;
    self->excess_at_ns = self->adjusted_ns = self->now_ns;
    self->correction_ns += self->last_ns = by_ns;
    self->claim = claim;
    self->corrections++;
    return true;
}

/* ---- for people ---- */

void sync_print_duration(int64_t duration_ns, bool with_sign, struct text *out)
{
    uint64_t size = duration_ns < 0 ? 0 - (uint64_t)duration_ns : (uint64_t)duration_ns;
    uint64_t unit = size >= 120 * NS_PER_S ? 60 * NS_PER_S : size >= NS_PER_S ? NS_PER_S : NS_PER_MS;
    uint64_t tenths = (size + unit / 20) / (unit / 10);
    text_add(out, !with_sign || tenths == 0 ? "" : duration_ns < 0 ? "-" : "+");
    text_add_u64(out, tenths / 10);
    if (tenths % 10 != 0)
        text_add_bytes(out, (const char[]){'.', (char)('0' + tenths % 10)}, 2);
    text_add(out, unit > NS_PER_S ? "min" : unit == NS_PER_S ? "s" : "ms");
}

void sync_print_time(int64_t time_ns, bool with_ms, struct text *out)
{
    uint64_t ms = (uint64_t)time_ns / NS_PER_MS % DAY_MS;
    const uint64_t digits[] = {ms / 600000 % 6, ms / 60000 % 10, ms / 10000 % 6, ms / 1000 % 10,
                               ms / 100 % 10,   ms / 10 % 10,    ms % 10};
    text_add_u64(out, ms / HOUR_MS);
    for (size_t i = 0; i < (with_ms ? 7U : 4U); i++) {
        text_add(out, i == 0 || i == 2 ? ":" : i == 4 ? "." : "");
        text_add_u64(out, digits[i]);
    }
}

static const char *execute(void *state, const struct command *command, uint64_t number, struct effects *out)
{
    const struct sync_member *self = state;
    char line[96];
    struct text text = text_begin(line, sizeof line);
    if (command->op != CLOCK_OP_NOW)
        return "ERR the command is NOW";
    text_add(&text, "+");
    sync_print_time(self->wall_ns + self->correction_ns + excess_ns(self), true, &text);
    if (self->claim.references != 0) {
        text_add(&text, " +/- ");
        sync_print_duration(sync_bound_ns(self, self->now_ns) + excess_ns(self), false, &text);
    }
    text_add(&text, "\r\n");
    effect_reply(out, REPLY_ANSWER, false, number, 1, effects_copy(out, line, text.length));
    return NULL;
}

/* ---- the table ---- */

static void step(void *state, const struct event *event, struct effects *out)
{
    struct sync_member *self = state;
    int64_t timeout_ns = self->spec->tuning.election_timeout_ns;
    self->now_ns = event->now_ns;
    self->wall_ns = event->wall_ns;
    self->patience_ns = timeout_ns + event->late_ns;
    self->shown_ns = self->correction_ns + excess_ns(self);
    if (event->kind == EVENT_START) {
        effect_view(out, event->start.incarnation, self->spec->self);
        effect_arm(out, 0, 0, 0, self->now_ns + (is_berkeley(self) ? 2 * self->place + 1 : 1) * timeout_ns);
    } else if (event->kind == EVENT_REQUEST) {
        lesson_on_request(self, execute, &self->highest_request, event, out);
    } else if (event->kind == EVENT_TIMEOUT) {
        (is_berkeley(self) ? sync_berkeley_on_timeout : sync_servers_on_timeout)(self, out);
    } else if (event->kind == EVENT_MESSAGE && event->message.slot == 0) {
        int from = spec_member_place(self->spec, event->message.from.node);
        if (from >= 0)
            (is_berkeley(self) ? sync_berkeley_on_message : sync_servers_on_message)(self, (uint32_t)from,
                                                                                     &event->message, out);
    }
}

static const char *check(void *state)
{
    const struct sync_member *self = state;
    int64_t near_ns = self->settings.outlier_ms * NS_PER_MS;
    if (self->correction_ns + excess_ns(self) < self->shown_ns)
        return is_berkeley(self) ? "BRK-2 a clock was set back" : "CLK-M a clock was set back";
    return self->pulled_ns > near_ns || self->pulled_ns < -near_ns ? "BRK-3 a wild clock has moved the average" : NULL;
}

static void status(const void *state, struct member_status *out)
{
    const struct sync_member *self = state;
    const char *role = self->place < self->settings.servers ? "server" : "client";
    if (is_berkeley(self))
        role = self->claim.references == UINT32_C(1) << self->place ? "master" : "member";
    *out = (struct member_status){.role = role, .term = self->corrections, .orderer = self->spec->self, .voter = true};
}

static void print(const void *state, struct text *out)
{
    const struct sync_member *self = state;
    text_add(out, "correction=");
    sync_print_duration(self->correction_ns, true, out);
    text_add(out, " error=");
    sync_print_duration(self->claim.error_ns, false, out);
    const char *const names[] = {" corrections=", " correction_us=", " last_us=", " excess_us="};
    const int64_t values[] = {(int64_t)self->corrections, self->correction_ns / NS_PER_US, self->last_ns / NS_PER_US,
                              excess_ns(self) / NS_PER_US};
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        text_add(out, names[i]);
        text_add_i64(out, values[i]);
    }
}

/* Nearly all that a member decides by is a time, so an exploration sees only the course of the rounds. */
static void canonical(const void *state, struct canon *out)
{
    const struct sync_member *self = state;
    canon_u64(out, (uint64_t)self->awaited << 32 | self->answered);
    canon_u8(out, self->read_ns[self->place] > self->adjusted_ns);
    canon_u64(out, self->corrections);
    canon_u64(out, self->highest_request);
}

static size_t heap_bytes(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + 2 * sizeof(struct sync_member) + 1024;
}

static uint32_t effects_max(const struct group_spec *spec)
{
    (void)spec;
    return SYNC_MEMBERS_MAX + LESSON_COMMANDS_MAX;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    struct sync_member *self = lesson_alloc(heap, sizeof *self);
    struct text unused = text_begin(NULL, 0);
    (void)seed; /* nothing is drawn */
    self->spec = spec;
    self->place = lesson_place(spec);
    (void)read_settings(spec, &self->settings, &unused);
    return self;
}

static const struct field ask_fields[] = {MESSAGE_FIELDS(sync_ask, SYNC_ASK_FIELDS)},
                          time_fields[] = {MESSAGE_FIELDS(sync_time, SYNC_TIME_FIELDS)},
                          delta_fields[] = {MESSAGE_FIELDS(sync_delta, SYNC_DELTA_FIELDS)},
                          adjust_fields[] = {MESSAGE_FIELDS(sync_adjust, SYNC_ADJUST_FIELDS)};
static const struct message_type server_types[] = {MESSAGE_TYPE("ASK", sync_ask, ask_fields),
                                                   MESSAGE_TYPE("TIME", sync_time, time_fields)};
static const struct message_type berkeley_types[] = {MESSAGE_TYPE("POLL", sync_time, time_fields),
                                                     MESSAGE_TYPE("DELTA", sync_delta, delta_fields),
                                                     MESSAGE_TYPE("ADJUST", sync_adjust, adjust_fields)};
static const struct timer_kind timers[] = {{"round", 0, false}, {0}};

#define SYNC_PROTOCOL                                                                                                  \
    .question = "clock", .order = ORDER_NONE, .masks = MASKS_NOTHING, .members_for_k = MEMBERS_ANY,                    \
    .members_max = SYNC_MEMBERS_MAX, .maturity = MATURITY_LAB, .check_settings = check_settings,                       \
    .heap_size = heap_bytes, .effects_max = effects_max, .scratch_max = lesson_scratch_max, .create = create,          \
    .step = step, .check = check, .status = status, .print = print, .canonical = canonical

const struct protocol cristian_protocol = {
    SYNC_PROTOCOL,
    .name = "cristian",
    .summary =
        "Each member asks one time server, adds half the round trip, and asks again before it has drifted too far.",
    .messages = {server_types, 2},
    .timers = timers,
    .ablations = (const char *const[]){"set-back", "one-rho", "delay-ignored", NULL},
    .settings = (const char *const[]){"rho", "delta", NULL},
};

const struct protocol ntp_protocol = {
    SYNC_PROTOCOL,
    .name = "ntp",
    .summary = "Each client keeps its best readings of several time servers, and follows the majority that agrees.",
    .messages = {server_types, 2},
    .timers = timers,
    .ablations = (const char *const[]){"set-back", "one-rho", "delay-ignored", "falsetickers-kept", NULL},
    .settings = (const char *const[]){"rho", "delta", "servers", "accuracy", NULL},
};

const struct protocol berkeley_protocol = {
    SYNC_PROTOCOL,
    .name = "berkeley",
    .summary = "A master averages all clocks, and tells each member by how much to adjust its own.",
    .messages = {berkeley_types, 3},
    .timers = timers,
    .ablations = (const char *const[]){"set-back", "outliers-kept", "adjusts-twice", NULL},
    .settings = (const char *const[]){"rho", "delta", "outlier", NULL},
};
